import Core
import NIOCore
import Synchronization
import Testing

@testable import ObjectStore

@Suite struct FanOutTests {
    /// Nodes that answer when the test says so.
    private final class PausedClient: ChunkClient {
        private struct Stream: ChunkWriteStream {
            func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool { true }
            func onWritable(_ body: @escaping @Sendable () -> Void) {}
            func cancel() {}
        }
        private struct Fetch: ChunkFetch {
            func cancel() {}
        }
        private let waiting = Mutex<[@Sendable (ChunkWriteReply) -> Void]>([])

        func respond(_ replies: [ChunkWriteReply]) {
            for reply in replies { waiting.withLock { $0.removeFirst() }(reply) }
        }

        func write(
            _ request: ChunkWriteRequest, to node: NodeID,
            onReply: @escaping @Sendable (ChunkWriteReply) -> Void
        ) -> any ChunkWriteStream {
            waiting.withLock { $0.append(onReply) }
            return Stream()
        }

        func fetch(
            _ request: ChunkFetchRequest, from node: NodeID,
            onDone: @escaping @Sendable (ChunkFetchReply) -> Void
        ) -> any ChunkFetch { Fetch() }
        func discard(_ chunks: [ChunkID], on nodes: [NodeID]) {}
        func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]) {}
    }

    private let nodes = (0..<3).map { NodeID(high: 1, low: UInt64($0)) }
    private let clocks = TestClocks()
    private let avoided = AvoidedNodes()
    private let slowNodes = SlowNodes()
    private let client = PausedClient()

    private func startWrite() throws -> ChunkFanOut {
        let partition = try #require(PartitionID(rawValue: 0))
        let fanOut = ChunkFanOut(
            of: ChunkID(high: 0, low: 1),
            choice: PartitionChoice(
                partition: partition, replicas: nodes, absent: [], ackedCountMin: 2),
            clocks: clocks, avoided: avoided, slowNodes: slowNodes, roundTrips: [:])
        fanOut.start(client: client) { _ in
            ChunkWriteRequest(
                chunk: ChunkID(high: 0, low: 1), encryptedBytes: 1, owner: [],
                epoch: Epoch(rawValue: 1), deadline: clocks.monotonic)
        }
        return fanOut
    }

    @Test func `a lost quorum does not make the next attempt avoid the healthy node`() throws {
        _ = try startWrite()
        client.respond([.refused(.full), .lost("no route"), .cancelled])
        #expect(avoided.current(now: clocks.monotonic) == [nodes[0], nodes[1]])
    }

    private func pass(_ milliseconds: UInt64, _ fanOut: ChunkFanOut) {
        clocks.advance(by: milliseconds)
        fanOut.tick(now: clocks.monotonic)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a write leaves an unresponsive node early, and its late ack ends the stall`() async throws
    {
        let fanOut = try startWrite()
        client.respond([.acked, .acked])
        pass(ObjectStoreLimits.stragglerWait, fanOut)
        #expect(try await fanOut.decision() == .committed(missing: [nodes[2]]))
        #expect(fanOut.hasStragglers && slowNodes.stalled(now: clocks.monotonic) == [nodes[2]])
        client.respond([.acked])
        #expect(!fanOut.hasStragglers && slowNodes.stalled(now: clocks.monotonic).isEmpty)
        #expect(slowNodes.slow(now: clocks.monotonic) == [nodes[2]])
    }

    @Test func `a node that acknowledges other writes is waited for`() async throws {
        let fanOut = try startWrite()
        client.respond([.acked, .acked])
        for _ in 0..<5 {
            slowNodes.noteAck(from: nodes[2], now: clocks.monotonic)
            pass(ObjectStoreLimits.stragglerWait - 1, fanOut)
        }
        client.respond([.acked])
        #expect(try await fanOut.decision() == .committed(missing: []))
    }

    @Test(.timeLimit(.minutes(1)), arguments: [[2], [1, 2]])
    func `a stalled node is waited for only if the quorum needs it`(stalled: [Int]) async throws {
        for index in stalled {
            slowNodes.noteLate(nodes[index], isStalled: true, now: clocks.monotonic)
        }
        let fanOut = try startWrite()
        client.respond([.acked])
        pass(ObjectStoreLimits.writeGrace, fanOut)
        client.respond([.acked])
        #expect(try await fanOut.decision() == .committed(missing: [nodes[2]]))
    }

    @Test func `a cancelled write is reported as cancelled, and no node is avoided for it`()
        async throws
    {
        let fanOut = try startWrite()
        fanOut.cancel()
        // The nodes say so before the writer has woken up.
        client.respond(nodes.map { _ in .lost("cancelled") })
        await #expect(throws: CancellationError.self) { try await fanOut.decision() }
        #expect(avoided.current(now: clocks.monotonic).isEmpty)
    }
}
