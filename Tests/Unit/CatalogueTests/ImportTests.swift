import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct ImportTests {
    private let bucket: VersionedBucket
    private static let migration: UInt64 = 7
    /// A UUID, 16 characters, and an id of another cluster with a misleading sequence.
    private static let ids = [
        "3f0c8a52-7c1e-4b7a-9d55-0e6f2a91c4d8", "sixteen.letters_", "null",
        "7000000000000001ffffffffffffffff", "0000000000000002ffffffffffffffff", "x",
    ]

    init() throws {
        bucket = try VersionedBucket()
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
        #expect(try begin() == .none)
    }

    @Test func `a foreign id has one stored form`() throws {
        for text in Self.ids + [String(repeating: "0", count: 32)] {
            let id = try #require(VersionID(anyText: text))
            #expect(id.description == text && VersionID(bytes: id.bytes) == id)
        }
        for text in ["", "a b", "a\r\n", "é", String(repeating: "a", count: 257)] {
            #expect(VersionID(anyText: text) == nil)
        }
        for text in ["null", "a\0", Self.ids[3]] { #expect(VersionID(bytes: text.utf8) == nil) }
    }

    @Test func `a repair keeps foreign ids, and leaves lost versions to the migration`() throws {
        try bucket.set(.enabled)
        #expect(try [send(.put, "old", 1), send(.put, "new", 2)] == [.none, .none])
        let old = try bucket.repaired(without: "version_aliases").store.runQuery {
            ($0.getObject.bucket, $0.getObject.key, $0.getObject.version) = (
                1, Data("k".utf8), id("old")
            )
        }
        #expect(old.failure == .none)
        let (store, findings) = try bucket.repaired(without: "heads")
        #expect(try store.get("k").object.head.version == id("old"))
        #expect(findings.contains(.needsMigrationPass(1)))
        #expect(try bucket.repaired(without: "changed_keys").findings == [.lostLocalChanges(1)])
    }

    @Test func `imports and foreign ids need feature version 4`() throws {
        let old = try VersionedBucket()
        let result = try old.send { ($0.beginImport.bucket, $0.beginImport.migration) = (1, 1) }
        #expect(result.failure == .invalidCommand)
        #expect(try old.delete(version: id("x")).failure == .invalidCommand)
    }

    @Test func `versions keep their order through imports, moves and removals`() throws {
        try bucket.set(.enabled)
        var random = SeededRandom(seed: 1)
        var model: [String: (sequence: UInt64, isMarker: Bool)] = [:]
        let actions: [ProtoImportVersion.Action] = [.put, .put, .marker, .move, .update, .remove]
        for _ in 0..<400 {
            let name = try #require(Self.ids.randomElement(using: &random))
            let action = try #require(actions.randomElement(using: &random))
            let sequence = UInt64.random(in: 1...15, using: &random)
            var expected = ProtoCatalogueFailure.none
            if action == .remove {
                model[name] = nil
            } else if model.contains(where: { $0.key != name && $0.value.sequence == sequence }) {
                expected = .versionChanged
            } else if action == .put || action == .marker {
                model[name] = (sequence, action == .marker)
            } else {
                model[name]?.sequence = sequence
                if model[name] == nil { expected = .noSuchVersion }
            }
            try #require(send(action, name, sequence) == expected)
            let order = model.sorted { $0.value.sequence > $1.value.sequence }
            let listed = try bucket.page().versions
            try #require(listed.map(\.version) == order.map { id($0.key) })
            try #require(listed.map(\.isLatest) == order.indices.map { $0 == 0 })
            for (name, version) in model {
                let failure = try bucket.get(version: id(name)).failure
                try #require(failure == (version.isMarker ? .isDeleteMarker : .none))
            }
            let usage = try bucket.usage()
            try #require(usage.objectCount == (order.first?.value.isMarker == false ? 1 : 0))
            try #require(
                usage.objectCount + usage.noncurrentCount + usage.markerCount == model.count)
        }
    }

    @Test func `a version is noncurrent since its successor was written`() throws {
        try bucket.set(.enabled)
        for (name, sequence) in [("c", 30), ("a", 10), ("d", 40), ("b", 20)] {
            try send(.put, name, UInt64(sequence))
        }
        let times = try ["a", "b", "c", "d"].map {
            try bucket.get(version: id($0)).object.noncurrentMs
        }
        #expect(times == [20, 30, 40, 0])
    }

    @Test func `a listing continues after a version that has been deleted`() throws {
        try bucket.set(.enabled)
        for (index, name) in Self.ids.enumerated() { try send(.put, name, UInt64(100 - index)) }
        var page: ProtoVersionList?
        for (index, name) in Self.ids.enumerated() {
            page = try bucket.page(after: page, limit: 1)
            #expect(page?.versions.map(\.version) == [id(name)])
            if index > 0 { #expect(try bucket.delete(version: id(name)).isRemoved) }
        }
    }

    @Test(arguments: [6, 7])
    func `a lack of versioning has a field from feature version 7`(version: Int) throws {
        try bucket.apply(bucket.make.raiseFeatureVersion(to: version))
        let refusal = try result(.put, "a", 1)
        #expect(refusal.detail == CatalogueDetail.neverVersioned)
        #expect(refusal.isNeverVersioned == (version == 7))
    }

    @Test func `no import undoes a write or a delete without versioning`() throws {
        try bucket.put("written", etag: "local")
        try bucket.delete("deleted")
        #expect(try bucket.put("refused") { $0.precondition.ifMatch = "*" }.failure == .noSuchKey)
        for action in [ProtoImportVersion.Action.put, .remove] {
            #expect(try send(action, "null", 1, key: "written") == .overridden)
            #expect(try send(action, "null", 1, key: "deleted") == .overridden)
            #expect(try send(action, "null", 1, key: "refused") == .none)
        }
        #expect(try send(.put, "a", 1, key: "written") == .invalidBucketState)
        try bucket.set(.enabled)
        #expect(try send(.put, "a", 1, key: "deleted") == .overridden)
        #expect(try send(.put, "a", 1, key: "written") == .none)
        let changed = try bucket.store.runQuery {
            ($0.listChangedKeys.bucket, $0.listChangedKeys.limit) = (1, 10)
        }
        #expect(changed.migration == Self.migration)
        #expect(changed.changedKeys.keys.map(\.overridesAll) == [true, false])
        #expect(changed.changedKeys.keys.map(\.current.etag) == ["", "local"])
    }

    @Test func `no import undoes a change to a version, or goes above a local one`() throws {
        try bucket.set(.enabled)
        try send(.put, "edited", 1)
        try bucket.update { $0.tags = VersionedBucket.tags("local") }
        try bucket.delete(version: id("deleted"))
        let marker = try bucket.delete().version
        #expect(try send(.remove, "edited", 1) == .overridden)
        #expect(try send(.put, "deleted", 2) == .overridden)
        #expect(try send(.put, "late", VersionID.importedSequenceEnd - 1) == .none)
        #expect(try send(.remove, "late", 1) { $0.ifRevision ^= 1 } == .versionChanged)
        let listed = try bucket.page().versions
        #expect(listed.map(\.version) == [marker, id("late"), id("edited")])
        #expect(listed.map(\.origin.isEdited) == [false, false, true] && listed[0].isLatest)
    }

    @Test func `locks follow the source, but a compliance retention never ends early`() throws {
        try bucket.lock(default: .with { ($0.mode, $0.days) = (.compliance, 1) })
        try send(.put, "a", 1)
        #expect(try !bucket.get().object.head.hasRetention)
        let until = bucket.make.time + 1_000_000
        try send(.put, "b", 2) {
            ($0.head.retention.mode, $0.head.retention.untilMs) = (.governance, until)
            $0.head.legalHold = .on
        }
        #expect(try bucket.delete(version: id("b")).failure == .objectLocked)
        #expect(try send(.remove, "b", 2) == .none)
        try send(.update, "a", 1) {
            ($0.head.retention.mode, $0.head.retention.untilMs) = (.compliance, until)
        }
        for action in [ProtoImportVersion.Action.put, .marker, .update, .remove] {
            #expect(try send(action, "a", 1) == .objectLocked)
        }
    }

    @Test func `lifecycle and bucket deletion wait for the end, and imports stop there`() throws {
        #expect(try bucket.send { $0.fenceBucket.bucket = 1 }.failure == .invalidBucketState)
        #expect(try begin() == .none && begin(migration: 8) == .invalidBucketState)
        var expiry = ProtoExpiry()
        (expiry.action, expiry.key) = (.current, Data("k".utf8))
        expiry.expected = VersionedBucket.expected(try bucket.put().head)
        func expire() throws -> Bool {
            try bucket.send {
                ($0.expireVersions.bucket, $0.expireVersions.expiries) = (1, [expiry])
            }
            .outcomes[0].isRemoved
        }
        #expect(try !expire())
        for count: UInt32 in [2, 0] {
            let result = try bucket.send {
                ($0.endImport.bucket, $0.endImport.migration) = (1, Self.migration)
            }
            #expect(result.deletedCount == count)
        }
        #expect(try send(.put, "null", 1, key: "late") == .invalidBucketState)
        #expect(try begin(migration: 8) == .bucketNotEmpty)
        #expect(try expire() && begin(migration: 8) == .none)
    }

    @Test func `before feature version 5, a cancellation drops the record of changes`() throws {
        try bucket.put()
        #expect(try end(.interrupted).deletedCount == 2)
        #expect(try resume() == .bucketNotEmpty)
    }

    @Test func `changes before and after a cancellation bind the next migration`() throws {
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        for key in ["before", "after"] { try send(.put, "null", 1, key: key) }
        try bucket.delete("before")
        #expect(try end(.interrupted).deletedCount == 0)
        try bucket.delete("after")
        #expect(try resume() == .none)
        let results = try ["before", "after", "other"].map { try send(.put, "null", 1, key: $0) }
        #expect(results == [.overridden, .overridden, .none])
    }

    @Test func `without a record of changes, imports wait for the adoption`() throws {
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        try send(.put, "null", 1)
        try end(.complete)
        #expect(try resume() == .none && send(.put, "null", 1, key: "new") == .invalidBucketState)
        var command = ProtoAdoptVersions()
        (command.bucket, command.migration, command.isLast) = (1, Self.migration, true)
        command.versions = ["k", "deleted"].map { key in .with { $0.key = Data(key.utf8) } }
        #expect(try bucket.send { $0.adoptVersions = command }.failure == .none)
        #expect(try send(.remove, "null", 1) == .overridden)
        #expect(try send(.put, "null", 1, key: "deleted") == .overridden)
        #expect(try send(.put, "null", 1, key: "new") == .none)
    }

    @discardableResult
    private func end(_ outcome: ProtoEndImport.Outcome) throws -> ProtoRangeResult {
        var command = ProtoEndImport()
        (command.bucket, command.migration, command.outcome) = (1, Self.migration, outcome)
        return try bucket.send { $0.endImport = command }
    }

    private func resume() throws -> ProtoCatalogueFailure {
        var command = ProtoBeginImport()
        (command.bucket, command.migration, command.resumes) = (1, Self.migration, true)
        return try bucket.send { $0.beginImport = command }.failure
    }

    private func begin(migration: UInt64 = migration) throws -> ProtoCatalogueFailure {
        try bucket.send { ($0.beginImport.bucket, $0.beginImport.migration) = (1, migration) }
            .failure
    }

    private func id(_ text: String) -> Data { Data(VersionID(anyText: text)?.bytes ?? [0]) }

    /// The sequence is also the version's time.
    @discardableResult
    private func send(
        _ action: ProtoImportVersion.Action, _ name: String, _ sequence: UInt64, key: String = "k",
        _ fill: (inout ProtoImportVersion) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure {
        try result(action, name, sequence, key: key, fill).failure
    }

    private func result(
        _ action: ProtoImportVersion.Action, _ name: String, _ sequence: UInt64, key: String = "k",
        _ fill: (inout ProtoImportVersion) -> Void = { _ in }
    ) throws -> ProtoRangeResult {
        let stored = try bucket.get(key, version: id(name))
        var command = ProtoImportVersion()
        (command.bucket, command.migration, command.key) = (1, Self.migration, Data(key.utf8))
        (command.action, command.body) = (action, bucket.make.chunked(100))
        command.head = CommandMaker.head(100, etag: name)
        (command.head.version, command.head.modifiedMs) = (id(name), Int64(sequence % 1_000))
        command.head.origin.sequence = sequence
        command.ifRevision = max(stored.object.head.origin.revision, stored.marker.origin.revision)
        fill(&command)
        return try bucket.send { $0.importVersion = command }
    }
}
