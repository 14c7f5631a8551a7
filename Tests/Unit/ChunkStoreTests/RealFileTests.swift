@_spi(ChunkPartition) import Core
import Foundation
import Testing

@testable import ChunkStore

/// The store on a real file system.
@Suite struct RealFileTests {
    @Test func `zeros ahead of small chunks overwrite no streamed copy`() async throws {
        let folder = TemporaryFolder()
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 1 << 30)
        let chunks = (0..<400 as Range<UInt64>).map { chunk($0) }
        func content(_ id: ChunkID) -> [UInt8] {
            .init(repeating: UInt8(id.low % 255 + 1), count: 30_000)
        }
        async let streamed: Void = {
            var random = SeededRandom(seed: 1)
            for id in chunks[200...] {
                _ = try await store.writeInPieces(id, payload: content(id), using: &random)
            }
        }()
        for id in chunks[..<200] { _ = try await store.write(id, owner: [], payload: content(id)) }
        try await streamed
        for id in chunks { #expect(try store.open(id).read(0..<1) == content(id)) }
        await store.close()
    }

    @Test func `deleting frees blocks of the file system`() async throws {
        let folder = TemporaryFolder()
        var random = SeededRandom(seed: 1)
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 1 << 30)
        for number in 0..<4 as Range<UInt64> {
            let bytes = payload(chunk(number), bytes: 2 << 20)
            _ = try await store.writeInPieces(chunk(number), payload: bytes, using: &random)
        }
        func blocks() throws -> Int {
            try FileManager.default.contentsOfDirectory(atPath: folder.path + "/segments")
                .filter { $0.hasPrefix("segment") }
                .reduce(0) { sum, name in
                    var status = stat()
                    #expect(stat(folder.path + "/segments/" + name, &status) == 0)
                    return sum + Int(status.st_blocks) * 512
                }
        }
        let before = try blocks()
        try await store.delete([chunk(0), chunk(1), chunk(2)])
        await store.close()
        #expect(try before - blocks() >= 6 << 20)
        #expect(try blocks() > 0)
    }

    @Test func `concurrent reads, writes and deletes stay consistent`() async throws {
        let folder = TemporaryFolder()
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 256 << 20)
        await withTaskGroup(of: Void.self) { group in
            for worker in 0..<8 as Range<UInt64> {
                group.addTask { await work(store, worker: worker) }
            }
            group.addTask {
                for _ in 0..<20 {
                    await store.maintain()
                    await Task.yield()
                }
            }
        }
        #expect(store.failure == nil)
        #expect(store.state.withLock { $0.segments.reservedBytes } == 0)
        let kept = try store.listAll(chunk(0).partition, pageCount: 50)
        #expect(kept.count == 8 * 50)
        for chunk in kept { #expect(try store.readAll(chunk).starts(with: chunk.bytes)) }
        await store.close()
    }

    private func work(_ store: ChunkStore, worker: UInt64) async {
        var random = SeededRandom(seed: worker)
        for step in 0..<100 as Range<UInt64> {
            let id = chunk(worker << 32 | step)
            let bytes = payload(id, bytes: Int.random(in: 100...60_000, using: &random))
            do throws(ChunkStoreError) {
                if step % 3 == 0 {
                    _ = try await store.writeInPieces(id, payload: bytes, using: &random)
                } else {
                    _ = try await store.write(id, owner: [], payload: bytes)
                }
                let isSame = try store.readAll(id) == bytes
                #expect(isSame)
                if step % 2 == 0 {
                    try await store.delete([id])
                    do throws(ChunkStoreError) {
                        _ = try store.open(id)
                        Issue.record("a deleted chunk was opened")
                    } catch {
                        #expect(error == .deleted(id))
                    }
                }
            } catch {
                Issue.record("\(error)")
            }
        }
    }

    @Test(arguments: [20_000, 600_000])
    func `filled holes are punched again, and no byte changes whatever the index lacks`(bytes: Int)
        async throws
    {
        let folder = TemporaryFolder()
        var random = SeededRandom(seed: 1)
        var store = try await ChunkStore.open(directory: folder.path, capacityBytes: 1 << 30)
        let ids: [ChunkID] = (0..<24).map { chunk($0) }
        for id in ids {
            let content: [UInt8] =
                id == ids[5] ? Array(repeating: 0, count: bytes) : payload(id, bytes: bytes)
            _ = try await store.writeInPieces(id, payload: content, using: &random)
        }
        try await store.delete(Array(ids[..<4] + ids[6..<23]))
        store.flush()
        try store.index.write(IndexBatch(entries: [(ids[4], .dropped), (ids[5], .dropped)]))
        await store.close()
        let file = URL(filePath: folder.path + "/segments/" + SegmentHeader.fileName(1))
        func allocated() throws -> Int { try FileStatus(path: file.path)?.allocatedBytes ?? 0 }
        let (sparse, content): (Int, Data) = try (allocated(), Data(contentsOf: file))
        try content.write(to: file)
        #expect(try allocated() > sparse + 20 * bytes)
        store = try await ChunkStore.open(directory: folder.path, capacityBytes: 1 << 30)
        for _ in 0..<100 where store.holes.withLock({ $0.filled.segments != [] }) {
            await store.maintain()
        }
        #expect(abs(try allocated() - sparse) < bytes)
        #expect(try Data(contentsOf: file) == content && store.failure == nil)
        await store.close()
    }

    @Test func `an index opened on a full disk is written once its changes fit`() throws {
        let folder = TemporaryFolder()
        let path: String = folder.path + "/index.sqlite"
        try ChunkIndex(path: path, defersWrites: false).close()
        let index = try ChunkIndex(path: path, defersWrites: true)
        _ = try index.prepareSums()
        try index.write(IndexBatch(entries: [(chunk(1), .deleted(1))]))
        index.pool.refuseDeferredWrites()
        try index.pool.resumeWrites(freeBytes: 4096)
        let later = IndexBatch(entries: [(chunk(2), .deleted(2))])
        let error = #expect(throws: (any Error).self) { try index.write(later) }
        #expect(error.map(Recovery.isFull) == true)
        #expect(throws: (any Error).self) { try index.makeDurable() }
        #expect(try index.entries(of: [chunk(1), chunk(2)]) == [.deleted(1), nil])
        #expect(try FileStatus(path: path + "-wal")?.bytes == 0)
        try index.pool.resumeWrites(freeBytes: 8 << 20)
        try index.write(later)
        #expect(try index.entries(of: [chunk(1), chunk(2)]) == [.deleted(1), .deleted(2)])
    }
}
