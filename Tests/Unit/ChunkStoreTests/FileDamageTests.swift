@_spi(ChunkPartition) import Core
import Foundation
import SQLite
import Testing

@testable import ChunkStore

/// Real files that are changed from outside, under an open store and a closed one.
@Suite struct FileDamageTests {
    enum Damage: CaseIterable {
        case deleted, emptied, cut, cutAndExtended, olderCopyMoved, olderCopyInPlace, garbage

        /// Of the ten chunks; the older copy has the first four.
        var keptCount: Int { [.deleted, .emptied, .garbage].contains(self) ? 0 : 4 }
    }

    private let folder = TemporaryFolder()
    private let chunks = (0..<10).map { chunk($0) }
    private var segment: String { folder.path + "/segments/segment-00000001" }

    private func open() async throws -> ChunkStore {
        try await ChunkStore.open(directory: folder.path, capacityBytes: 1 << 30)
    }

    private func write(_ id: ChunkID, to store: ChunkStore) async throws {
        _ = try await store.write(id, owner: [], payload: payload(id, bytes: 10_000))
    }

    private func filled() async throws -> ChunkStore {
        let store = try await open()
        for id in chunks[..<4] { try await write(id, to: store) }
        try FileManager.default.copyItem(atPath: segment, toPath: folder.path + "/older")
        for id in chunks[4...] { try await write(id, to: store) }
        store.flush()
        // Past the resolution of file times, and of the store's rate limit.
        try await Task.sleep(for: .milliseconds(30))
        return store
    }

    private func overwrite(with data: Data) throws {
        let file = try #require(FileHandle(forWritingAtPath: segment))
        try file.write(contentsOf: data)
        try file.close()
    }

    private func apply(_ damage: Damage) throws {
        let insideFifth: off_t = 4096 + 4 * 12_288 + 5_000
        switch damage {
        case .deleted: #expect(unlink(segment) == 0)
        case .emptied: #expect(truncate(segment, 0) == 0)
        case .cut: #expect(truncate(segment, insideFifth) == 0)
        case .cutAndExtended:
            #expect(truncate(segment, insideFifth) == 0 && truncate(segment, 16 << 20) == 0)
        case .olderCopyMoved: #expect(rename(folder.path + "/older", segment) == 0)
        case .olderCopyInPlace:
            try overwrite(with: Data(contentsOf: URL(filePath: folder.path + "/older")))
        case .garbage:
            #expect(truncate(segment, 0) == 0)
            try overwrite(with: Data(repeating: 7, count: 1 << 20))
        }
    }

    @Test(arguments: Damage.allCases)
    func `a restored segment file gives all its chunks back`(damage: Damage) async throws {
        await (try filled()).close()
        let whole = try Data(contentsOf: URL(filePath: segment))
        try apply(damage)
        // The second start finds nothing wrong any more.
        for _ in 0..<2 {
            let store = try await open()
            #expect(try chunks.count(where: store.contains) == damage.keptCount)
            try await store.delete([chunks[7]])
            await store.maintain()
            await store.close()
        }
        try whole.write(to: URL(filePath: segment))
        let store = try await open()
        for id in chunks where id != chunks[7] {
            #expect(try store.readAll(id) == payload(id, bytes: 10_000))
        }
        #expect(try store.isDeleted(chunks[7]) && store.usage.chunkCount == 9)
        await store.close()
    }

    @Test func `many damaged segments cost two passes over the index`() async throws {
        func open() throws -> ChunkStore {
            try ChunkStore.open(
                disk: FileDisk(directory: folder.path + "/segments"),
                indexPath: folder.path + "/index",
                capacityBytes: 1 << 30, segmentBytes: 28 << 10)
        }
        var store = try open()
        for number in 0..<24 as Range<UInt64> { try await write(chunk(number), to: store) }
        await store.maintain()
        await store.close()
        for number in 1...10 as ClosedRange<UInt32> {
            let path = folder.path + "/segments/" + SegmentHeader.fileName(number)
            #expect((number % 2 == 0 ? unlink(path) : truncate(path, 4096 + 12_288)) == 0)
        }
        store = try open()
        #expect(store.counters.lostChunks == 15 && store.usage.chunkCount == 9)
        #expect(store.counters.indexPasses == 2)
        await store.close()
    }

    /// The damage is reported until it is repaired, and the lost chunks can be written again.
    private func expectRecovery(keeping count: Int) async throws {
        var store = try await open()
        #expect(store.counters.lostChunks == 10 - count)
        #expect(store.counters.indexRebuilds == 0)
        #expect(store.usage.chunkCount == count)
        #expect(try store.presence(of: chunks) == (0..<10).map { $0 < count ? .stored : .absent })
        await store.maintain()
        await store.close()
        store = try await open()
        let damage = try #require(store.damage)
        for id in chunks { try await write(id, to: store) }
        await store.clearDamage(damage)
        await store.maintain()
        await store.close()
        store = try await open()
        await store.maintain()
        #expect(store.problems.isEmpty)
        for id in chunks { #expect(try store.readAll(id) == payload(id, bytes: 10_000)) }
        await store.close()
    }

    @Test(arguments: Damage.allCases)
    func `a damaged segment is detected at startup`(damage: Damage) async throws {
        try await filled().close()
        try apply(damage)
        try await expectRecovery(keeping: damage.keptCount)
    }

    @Test(arguments: Damage.allCases)
    func `no write into a damaged segment is acknowledged`(damage: Damage) async throws {
        let store = try await filled()
        try apply(damage)
        await #expect(throws: ChunkStoreError.self) { try await write(chunk(99), to: store) }
        #expect(store.fileDamage?.contains("segment-00000001") == true)
        await store.close()
    }

    @Test(arguments: Damage.allCases)
    func `a look-up never counts the copies of a damaged segment`(damage: Damage) async throws {
        let store = try await filled()
        try apply(damage)
        try await Task.sleep(for: .milliseconds(200))
        #expect(throws: ChunkStoreError.self) { try store.presence(of: chunks) }
        #expect(throws: ChunkStoreError.self) { try store.list(chunks[0].partition, limit: 10) }
        await store.close()
        try await expectRecovery(keeping: damage.keptCount)
    }

    @Test(arguments: [
        "index.sqlite", "index.sqlite-wal", "segments/deleted-00000001", "segments/store",
    ])
    func `the deletion of a file other than a segment is detected and loses no chunk`(name: String)
        async throws
    {
        var store = try await filled()
        #expect(unlink(folder.path + "/" + name) == 0)
        await store.maintain()
        #expect(store.fileDamage != nil)
        await store.close()
        store = try await open()
        #expect(try store.presence(of: chunks).allSatisfy { $0 == .stored })
        if name.hasPrefix("index") { #expect(store.damage?.reason.contains("index") == true) }
        await store.close()
    }

    @Test(arguments: ["index.sqlite", "index.sqlite-wal"])
    func `the deletion of the index right after it gets checksums is detected`(name: String)
        async throws
    {
        var store = try await filled()
        #expect(try store.addIndexChecksums(until: Interruption()))
        #expect(try store.contains(chunks[0]))
        #expect(unlink(folder.path + "/" + name) == 0)
        await store.maintain()
        #expect(store.fileDamage != nil)
        await store.close()
        store = try await open()
        #expect(try store.presence(of: chunks).allSatisfy { $0 == .stored })
        await store.close()
    }

    @Test func `adding checksums does not hide that the index was replaced`() async throws {
        let (index, other) = (folder.path + "/index.sqlite", folder.path + "/other")
        let store = try await filled()
        try FileManager.default.copyItem(atPath: index, toPath: other)
        #expect(rename(other, index) == 0)
        #expect(throws: (any Error).self) { try store.addIndexChecksums(until: Interruption()) }
        await store.maintain()
        #expect(store.fileDamage != nil)
        await store.close()
    }

    @Test func `adding checksums is not reported as damage, and can be retried`() async throws {
        let store = try await filled()
        try store.index.pool.write { try $0.execute("PRAGMA busy_timeout = 0") }
        try SQLitePool(path: store.indexPath, readerCountMax: 1, cacheKiB: 64).write { _ in
            _ = #expect(throws: SQLiteError.self) { try store.addIndexChecksums(until: .init()) }
        }
        #expect(try store.addIndexChecksums(until: Interruption()))
        try await write(chunk(99), to: store)
        store.flush()
        await store.maintain()
        #expect(store.problems.isEmpty)
        await store.close()
    }

    @Test func `no delete is acknowledged into a deleted tombstone file`() async throws {
        var store = try await filled()
        try await store.delete([chunks[0]])
        await store.close()
        store = try await open()
        #expect(unlink(folder.path + "/segments/deleted-00000001") == 0)
        await #expect(throws: ChunkStoreError.self) { try await store.delete([chunks[1]]) }
        await store.close()
        store = try await open()
        #expect(store.damage != nil)
        await store.close()
    }

    @Test func `deleting the newest chunks, or storing zeros, is not reported as damage`()
        async throws
    {
        var store = try await filled()
        try await store.delete(Array(chunks[5...]))
        await store.maintain()
        await store.maintain()
        _ = try await store.write(chunk(99), owner: [], payload: Array(repeating: 0, count: 99))
        try await write(chunk(100), to: store)
        try await store.delete([chunk(100)])
        #expect(store.problems.isEmpty)
        await store.close()
        store = try await open()
        #expect(store.problems.isEmpty)
        await store.close()
    }

    @Test func `a repair does not clear damage that was found after it began`() async throws {
        let store = try await filled()
        await store.recordDamage("first")
        let first = try #require(store.damage)
        await store.recordDamage("second")
        await store.clearDamage(first)
        #expect(store.damage != nil)
        await store.close()
    }

    @Test func `an irreparable copy is reported as corrupt, but not as a problem of the store`()
        async throws
    {
        let store = try await filled()
        try store.markCorrupt([chunks[0], chunk(99)])
        #expect(store.problems == ["corrupt chunks: \(chunks[0].hex)"])
        store.markIrreparable([chunks[0]])
        #expect(store.problems.isEmpty)
        #expect(try store.presence(of: [chunks[0], chunks[1]]) == [.corrupt, .stored])
        await store.close()
    }
}
