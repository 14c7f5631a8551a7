import Core
import ObjectStore

/// The chunks as a gateway sees them; what it says of bad copies is written down.
struct WatchedChunks: ChunkDoor {
    private let door: any ChunkDoor
    private let watch: ClusterWatch

    init(_ door: any ChunkDoor, _ watch: ClusterWatch) {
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
        // The node looks at each block before it leaves, and no network here changes one.
        if !watch.admittedCopies.contains(copy) {
            watch.failed("a gateway takes \(copy) for bad, which that node gave as good")
        }
        door.report(badCopyOf: chunk, on: node, goodSources: sources)
    }
}
