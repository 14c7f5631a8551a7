import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

struct UndoTests {
    private static let hour: Int64 = 3_600_000
    private let bucket: VersionedBucket

    init() throws {
        bucket = try VersionedBucket(isFinalized: false)
        try bucket.send {
            $0.raiseFeatureVersion.version = UInt32(FeatureVersion.undo)
            $0.raiseFeatureVersion.undoWindowMs = Self.hour
        }
    }

    /// After the last command, and before the next.
    private var instant: Int64 { bucket.make.time * 1000 + 999 }

    private func history() throws -> ProtoHistory {
        try bucket.store.runQuery { $0.getHistory = 1 }.history
    }

    @discardableResult
    private func change(_ change: ProtoChangeHistory.OneOf_Change) throws -> ProtoRangeResult {
        try bucket.send { ($0.changeHistory.bucket, $0.changeHistory.change) = (1, change) }
    }

    @discardableResult
    private func trim(_ fill: (inout ProtoTrimHistory) -> Void = { _ in }) throws -> UInt32 {
        var trim = ProtoTrimHistory.with { ($0.timeMs, $0.graceMs) = (bucket.make.time, 60_000) }
        fill(&trim)
        return try change(.trim(trim)).deletedCount
    }

    private func plan(_ time: Int64, isRewind: Bool = true) throws -> [ProtoUndoStep] {
        try bucket.store.runQuery {
            ($0.planUndo.bucket, $0.planUndo.timeUs, $0.planUndo.isRewind) = (1, time, isRewind)
        }.undoPlan.steps
    }

    @discardableResult
    private func apply(_ steps: [ProtoUndoStep]) throws -> [ProtoCatalogueFailure] {
        try bucket.send { ($0.applyUndo.bucket, $0.applyUndo.steps) = (1, steps) }.outcomes.map(
            \.failure)
    }

    private func check(_ store: RangeStore? = nil) throws {
        let connection = try SQLiteConnection(
            path: (store ?? bucket.store).path, mode: .readOnly, cacheKiB: 64)
        try TableCheck(connection).run()
    }

    @Test func `undo is refused before its feature version, and off after an upgrade`() throws {
        let old = try VersionedBucket()
        let window = try old.send { $0.changeHistory.clusterWindow.windowMs = Self.hour }
        #expect(window.failure == .invalidCommand)
        try old.apply(old.make.raiseFeatureVersion(to: FeatureVersion.undo))
        try old.put()
        try old.delete()
        #expect(try old.store.garbage().count == 1)
    }

    @Test func `a chunk has one owner from its write until its expiry`() throws {
        try bucket.put(etag: "old")
        let (old, at) = (try bucket.get().object, instant)
        try bucket.put(etag: "new")
        let new = try bucket.get().object
        #expect(try bucket.usage().objectBytes == 100)
        #expect(try apply(plan(at)) == [.none])
        #expect(try bucket.get().object.body == old.body)
        #expect(try trim() == 0 && bucket.store.garbage().isEmpty)
        try check()
        bucket.make.time += Self.hour + 1
        #expect(try trim() == 2)
        #expect(try bucket.store.garbage().flatMap(\.chunks) == new.body.chunkIDs)
        #expect(try bucket.store.garbage().allSatisfy(\.isPastGrace))
        let history = try history()
        #expect([history.versions, history.bytes, history.catalogueBytes] == [0, 0, 0])
        #expect(history.completeUs > at)
        try check()
    }

    @Test func `a step does not overwrite a write that came after its plan`() throws {
        try bucket.put(etag: "old")
        try bucket.delete()
        let steps = try plan(0, isRewind: false)
        try bucket.put(etag: "new")
        #expect(try apply(steps) == [.versionChanged])
        try bucket.delete()
        #expect(try apply(steps) == [.none])
        try bucket.delete()
        #expect(try apply(steps) == [.versionChanged], "the row has given its body away")
        try check()
    }

    @Test func `a backup's pin keeps the chunks of what was removed after it`() throws {
        try bucket.put("before")
        try bucket.put("after")
        let before = try bucket.get("before").object.body
        try bucket.delete("before")
        try bucket.send { $0.pinGarbage.backup = "backup" }
        try bucket.delete("after")
        try change(.purge(Data()))
        #expect(try bucket.store.garbage().flatMap(\.chunks) == before.chunkIDs)
        #expect(try bucket.store.garbage().allSatisfy { !$0.isPastGrace })
    }

    @Test func `eviction spares recent removals unless it is told not to`() throws {
        for _ in 0..<4 { try bucket.put() }
        func evict(_ trim: inout ProtoTrimHistory) {
            (trim.bytesKept, trim.countsChunks) = (100, true)
        }
        #expect(try trim(evict) == 0)
        let count = try trim {
            evict(&$0)
            $0.evictsRecent = true
        }
        #expect(try count == 2 && history().versions == 1)
        #expect(try history().evictedUs > 0)
    }

    @Test func `one clock that is ahead expires nothing, also after its correction`() throws {
        try bucket.put(etag: "old")
        let at = instant
        try bucket.delete()
        bucket.leaderOffset = 1000 * Self.hour
        #expect(try trim() == 0)
        bucket.leaderOffset = 0
        #expect(try trim() == 0 && trim() == 0)
        #expect(try history().completeUs > at)
        #expect(try apply(plan(at, isRewind: false)) == [.none])

        let later = instant
        try bucket.put(etag: "new")
        #expect(try history().completeUs <= later)
        #expect(try plan(later).map(\.head.etag) == ["old"])
    }

    @Test func `objects from before the window was on are older than it`() throws {
        let old = try VersionedBucket()
        try old.put { $0.head.modifiedMs = old.make.time + 1000 * Self.hour }
        try old.apply(old.make.raiseFeatureVersion(to: FeatureVersion.undo))
        try old.send { $0.changeHistory.clusterWindow.windowMs = Self.hour }
        let at = old.make.time * 1000 + 999
        try old.delete()
        let steps = try old.store.runQuery {
            ($0.planUndo.bucket, $0.planUndo.timeUs, $0.planUndo.isRewind) = (1, at, true)
        }.undoPlan.steps
        #expect(steps.map(\.action) == [.move])
    }

    @Test func `a version deleted by its id returns, whatever markers surround it`() throws {
        try bucket.set(.enabled)
        try bucket.put(etag: "first")
        try bucket.delete()
        try bucket.put(etag: "second")
        let (version, at) = (try bucket.get().object.head.version, instant)
        try bucket.delete(version: version)
        try bucket.delete()
        #expect(try plan(at, isRewind: false).map(\.head.etag) == ["second"])
    }

    @Test func `a delete marker from before a restore or a migration keeps its own time`() throws {
        try bucket.set(.enabled)
        // These are committed an hour after their Last-Modified, and the history starts later.
        bucket.leaderOffset = Self.hour
        try bucket.put()
        try bucket.delete()
        try bucket.put("other")
        try bucket.delete("other", version: bucket.get("other").object.head.version)
        try change(.purge(Data()))
        #expect(try plan(instant, isRewind: false).isEmpty)
        #expect(try plan(0, isRewind: false).count == 1)
    }

    @Test func `a repair stays queued when its object moves into the history`() throws {
        try bucket.put()
        let chunk = try bucket.get().object.body.chunkIDs[0]
        let finding = ProtoFinding.with {
            $0.address = ProtoBodyAddress(bucket: 1, key: Data("k".utf8))
            ($0.witness, $0.lacking) = (chunk, [Data(count: 16)])
        }
        try bucket.send { $0.recordFindings.findings = [finding] }
        try bucket.delete()
        let rows = try bucket.store.runQuery { $0.listRepairs = .init() }.repairs.rows
        #expect(rows.map(\.isUnreferenced) == [false])
    }

    @Test(arguments: [ProtoDamage.noCopy, .tombstone])
    func `a removed version without its chunks is not restored`(damage: ProtoDamage) throws {
        try bucket.put()
        let at = instant
        try bucket.put(etag: "new")
        let entries = try bucket.store.runQuery { $0.walk.withRemoved = true }.page.entries
        #expect(entries.map { $0.address.removed != 0 } == [false, true])
        let finding = ProtoFinding.with {
            ($0.address, $0.witness, $0.damage) = (entries[1].address, entries[1].chunks, damage)
        }
        try bucket.send { $0.recordFindings.findings = [finding] }
        #expect(try plan(at).map(\.action) == [.unavailable])
        // A tombstone shows that it had expired before the catalogue was restored.
        let damaged = try bucket.store.runQuery { $0.getCensus = .init() }.census.damaged
        #expect(damaged == (damage == .tombstone ? 0 : 1))
        try change(.purge(Data()))
        #expect(try bucket.store.runQuery { $0.getCensus = .init() }.census.damaged == 0)
        try check()
    }

    @Test(arguments: ["heads", "histories", "removed", "bodies", "named", "registers"])
    func `a repaired range keeps the history that it can, and calls it incomplete`(table: String)
        throws
    {
        try bucket.put("chunked")
        try bucket.apply(bucket.make.putInline("inline", "text"))
        let at = instant
        try bucket.apply(bucket.make.delete("chunked", "inline"))
        bucket.make.time += 1
        let store = try bucket.repaired(without: table).store
        try check(store)
        let history = try store.runQuery { $0.getHistory = 1 }.history
        #expect(history.versions == ["removed": 0, "bodies": 1][table] ?? 2)
        #expect(try history.completeUs > at && store.list().objects.isEmpty)
    }
}
