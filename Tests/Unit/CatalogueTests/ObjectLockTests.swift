import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

/// Object lock, and the lifecycle command that must obey it.
struct ObjectLockTests {
    private let bucket: VersionedBucket
    private let day: Int64 = 86_400_000

    init() throws { bucket = try VersionedBucket() }

    private func retention(_ mode: ProtoRetentionMode, in milliseconds: Int64) -> ProtoRetention {
        .with { ($0.mode, $0.untilMs) = (mode, bucket.make.time + milliseconds) }
    }

    private func expire(
        _ action: ProtoExpiryAction, _ expected: ProtoExpectedVersion,
        _ fill: (inout ProtoExpiry) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure? {
        var expiry = ProtoExpiry.with(fill)
        (expiry.action, expiry.key, expiry.expected) = (action, Data("k".utf8), expected)
        return try bucket.send {
            ($0.expireVersions.bucket, $0.expireVersions.expiries) = (1, [expiry])
        }.outcomes.first?.failure
    }

    @Test func `locks need a bucket with object lock, which keeps its versioning`() throws {
        #expect(try bucket.put { $0.head.legalHold = .on }.failure == .lockNotEnabled)
        #expect(try bucket.put { $0.head.legalHold = .off }.head.legalHold == .none)
        #expect(try bucket.update { $0.legalHold = .on } == .lockNotEnabled)
        #expect(try bucket.send { $0.setObjectLock.bucket = 1 }.failure == .invalidBucketState)
        try bucket.set(.enabled)
        #expect(try bucket.send { $0.setObjectLock.bucket = 1 }.failure == .none)
        #expect(try bucket.set(.suspended) == .invalidBucketState)
        #expect(try bucket.lock(default: .with { $0.mode = .compliance }) == .invalidCommand)
        #expect(try bucket.store.get("k", withBody: false).isLockEnabled)
    }

    @Test(arguments: [ProtoRetentionMode.governance, .compliance], [false, true])
    func `only a bypass of governance weakens a retention`(
        mode: ProtoRetentionMode, bypasses: Bool
    ) throws {
        try bucket.lock()
        let expected: ProtoCatalogueFailure =
            mode == .governance && bypasses ? .none : .objectLocked
        let old = retention(mode, in: day)
        let other = retention(mode == .governance ? .compliance : .governance, in: 2 * day)
        for new in [retention(mode, in: day - 1), other, ProtoRetention()] {
            try bucket.put { $0.head.retention = old }
            let failure = try bucket.update {
                ($0.retention, $0.bypassesGovernance) = (new, bypasses)
            }
            #expect(failure == expected)
        }
        let id = try bucket.put { $0.head.retention = old }.version
        let longer = retention(mode, in: 2 * day)
        #expect(try bucket.update { $0.retention = longer } == .none)
        #expect(try bucket.delete().isMarker)
        #expect(
            try bucket.delete(version: id) { $0.bypassesGovernance = bypasses }.failure == expected)
    }

    @Test func `a legal hold yields to nothing but its removal`() throws {
        try bucket.lock()
        let id = try bucket.put { $0.head.legalHold = .on }.version
        #expect(
            try bucket.delete(version: id) { $0.bypassesGovernance = true }.failure == .objectLocked
        )
        try bucket.update(version: id) { $0.legalHold = .off }
        #expect(try bucket.delete(version: id).isRemoved)
    }

    @Test func `a retention ends only by both clocks`() throws {
        try bucket.lock()
        let minute = retention(.compliance, in: 60_000)
        let id = try bucket.put { $0.head.retention = minute }.version
        bucket.leaderOffset = day
        #expect(try bucket.delete(version: id).failure == .objectLocked)
        bucket.make.time += 120_000
        for offset in [-120_000, nil] as [Int64?] {
            bucket.leaderOffset = offset
            #expect(try bucket.delete(version: id).failure == .objectLocked)
        }
        bucket.leaderOffset = -day
        #expect(try bucket.delete(version: id).failure == .clockAhead)
        #expect(try bucket.put().failure == .clockAhead)
        bucket.leaderOffset = 0
        #expect(try bucket.delete(version: id).isRemoved)
    }

    @Test func `a default retention counts from the later clock`() throws {
        try bucket.lock(default: .with { ($0.mode, $0.years) = (.compliance, 4) })
        bucket.leaderOffset = day
        let head = try bucket.put().head
        #expect(head.retention == retention(.compliance, in: 1462 * day))
        #expect(try bucket.get().object.head == head)
        let own = retention(.governance, in: 5)
        #expect(try bucket.put { $0.head.retention = own }.head.retention == own)
    }

    @Test func `lifecycle expires only the object that it judged`() throws {
        let old = try bucket.put().head
        let new = try bucket.put { $0.tags = VersionedBucket.tags("a", "b") }.head
        #expect(try expire(.current, VersionedBucket.expected(old)) == .versionChanged)
        for (tag, failure) in [("c", ProtoCatalogueFailure.versionChanged), ("b", .none)] {
            let result = try expire(.current, VersionedBucket.expected(new)) {
                $0.tags = VersionedBucket.tags(tag).tags
            }
            #expect(result == failure)
        }
        #expect(try bucket.page().versions.isEmpty)
    }

    @Test func `lifecycle keeps locked and newer versions, and markers that hide any`() throws {
        try bucket.lock()
        let old = VersionedBucket.expected(try bucket.put { $0.head.legalHold = .on }.head)
        let new = VersionedBucket.expected(try bucket.put().head)
        #expect(try expire(.noncurrent, new) == .versionChanged)
        #expect(try expire(.current, new) == ProtoCatalogueFailure.none)
        let top = try bucket.get().marker
        let marker = ProtoExpectedVersion.with {
            ($0.version, $0.modifiedMs) = (top.version, top.modifiedMs)
        }
        #expect(try expire(.marker, marker) == .versionChanged)
        func remove(_ version: ProtoExpectedVersion, keeping: UInt32) throws
            -> ProtoCatalogueFailure?
        {
            let since = try bucket.get(version: version.version).object.noncurrentMs
            return try expire(.noncurrent, version) {
                ($0.noncurrentMs, $0.newerMin) = (since, keeping)
            }
        }
        #expect(try remove(old, keeping: 2) == .versionChanged)
        #expect(try remove(old, keeping: 1) == .objectLocked)
        try bucket.update(version: old.version) { $0.legalHold = .off }
        let failures = [
            try remove(old, keeping: 1), try remove(new, keeping: 0), try expire(.marker, marker),
        ]
        #expect(failures.allSatisfy { $0 == ProtoCatalogueFailure.none })
        #expect(try bucket.page().versions.isEmpty)
    }

    @Test func `a postdated command is judged by its proposer's real clock`() throws {
        try bucket.lock(default: .with { ($0.mode, $0.days) = (.compliance, 1) })
        func postdated(_ command: ProtoRangeCommand, leaderAhead: Int64 = 0) throws
            -> ProtoRangeResult
        {
            var command = command
            command.leaderTimeMs = command.timeMs + leaderAhead
            command.postdatedMs = 9 * day
            command.timeMs += 9 * day
            return try bucket.store.apply(command)
        }
        #expect(try postdated(bucket.make.put("k")).failure == .clockAhead)
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
        let put = bucket.make.put("k")
        let written = try postdated(put)
        #expect(written.head.retention.untilMs == put.timeMs + day)
        #expect(try postdated(put) == written)
        let delete = bucket.make.range {
            $0.deleteVersions.bucket = 1
            $0.deleteVersions.targets = [
                .with { ($0.key, $0.version) = (Data("k".utf8), written.version) }
            ]
        }
        #expect(
            try postdated(delete, leaderAhead: 9 * day).outcomes.map(\.failure) == [.objectLocked])
    }
}
