import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct ChangeLogTests {
    private let bucket: VersionedBucket
    private static let replicated = ProtoChangeKind.creations + ProtoChangeKind.edits

    init() throws {
        bucket = try VersionedBucket()
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
    }

    @Test func `only changes that happen and match are logged, once`() throws {
        try bucket.put("k")
        #expect(try list().revision == 0)
        try set([spec(1), spec(2) { ($0.prefix, $0.suffix) = (Data("a".utf8), Data("z".utf8)) }])
        let command = bucket.make.put("az", size: 5)
        for _ in 0..<2 { try bucket.apply(command) }
        try bucket.put("az") { $0.precondition.ifNoneMatchAny = true }
        try bucket.delete("absent")
        try bucket.update { $0.tags = VersionedBucket.tags("t") }
        try bucket.update { $0.tags = ProtoTagSet() }
        try bucket.delete()
        try expire("az", .current)
        try bucket.set(.enabled)
        try bucket.delete("a")
        #expect(
            try read(1).map(\.kind) == [
                .put, .putTags, .deleteTags, .delete, .expire, .deleteMarker,
            ])
        #expect(try read(2).map(\.kind) == [.put, .expire])
    }

    @Test func `events get a clock from version 5, and metadata if their rule is authorized`()
        throws
    {
        var authorized = spec(1)
        authorized.isAuthorized = true
        try set([authorized, spec(2)])
        let item = ProtoNameValue.with { ($0.name, $0.value) = ("a", "b") }
        try bucket.put { $0.head.userMetadata = [item] }
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        var ahead = bucket.make.put("k", size: 1)
        ahead.putObject.head.userMetadata = [item]
        ahead.timeMs += 60_000
        ahead.leaderTimeMs = ahead.timeMs
        try bucket.apply(ahead)
        try bucket.delete()
        let records = try read(1)
        #expect(records.map(\.metadata.userMetadata) == [[], [item], []])
        #expect(records[0].clock == 0 && records[1].clock > 0)
        #expect(records[2].clock >= records[1].clock)
        #expect(try read(2).allSatisfy { !$0.hasMetadata })
    }

    @Test func `an acknowledgement from another timeline removes nothing`() throws {
        try set([spec(1)])
        try bucket.put()
        var records = try read(1)
        records[0].nonce += 1
        try acknowledge(records)
        #expect(try drain().count == 1)
        let consumer = try list().consumers[0]
        #expect([consumer.backlog, consumer.queueBytes, consumer.objectBytes] == [0, 0, 0])
    }

    @Test func `a full queue counts its gap and leaves other targets alone`() throws {
        try set([spec(1), spec(2)])
        var delivered = 0
        for number in 0..<600 {
            try bucket.put("k\(number)")
            if number % 50 == 49 { delivered += try drain(2).count }
        }
        let full = try list().consumers[0]
        #expect(delivered == 600 && full.progress.gap > 0)
        #expect(full.backlog + full.progress.gap == 600)
        #expect(full.targetBytes <= full.spec.queueBytesMax)
        let before = try list().revision
        try set([spec(2)])
        #expect(try list(since: before).isFull)
        try set([spec(1)])
        #expect(try read(1).isEmpty)
    }

    @Test func `a scan sends existing versions and overflow once, oldest first`() throws {
        var written: [Data: [Data]] = [:]
        var received: [Data: [Data]] = [:]
        func write(_ number: Int) throws {
            let key = "k\(number * 7 % 150)"
            let isMarker = number % 11 == 10
            written[Data(key.utf8), default: []].append(
                try isMarker ? bucket.delete(key).version : bucket.put(key).version)
        }
        try write(0)
        try bucket.set(.enabled)
        for number in 1..<300 { try write(number) }
        try replicate { ($0.includesExisting, $0.kinds) = (true, .max) }
        for number in 300..<1_500 {
            try write(number)
            guard number % 200 == 0 else { continue }
            for record in try drain(rounds: 2) {
                received[record.key, default: []].append(record.version)
            }
        }
        #expect(try list().consumers[0].progress.scan.isOverflow)
        for record in try drain() { received[record.key, default: []].append(record.version) }
        #expect(received == written)
        #expect(try !list().consumers[0].progress.hasScan)
        try control(.resync)
        #expect(try drain().count(where: \.isResync) == 1_500)
    }

    @Test func `lifecycle keeps a version until its newest change has arrived`() throws {
        try bucket.set(.enabled)
        let old = try bucket.put().version
        try bucket.put()
        try replicate { $0.includesExisting = true }
        #expect(try expire("k", .noncurrent, old) == .versionChanged)
        try control(.scan)
        let first = try read(1)
        try bucket.update(version: old) { $0.tags = VersionedBucket.tags("t") }
        try acknowledge(first)
        #expect(try state(old).status == .pending && state(old).isStored)
        try acknowledge(read(1), failure: "no")
        #expect(try state(old).status == .failed)
        #expect(try expire("k", .noncurrent, old) == .versionChanged)
        try control(.retry)
        #expect(try drain().map(\.failure) == ["no"])
        #expect(try expire("k", .noncurrent, old) == .none)
        #expect(try read(1).isEmpty)
    }

    @Test func `refusals beyond the list are found again by a scan`() throws {
        try bucket.set(.enabled)
        try replicate()
        for number in 0..<30 { try bucket.put("k\(number)") }
        try acknowledge(read(1), failure: "no")
        let progress = try list().consumers[0].progress
        #expect(progress.failed == 8 && progress.failedUnlisted == 22)
        try control(.retry)
        #expect(try Set(drain().map(\.key)).count == 30)
    }

    @Test func `replication needs versioning, and resumes what was pending`() throws {
        #expect(try replicate() == .invalidBucketState)
        try bucket.set(.enabled)
        try replicate()
        #expect(try bucket.set(.suspended) == .invalidBucketState)
        let pending = try bucket.put().version
        try set([], kind: .replication)
        try bucket.put("unreplicated")
        try replicate()
        #expect(try drain().map(\.version) == [pending])
    }

    @Test func `a rule that is re-added catches up, but not on changes that preceded it`() throws {
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        try bucket.set(.enabled)
        try bucket.put("existing")
        try replicate { $0.kinds = .max }
        let (edited, deleted) = (try bucket.put().version, try bucket.put().version)
        #expect(try drain().count == 2)
        try replicate { ($0.kinds, $0.prefix) = (.max, Data("other".utf8)) }
        try bucket.update(version: edited) { $0.tags = VersionedBucket.tags("t") }
        try bucket.delete(version: deleted)
        let added = try bucket.put("new").version
        #expect(try drain().isEmpty && list().consumers[0].progress.hasSkipped_p)
        try replicate { $0.kinds = .max }
        #expect(try drain().map(\.version) == [edited, added, deleted])
        #expect(try !list().consumers[0].progress.hasSkipped_p)
    }

    @Test func `deletions beyond the queue limit are found by a scan`() throws {
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        try bucket.set(.enabled)
        try replicate { $0.kinds = .max }
        for _ in 0..<400 { try bucket.delete(version: bucket.put().version) }
        #expect(try drain().count { $0.kind == .delete } == 400)
        #expect(try list().consumers[0].progress.gap == 0)
    }

    @Test func `a recheck makes versions pending at once, and needs feature version 5`() throws {
        try bucket.set(.enabled)
        try replicate()
        let version = try bucket.put().version
        #expect(try drain().count == 1)
        try control(.recheck)
        #expect(try state(version).status == .completed)
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        try control(.recheck)
        #expect(try state(version).status == .pending)
        #expect(try drain().map(\.isResync) == [true])
        #expect(try state(version).status == .completed && !bucket.usage().settings.isResyncing)
    }

    @Test func `the last changes of a deleted bucket are delivered`() throws {
        try set([spec(1)])
        try bucket.put()
        try bucket.delete()
        #expect(try bucket.send { $0.fenceBucket.bucket = 1 }.failure == .none)
        #expect(try drain().map(\.kind) == [.put, .delete])
        #expect(try list().consumers.isEmpty)
    }

    @Test func `a watch ends when it is not extended`() throws {
        var watch = ProtoPutWatch.with { ($0.bucket, $0.spec, $0.lifetimeMs) = (1, spec(1), 9_000) }
        (watch.spec.kind, watch.spec.target) = (.watch, "")
        try bucket.send { $0.putWatch = watch }
        try bucket.put()
        try bucket.send { $0.putWatch = watch }
        #expect(try read(1).count == 1)
        bucket.leaderOffset = 10_000
        try bucket.apply(bucket.make.raiseFence(to: 1))
        #expect(try list().consumers.isEmpty && !bucket.usage().settings.hasConsumers_p)
    }

    @Test func `replicas agree however the commands are batched`() throws {
        let other = try Self().bucket
        var commands: [ProtoRangeCommand] = []
        for number in 0..<900 {
            let id = UInt64(number % 2 + 1)
            commands.append(bucket.make.put("k\(number)", bucket: id))
            guard number % 399 == 0 else { continue }
            let specs = number < 700 ? [spec(1)] : []
            commands.append(
                bucket.make.range {
                    ($0.setConsumers.bucket, $0.setConsumers.kind) = (id, .notification)
                    $0.setConsumers.consumers = specs
                })
        }
        commands.append(
            bucket.make.range { ($0.digestSpan.token, $0.digestSpan.table) = (1, "consumers") })
        let entries = try zip(commands, (other.store.appliedIndex + 1)...).map {
            CatalogueEntry(index: $1, payload: try $0.serializedBytes())
        }
        for entry in entries { _ = try bucket.store.apply([entry]) }
        _ = try other.store.apply(entries)
        #expect(try bucket.store.contentDigest() == other.store.contentDigest())
        let digest = try #require(bucket.store.digest(token: 1))
        #expect(digest == other.store.digest(token: 1))
    }

    private func spec(
        _ id: UInt64, _ fill: (inout ProtoChangeRule) -> Void = { _ in }
    ) -> ProtoConsumerSpec {
        var spec = ProtoConsumerSpec()
        (spec.id, spec.kind, spec.target) = (id, .notification, "t\(id)")
        spec.queueBytesMax = ChangeLogLimits.queueBytes.lowerBound
        spec.rules = [.with { $0.kinds = .max }]
        fill(&spec.rules[0])
        return spec
    }

    @discardableResult
    private func set(
        _ specs: [ProtoConsumerSpec], kind: ProtoConsumerKind = .notification
    ) throws -> ProtoCatalogueFailure {
        try bucket.send {
            $0.setConsumers = .with { ($0.bucket, $0.kind, $0.consumers) = (1, kind, specs) }
        }.failure
    }

    @discardableResult
    private func replicate(
        _ fill: (inout ProtoChangeRule) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure {
        var spec = spec(1) { $0.kinds = Self.replicated.bits }
        spec.kind = .replication
        fill(&spec.rules[0])
        return try set([spec], kind: .replication)
    }

    private func address(_ id: UInt64) -> ProtoConsumerAddress {
        .with { ($0.bucket, $0.id) = (1, id) }
    }

    private func list(since: UInt64 = 0) throws -> ProtoConsumerList {
        try bucket.store.runQuery { $0.listConsumers.since = since }.consumers
    }

    private func read(_ id: UInt64) throws -> [ProtoChangeRecord] {
        try bucket.store.runQuery { $0.readChanges.consumer = address(id) }.changes.records
    }

    private func acknowledge(
        _ records: [ProtoChangeRecord], of id: UInt64 = 1, failure: String = ""
    ) throws {
        let acks = records.map { record in
            ProtoChangeAck.with {
                ($0.sequence, $0.nonce, $0.failure) = (record.sequence, record.nonce, failure)
            }
        }
        try bucket.send { ($0.ackChanges.consumer, $0.ackChanges.acks) = (address(id), acks) }
    }

    private func control(_ action: ProtoControlConsumer.Action) throws {
        try bucket.send {
            ($0.controlConsumer.consumer, $0.controlConsumer.action) = (address(1), action)
        }
    }

    private func drain(_ id: UInt64 = 1, rounds: Int = 40) throws -> [ProtoChangeRecord] {
        try (0..<rounds).flatMap { _ in
            try control(.scan)
            let records = try read(id)
            if !records.isEmpty { try acknowledge(records, of: id) }
            return records
        }
    }

    private func state(_ version: Data) throws -> ProtoDestinationState {
        try #require(bucket.get(version: version).object.head.replication[1])
    }

    @discardableResult
    private func expire(
        _ key: String, _ action: ProtoExpiryAction, _ version: Data? = nil
    ) throws -> ProtoCatalogueFailure {
        let found = try bucket.get(key, version: version).object
        var expiry = ProtoExpiry.with { ($0.action, $0.key) = (action, Data(key.utf8)) }
        expiry.expected = VersionedBucket.expected(found.head)
        expiry.noncurrentMs = found.noncurrentMs
        return try bucket.send {
            ($0.expireVersions.bucket, $0.expireVersions.expiries) = (1, [expiry])
        }.outcomes[0].failure
    }
}
