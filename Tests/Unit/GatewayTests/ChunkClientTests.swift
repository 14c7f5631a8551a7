import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import ObjectStore
import Synchronization
import Testing
import Wire

@testable import ClusterClient
@testable import Gateway

/// The chunk door over real sockets.
@Suite struct ChunkClientTests {
    private struct Fixture {
        let stubs: [StorageStub]
        let client: RemoteChunkClient
        let pool: WirePool

        func request(
            _ bytes: Int, seconds: UInt64 = 30
        ) -> (ChunkID, ChunkWriteRequest, MonotonicTime) {
            var random = SystemRandomNumberGenerator()
            let partition = PartitionID(rawValue: 3)!
            let chunk = ChunkID(
                partition: partition, createdAt: WallTime(milliseconds: 0), using: &random)
            let deadline = MonotonicTime(
                milliseconds: SystemClocks().monotonic.milliseconds + seconds * 1000)
            let request = ChunkWriteRequest(
                chunk: chunk, encryptedBytes: bytes, owner: [1, 2, 3], epoch: Epoch(rawValue: 1),
                deadline: deadline)
            return (chunk, request, deadline)
        }

        /// Writes one chunk as an operation would: waits where the stream says so.
        func write(
            _ bytes: [UInt8], to node: NodeID, seconds: UInt64 = 30
        ) async -> (ChunkID, ChunkWriteReply) {
            let (chunk, request, _) = request(bytes.count, seconds: seconds)
            let (replies, continuation) = AsyncStream.makeStream(
                of: ChunkWriteReply.self, bufferingPolicy: .bufferingOldest(4))
            let stream = client.write(request, to: node) { continuation.yield($0) }
            for start in stride(from: 0, to: bytes.count, by: 200_000) {
                let end = min(start + 200_000, bytes.count)
                let hasSpace = stream.enqueue(
                    ByteBuffer(bytes: bytes[start..<end]), end: end == bytes.count)
                guard !hasSpace, end < bytes.count else { continue }
                await withCheckedContinuation { room in stream.onWritable { room.resume() } }
            }
            for await reply in replies { return (chunk, reply) }
            return (chunk, .lost("never"))
        }

        func fetch(
            _ chunk: ChunkID, _ blocks: Range<Int>, from node: NodeID, seconds: UInt64 = 30
        ) async -> (bytes: [UInt8], failure: ChunkFetchFailure?) {
            let deadline = MonotonicTime(
                milliseconds: SystemClocks().monotonic.milliseconds + seconds * 1000)
            let reply = await withCheckedContinuation { continuation in
                _ = client.fetch(
                    ChunkFetchRequest(chunk: chunk, blocks: blocks, deadline: deadline),
                    from: node
                ) { continuation.resume(returning: $0) }
            }
            return (reply.pieces.flatMap { Array($0.readableBytesView) }, reply.failure)
        }
    }

    private func withFixture(
        _ count: UInt64 = 1, _ body: (Fixture) async throws -> Void
    ) async throws {
        var stubs: [StorageStub] = []
        for number in 0..<count { stubs.append(try await StorageStub(number)) }
        let addresses = Dictionary(uniqueKeysWithValues: stubs.map { ($0.id, $0.address) })
        let me = NodeID(high: 8, low: 1)
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try StorageStub.certificates(me, .gateway),
                group: MultiThreadedEventLoopGroup.singleton, logger: .quiet,
                cluster: { StorageStub.cluster }, addressOf: { addresses[$0] }))
        let fixture = Fixture(
            stubs: stubs,
            client: RemoteChunkClient(pool: pool, clocks: SystemClocks(), logger: .quiet),
            pool: pool)
        do {
            try await body(fixture)
        } catch {
            Issue.record(error)
        }
        await pool.shutdown()
        for stub in stubs { await stub.stop() }
    }

    private func encrypted(_ blocks: Int, last: Int) -> [UInt8] {
        var random = SeededRandom(seed: 5)
        return (0..<(blocks * Limits.encryptedBlockBytes + last)).map { _ in
            UInt8(truncatingIfNeeded: random.next())
        }
    }

    @Test func `a cancelled write is not reported as the node's failure`() async throws {
        try await withFixture { fixture in
            let (_, request, _) = fixture.request(1000)
            let reply: ChunkWriteReply = await withCheckedContinuation { continuation in
                let stream = fixture.client.write(request, to: fixture.stubs[0].id) {
                    continuation.resume(returning: $0)
                }
                stream.cancel()
            }
            #expect(reply == .cancelled)
        }
    }

    @Test func `a receiver gets the bytes instead of the reply`() async throws {
        let bytes = encrypted(15, last: 1000)
        try await withFixture { fixture in
            let node = fixture.stubs[0].id
            let (chunk, _) = await fixture.write(bytes, to: node)
            let received = Mutex(ByteBuffer())
            let request = ChunkFetchRequest(
                chunk: chunk, blocks: 0..<16,
                deadline: MonotonicTime(
                    milliseconds: SystemClocks().monotonic.milliseconds + 60_000)
            ) { piece in received.withLock { _ = $0.writeImmutableBuffer(piece) } }
            let reply = await withCheckedContinuation { continuation in
                _ = fixture.client.fetch(request, from: node) { continuation.resume(returning: $0) }
            }
            #expect(reply.failure == nil && reply.pieces.isEmpty)
            #expect(received.withLock { $0 } == ByteBuffer(bytes: bytes))
        }
    }

    @Test func `a chunk is written and read back, block by block`() async throws {
        let bytes = encrypted(20, last: 1000)
        try await withFixture { fixture in
            let node = fixture.stubs[0].id
            let (chunk, reply) = await fixture.write(bytes, to: node)
            #expect(reply == .acked)
            #expect(fixture.stubs[0].chunks.withLock { $0[chunk] } == bytes)
            let first = await fixture.fetch(chunk, 0..<16, from: node)
            #expect(first.failure == nil)
            #expect(first.bytes == Array(bytes[..<(16 * Limits.encryptedBlockBytes)]))
            let rest = await fixture.fetch(chunk, 16..<21, from: node)
            #expect(rest.failure == nil)
            #expect(rest.bytes == Array(bytes[(16 * Limits.encryptedBlockBytes)...]))
        }
    }

    @Test func `a storage node's error status reaches the caller`() async throws {
        try await withFixture { fixture in
            let stub = fixture.stubs[0]
            let bytes = encrypted(1, last: 0)
            for status in [ProtoChunkStatus.full, .staleEpoch, .stopping] {
                stub.behaviour.withLock { $0 = .answers(status) }
                let (_, reply) = await fixture.write(bytes, to: stub.id)
                #expect(reply == .refused(status))
            }
            let (chunk, _, _) = fixture.request(1)
            stub.behaviour.withLock { $0 = .healthy }
            let absent = await fixture.fetch(chunk, 0..<1, from: stub.id)
            #expect(absent.failure == .notFound)
            stub.behaviour.withLock { $0 = .answers(.corrupt) }
            let corrupt = await fixture.fetch(chunk, 0..<1, from: stub.id)
            #expect(corrupt.failure == .corrupt)
            stub.behaviour.withLock { $0 = .answers(.deleted) }
            let deleted = await fixture.fetch(chunk, 0..<1, from: stub.id)
            #expect(deleted.failure == .deleted)
        }
    }

    @Test func `an interrupted call returns the bytes received so far`() async throws {
        try await withFixture { fixture in
            let stub = fixture.stubs[0]
            let bytes = encrypted(8, last: 0)
            let (chunk, _) = await fixture.write(bytes, to: stub.id)
            stub.behaviour.withLock {
                $0 = .failsMidStream(afterBytes: 3 * Limits.encryptedBlockBytes)
            }
            let got = await fixture.fetch(chunk, 0..<8, from: stub.id)
            guard case .unreachable = got.failure else {
                Issue.record("answered \(String(describing: got.failure))")
                return
            }
            #expect(bytes.starts(with: got.bytes))
            let (_, reply) = await fixture.write(bytes, to: stub.id)
            guard case .lost = reply else {
                Issue.record("answered \(reply)")
                return
            }
        }
    }

    @Test func `a call fails at the deadline if the node hangs, and at once if it is unknown`()
        async throws
    {
        try await withFixture { fixture in
            let stub = fixture.stubs[0]
            stub.behaviour.withLock { $0 = .unresponsive }
            let (_, reply) = await fixture.write(encrypted(1, last: 0), to: stub.id, seconds: 1)
            guard case .lost = reply else {
                Issue.record("answered \(reply)")
                return
            }
            let (chunk, _, _) = fixture.request(1)
            let got = await fixture.fetch(chunk, 0..<1, from: stub.id, seconds: 1)
            #expect(got.failure != nil && got.bytes.isEmpty)
            let unknownNode = NodeID(high: 9, low: 9)
            let (_, absent) = await fixture.write(encrypted(1, last: 0), to: unknownNode)
            guard case .lost = absent else {
                Issue.record("answered \(absent)")
                return
            }
        }
    }

    @Test func `discard requests and bad-copy reports reach the nodes`() async throws {
        try await withFixture(2) { fixture in
            let (first, _, _) = fixture.request(1)
            let (second, _, _) = fixture.request(1)
            fixture.client.discard([first, second], on: fixture.stubs.map(\.id))
            fixture.client.report(
                badCopyOf: first, on: fixture.stubs[1].id, goodSources: [fixture.stubs[0].id])
            let end = ContinuousClock.now + .seconds(20)
            while fixture.stubs.contains(where: { $0.deleted.withLock { $0.count } < 2 })
                || fixture.stubs[1].pulled.withLock({ $0 }) != [first]
            {
                try #require(ContinuousClock.now < end)
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }
}
