import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

@Suite struct ReplicaTests {
    private static let far: Int64 = 1 << 45

    @Test func `every order of arrival gives the same history`() throws {
        let site = try site()
        // Oldest first. The id, its sequence, and whether it is a delete marker.
        let history: [(String, UInt64, Bool)] = [
            (native(1, 1), 1, false), (native(1, 2), 1, true), ("foreign", 1, false),
            ("null", 2, false), (native(3, 1), 3, true),
        ]
        let ids: [Data] = history.reversed().map { id($0.0) }
        for permutation in 0..<120 {
            var (rest, number, key) = (history, permutation, "\(permutation)/")
            while !rest.isEmpty {
                let (name, sequence, isMarker) = rest.remove(at: number % rest.count)
                number /= rest.count + 1
                for expected in [ProtoCatalogueFailure.none, .versionChanged] {
                    let failure = try send(isMarker ? .marker : .put, name, to: site) {
                        ($0.sequence, $0.version.key) = (sequence, Data(key.utf8))
                    }
                    #expect(failure == expected)
                }
            }
            let listed = try site.page(prefix: key).versions
            #expect(listed.map(\.version) == ids)
            #expect(listed.map(\.isLatest) == [true, false, false, false, false])
            let sequences = listed.filter(\.hasOrigin).map(\.origin)
            #expect(sequences.map { $0.sequence - $0.displacement } == [3, 2, 1, 1])
            for id in ids { #expect(try site.delete(key, version: id).isRemoved) }
        }
        let usage = try site.usage()
        #expect(usage.objectBytes + usage.noncurrentBytes == 0)
    }

    @Test func `the delete marker of a repair ranks below the lost replica`() throws {
        let site = try site()
        try send(.put, "a", to: site) { $0.sequence = 10 }
        try send(.put, "b", to: site) { $0.sequence = 20 }
        let (store, findings) = try site.repaired(without: "heads")
        #expect(try VersionID(nativeBytes: store.get("k").marker.version)?.sequence == 11)
        #expect(findings.contains(.needsResync(1)))
    }

    @Test func `a write follows a replica from a clock that is ahead`() throws {
        let (site, high) = (try site(), VersionID.replicaSequenceEnd - 1)
        let old = try site.put().version
        #expect(try send(.put, "a", to: site) { $0.sequence = high + 1 } == .invalidCommand)
        #expect(try send(.put, "a", to: site) { $0.sequence = high } == .none)
        let new = try site.put().version
        #expect(try site.page().versions.map(\.version) == [new, id("a"), old])
        // The replica's time of 1970 must not age its predecessor.
        #expect(try site.get(version: old).object.noncurrentMs > 1)
    }

    @Test(arguments: [false, true]) func `edits converge`(isReversed: Bool) throws {
        let site = try site()
        try send(.put, "a", to: site)
        let edits: [(Int64, String, ProtoLegalHold, Int64)] = [
            (1, "z", .off, 9), (2, "a", .on, 5), (2, "b", .off, 1), (0, "y", .off, 20),
        ]
        for (time, tag, hold, end) in isReversed ? edits.reversed() : edits {
            let failure = try send(.update, "a", to: site) {
                ($0.version.tags, $0.version.head.legalHold) = (VersionedBucket.tags(tag), hold)
                $0.version.head.retention = Self.retention(.compliance, Self.far + end)
                $0.version.head.replication = Self.edited(at: time)
            }
            #expect(failure == .none)
        }
        let found = try site.get().object
        #expect(found.tags == VersionedBucket.tags("b") && found.head.legalHold == .on)
        #expect(found.head.retention == Self.retention(.compliance, Self.far + 9))
        #expect(try send(.update, "b", to: site) == .noSuchVersion)
    }

    @Test func `the destination's locks hold`() throws {
        let site = try site()
        try site.lock(default: .with { ($0.mode, $0.days) = (.governance, 1) })
        try send(.put, "a", to: site)
        #expect(try send(.remove, "a", to: site) == .replicaRefused)
        let failure = try send(.update, "a", to: site) {
            $0.version.tags = VersionedBucket.tags("t")
            $0.version.head.replication = Self.edited(at: 1)
        }
        let head = try site.get().object.head
        #expect(failure == .replicaRefused && head.hasRetention && head.tagCount == 1)
        try send(.put, "b", to: site) {
            $0.version.head.retention = Self.retention(.compliance, Self.far)
        }
        #expect(try send(.remove, "a", to: site) { $0.bypassesGovernance = true } == .none)
        #expect(try send(.remove, "b", to: site) { $0.bypassesGovernance = true } != .none)
        #expect(try site.page().versions.map(\.version) == [id("b")])
    }

    @Test func `another null version is neither replaced nor removed`() throws {
        let site = try site(isVersioned: false)
        try site.put(etag: "own")
        #expect(try send(.put, "a", to: site) == .invalidBucketState)
        try site.set(.enabled)
        for action in [ProtoImportVersion.Action.put, .marker, .update] {
            #expect(try send(action, "null", to: site) == .replicaRefused)
        }
        #expect(try send(.remove, "null", to: site) == .none)
        #expect(try site.get().object.head.etag == "own")
    }

    private func site(isVersioned: Bool = true) throws -> VersionedBucket {
        let site = try VersionedBucket()
        try site.apply(site.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
        if isVersioned { try site.lock() }
        return site
    }

    private static func retention(_ mode: ProtoRetentionMode, _ end: Int64) -> ProtoRetention {
        .with { ($0.mode, $0.untilMs) = (mode, end) }
    }

    private static func edited(at time: Int64) -> ProtoReplicationState {
        .with { ($0.tagsMs, $0.retentionMs, $0.legalHoldMs) = (time, time, time) }
    }

    private func native(_ sequence: UInt64, _ random: UInt64) -> String {
        VersionID(sequence: sequence, random: random).description
    }

    private func id(_ text: String) -> Data { Data(VersionID(anyText: text)?.bytes ?? [0]) }

    @discardableResult
    private func send(
        _ action: ProtoImportVersion.Action, _ name: String, to site: VersionedBucket,
        _ fill: (inout ProtoStoreReplica) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure {
        var command = ProtoStoreReplica()
        (command.version.bucket, command.version.key) = (1, Data("k".utf8))
        (command.version.action, command.version.body) = (action, site.make.chunked(100))
        if action != .marker { command.version.head = CommandMaker.head(100, etag: name) }
        (command.version.head.version, command.version.head.modifiedMs) = (id(name), 1)
        fill(&command)
        return try site.send { $0.storeReplica = command }.failure
    }
}
