import Core
import NIOCore
import Testing

@testable import ObjectStore

struct ModelChunksTests {
    @Test(arguments: [ModelChunks.Fault.full, .unreachable, .stale])
    func `a refusing node stores nothing when the bytes come first`(fault: ModelChunks.Fault) async
    {
        let node = NodeID(high: 1, low: 1)
        let clocks = TestClocks()
        let model = ModelChunks(nodes: [node], clocks: clocks)
        model.set(fault, on: node)
        let request = ChunkWriteRequest(
            chunk: ChunkID(high: 0, low: 1), encryptedBytes: 1, owner: [],
            epoch: Epoch(rawValue: 1),
            deadline: clocks.monotonic)
        let reply: ChunkWriteReply = await withCheckedContinuation { continuation in
            // Without `begin`, as if its task had not been scheduled yet.
            let stream = ModelStream(model, request, node) { continuation.resume(returning: $0) }
            _ = stream.enqueue(ByteBuffer(bytes: [0]), end: true)
        }
        #expect(reply != .acked)
        #expect(model.chunkCount == 0)
    }
}
