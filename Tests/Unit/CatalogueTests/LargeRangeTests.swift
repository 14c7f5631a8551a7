import Core
import Foundation
import Messages
import SQLite
import Synchronization
import Testing

@testable import Catalogue

/// What keeps a range with many objects fast, counted at a small size.
struct LargeRangeTests {
    private let range = SampleRange.range

    private func store(in scratch: ScratchDirectory, objects: Int) throws -> RangeStore {
        let store = try RangeStore.open(path: scratch.file("a"), range: range)
        var make = CommandMaker()
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.integrity))
        try store.addChecksums()
        let entries = try (0..<objects).map { number in
            let key = "\(make.random.next())"
            let command = number % 2 == 0 ? make.put(key, etag: "e") : make.putInline(key, "text")
            return CatalogueEntry(
                index: store.appliedIndex + 1 + UInt64(number),
                payload: try command.serializedBytes())
        }
        _ = try store.apply(entries)
        _ = try store.checkpoint()
        return store
    }

    @Test func `the check reads each page about once, whatever the order of the keys`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try store(in: scratch, objects: 6_000)
        func pagesRead(keepsSnapshot: Bool) throws -> Int {
            let connection = try SQLiteConnection(path: store.path, mode: .readOnly, cacheKiB: 48)
            try TableCheck(connection).run(keepsSnapshot: { keepsSnapshot })
            return connection.pagesRead
        }
        let pages = try #require(FileSync.size(store.path)) / 4096
        #expect(try pagesRead(keepsSnapshot: true) < pages * 3 / 2)
        #expect(try pagesRead(keepsSnapshot: false) > pages * 4)
    }

    @Test(
        arguments: [
            "DELETE FROM named WHERE chunk = (SELECT min(chunk) FROM named)",
            "UPDATE named SET chunk = zeroblob(16) WHERE chunk = (SELECT min(chunk) FROM named)",
            "DELETE FROM bodies WHERE row = 7", "UPDATE bodies SET body = x'' WHERE row = 7",
            "UPDATE bodies SET row = row + iif(row = 7, 90000, -90000) WHERE row IN (7, 8)",
            "UPDATE heads SET body_row = NULL WHERE body_row = 7",
        ], [true, false])
    func `sums and look-ups find the same broken references`(sql: String, keepsSnapshot: Bool)
        throws
    {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try store(in: scratch, objects: 1_100)
        let connection = try SQLiteConnection(path: store.path, mode: .readWrite, cacheKiB: 64)
        try connection.execute(sql)
        let error = #expect(throws: SQLiteError.self) {
            try TableCheck(connection).run(keepsSnapshot: { keepsSnapshot })
        }
        #expect(error?.isDamage == true)
    }

    @Test func `a large store leaves its checkpoints to another thread`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try store(in: scratch, objects: 10)
        let starts = Atomic(0)
        store.delegateCheckpoints { starts.add(1, ordering: .relaxed) }
        #expect(!store.delegatesCheckpoints)
        store.file.background.withLock { $0.isLarge = true }
        let (before, step) = (
            FileSync.size(store.path), CatalogueLimits.backgroundCheckpoints.pages
        )
        var make = CommandMaker(seed: 2)
        while FileSync.size(store.path + "-wal") ?? 0 < step * 4096 * 5 / 2 {
            _ = try store.apply(make.put("\(make.random.next())"))
        }
        #expect(starts.load(ordering: .relaxed) == 2)
        #expect(FileSync.size(store.path) == before)
        #expect(try store.checkpoint() == store.appliedIndex)
    }

    @Test func `a long span has eight times the rows`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try store(in: scratch, objects: 8_100)
        let digest = SpanDigest(
            connection: try SQLiteConnection(path: store.path, mode: .readOnly, cacheKiB: 64))
        #expect(try digest.digest(.with { $0.table = "heads" }).rows == 1_000)
        #expect(try digest.digest(.with { ($0.table, $0.isLong) = ("heads", true) }).rows == 8_000)
    }

    @Test func `a census keeps its checkpoint until it ends`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try store(in: scratch, objects: 1)
        var make = CommandMaker(seed: 2)
        func status() throws -> ProtoCensusStatus {
            let query = ProtoRangeQuery.with { $0.getCensus = .init() }
            return try ProtoRangeResponse(serializedBytes: store.runQuery(query.serializedBytes()))
                .census
        }
        let checkpoint = ProtoCensusCheckpoint.with {
            ($0.totals.objects, $0.next.address.key) = (5, Data([1]))
        }
        _ = try store.apply(make.range { $0.saveCensus = checkpoint })
        #expect(try status().checkpoint == checkpoint && !status().hasLast)
        _ = try store.apply(make.range { $0.finishCensus.objects = 9 })
        #expect(try !status().hasCheckpoint && status().last.objects == 9)
    }
}
