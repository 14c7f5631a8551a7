import ChunkStore
import Core
import Foundation
import Logging
import Messages
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import StorageNode

/// A move is committed once the destination reports all chunks, so it must verify its copies.
@Suite struct MoveReadBackTests {
    private final class TestClocks: Clocks {
        private let time = Mutex<UInt64>(1_000_000)
        func advance(milliseconds: UInt64) { time.withLock { $0 += milliseconds } }
        var wall: WallTime { WallTime(milliseconds: Int64(time.withLock { $0 })) }
        var monotonic: MonotonicTime { MonotonicTime(milliseconds: time.withLock { $0 }) }
    }

    private let me = NodeID(high: 0, low: 1)
    private let clocks = TestClocks()

    private func puller(_ store: ChunkStore) throws -> ChunkPuller {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let certificates = try NodeCertificates(
            identity: PeerIdentity(node: me, role: .storage),
            secrets: [[UInt8](repeating: 7, count: 32)], clocks: clocks)
        let pool = WirePool(
            WirePool.Configuration(
                certificates: certificates, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger, cluster: { nil }, addressOf: { _ in nil }))
        return ChunkPuller(
            store: store, gate: WriteGate(me: me), pool: pool, clocks: clocks, logger: logger)
    }

    /// Flips one bit of the payload on disk. A second call flips it back.
    private func flipBit(_ payload: [UInt8], in folder: String) throws {
        let segments = folder + "/segments"
        for name in try FileManager.default.contentsOfDirectory(atPath: segments)
        where name.hasPrefix("segment-") {
            let file = try FileHandle(forUpdating: URL(fileURLWithPath: segments + "/" + name))
            defer { try? file.close() }
            let bytes = try file.read(upToCount: 1 << 16) ?? Data()
            guard let rest = bytes.range(of: Data(payload[1..<64])) else { continue }
            let first = rest.lowerBound - 1
            try file.seek(toOffset: UInt64(first))
            try file.write(contentsOf: [bytes[first] ^ 1])
            return
        }
        Issue.record("the payload is nowhere")
    }

    private func withStore(
        _ body: (ChunkStore, _ folder: String) async throws -> Void
    ) async throws {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("move-\(UInt64.random(in: 0 ... .max))")
        defer { try? FileManager.default.removeItem(at: folder) }
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 64 << 20)
        do {
            try await body(store, folder.path)
        } catch {
            Issue.record(error)
        }
        await store.close()
    }

    @Test func `a corrupt local copy does not count as present`() async throws {
        try await withStore { store, folder in
            var random = SeededRandom(seed: 1)
            let good = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            let bad = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            let payload = (0..<500).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            _ = try await store.write(good, owner: [], payload: [1, 2, 3])
            _ = try await store.write(bad, owner: [], payload: payload)
            let puller = try puller(store)
            try flipBit(payload, in: folder)
            let outcomes = await puller.copyAll([good: [], bad: []])
            #expect(outcomes == [good: .settled, bad: .failed])
            #expect(store.corruptChunks == [bad], "it is tried again")
        }
    }

    @Test func `a copy that reads back intact is no longer marked corrupt`() async throws {
        try await withStore { store, folder in
            var random = SeededRandom(seed: 4)
            let chunk = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            let payload = (0..<500).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            _ = try await store.write(chunk, owner: [], payload: payload)
            try flipBit(payload, in: folder)
            #expect(throws: ChunkStoreError.corrupt(chunk)) {
                try store.open(chunk).read(0..<1)
            }
            #expect(store.corruptChunks == [chunk])
            try flipBit(payload, in: folder)
            let outcomes = try await puller(store).copyAll([chunk: []])
            #expect(outcomes == [chunk: .settled])
            #expect(store.corruptChunks.isEmpty)
        }
    }

    @Test func `a recently verified copy is not read again`() async throws {
        try await withStore { store, _ in
            var random = SeededRandom(seed: 2)
            let chunk = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            _ = try await store.write(chunk, owner: [], payload: [1, 2, 3])
            let puller = try puller(store)
            for (pause, bytesRead) in [(0, 3), (0, 3), (2, 6), (0, 6)] as [(UInt64, UInt64)] {
                clocks.advance(milliseconds: pause * StorageNodeLimits.readBackMilliseconds)
                #expect(await puller.copyAll([chunk: []]) == [chunk: .settled])
                #expect(store.counters.bytesRead == bytesRead)
            }
            // A copy that was dropped since is still detected as missing.
            try await store.drop([chunk])
            #expect(await puller.copyAll([chunk: []]) == [chunk: .failed])
        }
    }

    @Test func `an unreachable source is not treated as lacking the chunk`() async throws {
        try await withStore { store, _ in
            var random = SeededRandom(seed: 3)
            let chunk = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            let downNode = NodeID(high: 0, low: 2)
            let outcomes = try await puller(store).copyAll([chunk: [downNode]])
            #expect(outcomes == [chunk: .unreachable(downNode)])
        }
    }

    @Test func `a cancelled copy or repair reads nothing`() async throws {
        try await withStore { store, _ in
            var random = SeededRandom(seed: 5)
            let chunk = ChunkID(
                partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            _ = try await store.write(chunk, owner: [], payload: [1, 2, 3])
            let puller = try puller(store)
            for _ in 0..<CopyLimits.copiesAtOnce { await puller.slots.acquire() }
            let copies = Task { await puller.copyAll([chunk: []]) }
            copies.cancel()
            for _ in 0..<CopyLimits.copiesAtOnce { puller.slots.release() }
            #expect(await copies.value == [chunk: .failed])
            let repair = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await puller.pull(.with { $0.chunks = [chunk.data] })
            }
            await #expect(throws: CancellationError.self) { _ = try await repair.value }
            #expect(store.counters.bytesRead == 0)
        }
    }

    @Test func `the last free space is reserved for replacing corrupt copies`() async throws {
        try await withStore { store, _ in
            var random = SeededRandom(seed: 6)
            let chunks = (0..<2).map { _ in
                ChunkID(
                    partition: PartitionID(rawValue: 7)!, createdAt: clocks.wall, using: &random)
            }
            _ = try await store.write(chunks[0], owner: [], payload: [1, 2, 3])
            #expect(store.usage.freeBytes < StorageNodeLimits.freeBytesMin)
            #expect(throws: ChunkStoreError.full) {
                try store.beginCopy(chunks[1], bytes: 3, owner: [], replacing: false)
            }
            let copy = try store.beginCopy(chunks[0], bytes: 3, owner: [], replacing: true)
            try #require(copy).abort()
        }
    }

    @Test func `a full read-back cache evicts its older half`() {
        let readBack = ReadBackChunks(clocks: clocks)
        let count = UInt64(StorageNodeLimits.readBackCountMax)
        for number in 0..<2 * count + 1 { readBack.insert(ChunkID(high: 0, low: number)) }
        #expect(!readBack.contains(ChunkID(high: 0, low: 0)))
        #expect(readBack.contains(ChunkID(high: 0, low: count)))
        #expect(readBack.contains(ChunkID(high: 0, low: 2 * count)))
    }
}
