import Core
import Messages
import NIOCore
import Wire

/// The requests by which ``FragmentPull`` and ``StrayChunks`` learn which fragments of
/// erasure-coded chunks another storage node has, and have it verify them.
struct FragmentPeers: Sendable {
    typealias Holding = FragmentSurvey.Holding

    let pool: WirePool

    /// Asks `node` what its index has of each chunk.
    ///
    /// - Returns: One entry per chunk; `nil` without a valid response.
    func probe(_ chunks: [ChunkID], on node: NodeID) async -> [Holding]? {
        let reply = try? await pool.call(
            .chunkProbe, to: node, ProtoProbeChunksRequest.with { $0.chunks = chunks.map(\.data) },
            deadline: pool.now + StorageNodeLimits.listDeadline, as: ProtoProbeChunksReply.self)
        guard let reply, reply.status == .done, reply.presence.count == chunks.count,
            reply.slots.count == chunks.count
        else { return nil }
        return chunks.indices.map { index in
            let slot = Int(reply.slots[index])
            switch reply.presence[index] {
            case .present: return slot < chunks[index].profile?.width ?? 0 ? .slot(slot) : .corrupt
            case .tombstone: return .tombstone
            case .absent, .UNRECOGNIZED: return .absent
            }
        }
    }

    /// Makes `node` verify or fetch its fragments, then asks which slots (fragment positions) they
    /// are. The probe is needed because a successful pull does not show the slot: the node follows
    /// its own map, and may have kept the fragment of another slot that no other node has.
    ///
    /// - Parameter sources: The nodes that `node` may fetch from.
    /// - Returns: What the node has of the chunks whose pull succeeded; `nil` without a response.
    func readBack(
        _ chunks: [ChunkID], on node: NodeID, sources: [NodeID]
    ) async -> [ChunkID: Holding]? {
        let request = ProtoPullChunksRequest.with {
            $0.chunks = chunks.map(\.data)
            $0.sources = sources.filter { $0 != node }.map(\.data)
        }
        let reply = try? await pool.call(
            .chunkPull, to: node, request, deadline: pool.now + CopyLimits.throttledDeadline,
            as: ProtoPullChunksReply.self)
        guard let reply else { return nil }
        let pulled = chunks.filter { !reply.failed.contains($0.data) }
        guard reply.status == .done, !pulled.isEmpty else { return [:] }
        return await probe(pulled, on: node).map {
            Dictionary(uniqueKeysWithValues: zip(pulled, $0))
        }
    }
}
