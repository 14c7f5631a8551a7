@_spi(ChunkPartition) import Core
import SQLite
import Testing

@testable import ChunkStore

/// Startup reads only recent changes, however much the store holds.
@Suite struct StartTests {
    private static let fileBytes = 4096
    private static let chunks = (1...20 as ClosedRange<UInt64>).map { chunk($0) }

    /// A store with live chunks, and with tombstones in several files.
    private func filled() async throws -> TestStore {
        let test = try TestStore(tombstoneFileBytes: Self.fileBytes)
        for chunk in Self.chunks {
            _ = try await test.store.write(chunk, owner: [], payload: payload(chunk, bytes: 100))
        }
        for number in 100..<300 as Range<UInt64> { try await test.store.delete([chunk(number)]) }
        await test.store.close()
        return test
    }

    private func check(_ test: TestStore, _ usage: ChunkStoreUsage) throws {
        #expect(test.store.usage == usage)
        #expect(test.store.partitions == [Self.chunks[0].partition])
        #expect(test.store.counters.indexRebuilds == 0)
        for chunk in Self.chunks {
            #expect(try test.store.readAll(chunk) == payload(chunk, bytes: 100))
        }
        #expect(try test.store.isDeleted(chunk(100)))
    }

    @Test func `startup does not read old tombstone files`() async throws {
        var test = try await filled()
        let usage = test.store.usage
        test.disk.makeUnreadable("deleted-00000001", page: 0)
        try test.reopen()
        #expect(test.store.counters.unreadablePages == 0)
        try check(test, usage)
        await test.store.close()
        // An index rebuild needs all tombstone files.
        test.removeIndex()
        try test.reopen()
        #expect(test.store.counters.unreadablePages == 1)
        await test.store.close()
    }

    @Test func `startup does not scan the rows of chunks`() async throws {
        var test = try await filled()
        let usage = test.store.usage
        // Reading this row would fail the store.
        try test.openIndex().write { db in
            try db.execute(
                """
                UPDATE chunks SET segment = 'x' WHERE (high, low) =
                    (SELECT high, low FROM chunks WHERE segment > 0 LIMIT 1)
                """)
        }
        try test.reopen()
        #expect(test.store.usage == usage)
        #expect(test.store.failure == nil)
        await test.store.close()
    }

    @Test func `old tombstones expire even if they were not read since startup`() async throws {
        var test = try await filled()
        try test.reopen()
        test.clocks.advance(milliseconds: UInt64(ChunkStoreLimits.tombstoneMilliseconds) + 1)
        await test.store.maintain()
        #expect(try !test.store.isDeleted(chunk(100)))
        #expect(try test.store.isDeleted(chunk(299)))
        await test.store.close()
    }

    /// Without sums, only the old tombstones record which extents were once allocated.
    @Test func `an index without sums is upgraded`() async throws {
        var test = try await filled()
        let usage = test.store.usage
        try test.openIndex().write { db in
            try db.execute(
                """
                DROP TRIGGER chunk_put;
                DROP TRIGGER chunk_gone;
                DROP TRIGGER position_moved;
                DROP TABLE segment_sums;
                DROP TABLE partition_sums;
                DROP TABLE trust;
                """)
        }
        // The one time that all are read.
        test.disk.makeUnreadable("deleted-00000001", page: 0)
        for unreadablePages in [1, 0] as [UInt64] {
            try test.reopen()
            #expect(test.store.counters.unreadablePages == unreadablePages)
            try check(test, usage)
            await test.store.close()
        }
    }

    @Test func `rows written by a version without sums are counted`() async throws {
        var test = try await filled()
        try test.openIndex().write { db in
            try db.execute(
                """
                INSERT OR REPLACE INTO chunks
                SELECT high, low, 0, 1000000, 0, 0 FROM chunks WHERE segment > 0 LIMIT 3
                """)
        }
        for _ in 0..<2 {
            try test.reopen()
            #expect(test.store.usage.chunkCount == Self.chunks.count - 3)
            await test.store.close()
        }
    }
}
