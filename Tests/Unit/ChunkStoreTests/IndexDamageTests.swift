import Core
import Foundation
import SQLite
import Testing

@testable import ChunkStore

/// Corruption of the index. The segments are authoritative, so the index is rebuilt from them.
struct IndexDamageTests {
    private static let chunks = (1...400 as ClosedRange<UInt64>).map { chunk($0) }.sorted()

    /// A store whose index is fully flushed.
    private func filled(with chunks: [ChunkID] = Self.chunks) async throws -> TestStore {
        let test = try TestStore()
        for chunk in chunks {
            _ = try await test.store.write(chunk, owner: [], payload: payload(chunk, bytes: 100))
        }
        test.store.flush()
        return test
    }

    /// Checks that the index was rebuilt and no chunk is missing.
    private func checkRebuilt(_ test: TestStore) async throws {
        #expect(test.store.counters.indexRebuilds == 1)
        for chunk in Self.chunks {
            #expect(try test.store.readAll(chunk) == payload(chunk, bytes: 100))
        }
        await test.store.close()
    }

    @Test(arguments: [
        "segment = 77", "segment = -3", "segment = 1 << 40", "segment = 'x'", "offset = -4096",
        "offset = 1 << 29", "offset = x'00'", "header = -1", "bytes = 1 << 40", "bytes = 1 << 62",
    ])
    func `an impossible location in the index fails the store, not the process`(_ rot: String)
        async throws
    {
        for isDelete in [false, true] {
            var test = try await filled()
            try test.openIndex().write { db in
                try db.execute(
                    """
                    UPDATE chunks SET \(rot) WHERE (high, low) =
                        (SELECT high, low FROM chunks ORDER BY high, low LIMIT 1)
                    """)
            }
            let store = test.store
            let victim = Self.chunks[0]
            if isDelete {
                await #expect(throws: ChunkStoreError.self) { try await store.delete([victim]) }
            } else {
                #expect(throws: ChunkStoreError.self) { try store.readAll(victim) }
            }
            #expect(store.failure != nil)
            await store.close()
            try test.reopen()
            try await checkRebuilt(test)
        }
    }

    /// Otherwise a node with millions of chunks cannot start in a container that has little space
    /// for temporary files.
    @Test func `the count query at startup needs no temporary files`() async throws {
        let test = try await filled()
        let plan = try test.openIndex().read { db in
            try db.prepare("EXPLAIN QUERY PLAN " + ChunkIndex.countQuery).rows { $0.text(3) }
                .joined()
        }
        #expect(plan.contains("SCAN") && !plan.contains("TEMP"))
        await test.store.close()
    }

    @Test func `corrupt sums are recomputed without an index rebuild`() async throws {
        var test = try await filled()
        let usage = test.store.usage
        await test.store.close()
        try test.openIndex().write { db in
            try db.execute("UPDATE segment_sums SET chunks = chunks - 1")
        }
        try test.reopen()
        #expect(test.store.usage == usage)
        #expect(test.store.counters.indexRebuilds == 0)
        await test.store.close()
    }

    @Test func `a segment is kept if the segment number of its sums is corrupt`() async throws {
        var test = try await filled()
        // Seals the first segment, so that a start would remove it if it seemed empty.
        await test.store.maintain()
        let usage = test.store.usage
        await test.store.close()
        try test.openIndex().write { db in
            try db.execute("UPDATE segment_sums SET number = number + 64 WHERE number = 1")
            #expect(db.changeCount == 1)
        }
        try test.reopen()
        #expect(test.store.usage == usage)
        #expect(test.store.counters.lostChunks == 0)
        #expect(test.store.counters.indexRebuilds == 0)
        for chunk in Self.chunks {
            #expect(try test.store.readAll(chunk) == payload(chunk, bytes: 100))
        }
        await test.store.close()
    }

    @Test func `an index with a damaged page is rebuilt`() async throws {
        // A start looks up the chunk that was written last.
        var test = try await filled(with: Self.chunks.reversed())
        await test.store.close()
        // A page that the write-ahead log has as well is not read from the file.
        try test.openIndex().checkpoint()
        var bytes = try Data(contentsOf: URL(fileURLWithPath: test.indexPath))
        // Damage the last page with rows of chunks, because opening an index reads the first.
        let leaf = 0x0A as UInt8
        let pages = stride(from: 0, to: bytes.count, by: 4096).filter { bytes[$0] == leaf }
        #expect(pages.count > 1)
        let last = try #require(pages.last)
        bytes.replaceSubrange(last..<last + 4096, with: Data(repeating: 0xFF, count: 4096))
        try bytes.write(to: URL(fileURLWithPath: test.indexPath))
        // Startup does not read that page. A look-up detects the damage, and the next start
        // rebuilds.
        try test.reopen()
        let store = test.store
        #expect(Self.chunks.contains { (try? store.readAll($0)) == nil })
        #expect(store.failure != nil)
        await store.close()
        try test.reopen()
        try await checkRebuilt(test)
    }
}

extension TestStore {
    func openIndex() throws -> SQLitePool {
        try SQLitePool(path: indexPath, readerCountMax: 1, cacheKiB: 64)
    }
}
