import Core
import ObjectStore

/// Wraps a gateway's chunk client to record acknowledgements and reports of bad copies in the
/// ``ClusterMonitor``.
struct MonitoredChunks: ChunkClient {
    private let wrapped: any ChunkClient
    private let monitor: ClusterMonitor

    init(_ wrapped: any ChunkClient, _ monitor: ClusterMonitor) {
        self.wrapped = wrapped
        self.monitor = monitor
    }

    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream {
        wrapped.write(request, to: node) { [monitor] reply in
            if reply == .acked {
                monitor.acknowledged(request.chunk, slot: request.fragment?.slot, by: node)
            }
            onReply(reply)
        }
    }

    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch {
        wrapped.fetch(request, from: node) { [monitor] reply in
            switch reply.failure {
            case .notFound, .corrupt:
                monitor.confirmedBadCopies.insert("\(request.chunk) on \(node)")
            case .deleted, .otherSlot, .unreachable, nil: break
            }
            onDone(reply)
        }
    }

    func readAhead(_ blocks: Range<Int>, of chunk: ChunkID, on node: NodeID) {
        wrapped.readAhead(blocks, of: chunk, on: node)
    }

    func discard(_ chunks: [ChunkID], on nodes: [NodeID]) { wrapped.discard(chunks, on: nodes) }

    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]) {
        let copy = "\(chunk) on \(node)"
        monitor.badCopies.insert(copy)
        // A node verifies each block before sending it, and the simulated network corrupts none.
        if !monitor.confirmedBadCopies.contains(copy) {
            monitor.failed("a gateway takes \(copy) for bad, which that node gave as good")
        }
        wrapped.report(badCopyOf: chunk, on: node, goodSources: sources)
    }
}
