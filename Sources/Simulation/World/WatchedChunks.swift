import Core
import ObjectStore

/// Wraps a gateway's chunk client to record acknowledgements and reports of bad copies in the
/// ``ClusterWatch``.
struct WatchedChunks: ChunkClient {
    private let door: any ChunkClient
    private let watch: ClusterWatch

    init(_ door: any ChunkClient, _ watch: ClusterWatch) {
        self.door = door
        self.watch = watch
    }

    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream {
        door.write(request, to: node) { [watch] reply in
            if reply == .acked {
                watch.acknowledged(request.chunk, slot: request.fragment?.slot, by: node)
            }
            onReply(reply)
        }
    }

    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch {
        door.fetch(request, from: node) { [watch] reply in
            switch reply.failure {
            case .notFound, .corrupt: watch.admittedCopies.insert("\(request.chunk) on \(node)")
            case .deleted, .otherSlot, .unreachable, nil: break
            }
            onDone(reply)
        }
    }

    func discard(_ chunks: [ChunkID], on nodes: [NodeID]) { door.discard(chunks, on: nodes) }

    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]) {
        let copy = "\(chunk) on \(node)"
        watch.badCopies.insert(copy)
        // A node verifies each block before sending it, and the simulated network corrupts none.
        if !watch.admittedCopies.contains(copy) {
            watch.failed("a gateway takes \(copy) for bad, which that node gave as good")
        }
        door.report(badCopyOf: chunk, on: node, goodSources: sources)
    }
}
