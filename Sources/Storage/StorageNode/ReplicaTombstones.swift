import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Asks another storage node for its tombstones, its records of deleted chunks. Tests replace the
/// implementation.
protocol TombstoneProbing: Sendable {
    /// - Parameter chunks: At most ``StorageNodeLimits/chunksPerProbe``.
    /// - Returns: The chunks for which the node has a tombstone; `nil` without a response.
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
            reason = "\(error)"
        }
        logger.info(
            "cannot ask a replica node for its tombstones",
            metadata: ["node": "\(node)", "reason": "\(reason)"])
        return nil
    }
}

/// Counts, during one round of the sweep (the deletion of chunks that the catalogue does not
/// reference), the unreferenced chunks that another replica node has deleted. A node that missed
/// deletions has many of them. They do not indicate a rollback of the catalogue, so they must not
/// engage the ``SweepBrake``, which stops a sweep that finds suspiciously many.
struct ReplicaTombstones {
    private let probe: any TombstoneProbing
    /// This node, and nodes that have failed once: each further attempt could cost a timeout.
    private var skipped: Set<NodeID>

    init(me: NodeID, probe: any TombstoneProbing) {
        self.probe = probe
        skipped = [me]
    }

    /// - Parameter chunks: At most ``StorageNodeLimits/chunksPerProbe``.
    /// - Returns: How many of them have a tombstone on a replica node that responded.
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
