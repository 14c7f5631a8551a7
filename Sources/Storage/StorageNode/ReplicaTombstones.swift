import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// The request to other storage nodes for their tombstones.
protocol TombstoneProbing: Sendable {
    /// - Parameter chunks: At most ``StorageNodeLimits/chunksPerProbe``.
    /// - Returns: Those for which the node has a tombstone; `nil` without an answer.
    func tombstones(of chunks: [ChunkID], on node: NodeID) async -> [ChunkID]?
}

struct TombstoneProbe: TombstoneProbing {
    let pool: WirePool
    let logger: Logger

    func tombstones(of chunks: [ChunkID], on node: NodeID) async -> [ChunkID]? {
        let reason: String
        do {
            let reply = try await pool.call(
                .chunkProbe, to: node,
                ProtoProbeChunksRequest.with { $0.chunks = chunks.map(\.data) },
                deadline: pool.now + StorageNodeLimits.listDeadline, as: ProtoProbeChunksReply.self)
            if reply.status == .done, reply.presence.count == chunks.count {
                return zip(chunks, reply.presence).filter { $1 == .tombstone }.map(\.0)
            }
            reason = reply.status.summary(reply.detail)
        } catch {
            // Also release 0.1.0, which lacks the method.
            reason = "\(error)"
        }
        logger.info(
            "cannot ask a replica node for its tombstones",
            metadata: ["node": "\(node)", "reason": "\(reason)"])
        return nil
    }
}

/// Finds the chunks that were deleted on another replica node, during one round of the sweep. A
/// node that missed the deletions has many, and they say nothing about the catalogue.
struct ReplicaTombstones {
    private let probe: any TombstoneProbing
    /// This node, and those that failed once: each attempt could cost a timeout.
    private var skipped: Set<NodeID>

    init(me: NodeID, probe: any TombstoneProbing) {
        self.probe = probe
        skipped = [me]
    }

    /// - Parameter chunks: At most ``StorageNodeLimits/chunksPerProbe``.
    /// - Returns: For how many of them a replica node that answered has a tombstone.
    mutating func count(among chunks: [ChunkID], in cluster: ClusterState) async -> Int {
        var byNode: [NodeID: [ChunkID]] = [:]
        for chunk in chunks {
            for node in cluster.place(of: chunk).nodes { byNode[node, default: []].append(chunk) }
        }
        var deleted: Set<ChunkID> = []
        for (node, held) in byNode.sorted(by: { $0.key < $1.key }) where !skipped.contains(node) {
            let unknown = held.filter { !deleted.contains($0) }
            if unknown.isEmpty { continue }
            if let found = await probe.tombstones(of: unknown, on: node) {
                deleted.formUnion(found)
            } else {
                skipped.insert(node)
            }
        }
        return deleted.count
    }
}
