import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Repair of erasure-coded chunks, whose replica nodes must each hold the fragment of a different
/// slot (position in the code).
///
/// A successful pull does not prove that, because the node may have kept a fragment of another
/// slot. So a row leaves the queue only once a probe shows that the slots are distinct.
extension RepairWorker {
    /// Probes the replica nodes, and has each one that lacks a distinct fragment pull one. A node
    /// that is down keeps the rows in the queue, but does not delay the repair on the other nodes.
    ///
    /// - Parameters:
    ///   - jobs: Jobs of one batch, whose node either has an intact fragment or is no longer a
    ///     replica node of the partition.
    ///   - failedNodes: Nodes that have failed recently, and get no requests.
    func completeFragments(
        of jobs: [RepairJob], by map: ClusterState, without failedNodes: Set<NodeID>,
        _ outcome: inout Outcome
    ) async throws(NodeFailure) {
        guard let first = jobs.first else { return }
        let replicaNodes = map.place(of: first.chunk).nodes
        // The nodes that must have their fragments before the rows leave the queue. Without a spare
        // node, one that is marked lost keeps its slot indefinitely. Its replacement rebuilds the
        // whole slot, so the rows of other replica nodes do not wait for it.
        let required = replicaNodes.filter { node in
            let membership = map.nodes[node]?.membership
            return membership == .member || membership == .draining
                || !replicaNodes.contains(first.node)
        }
        let down = down()
        outcome.failedNodes.formUnion(
            required.filter { down.contains($0) || failedNodes.contains($0) })
        var rest = jobs
        // Each iteration resolves at least one node that kept another node's fragment.
        for _ in 0...replicaNodes.count where !rest.isEmpty {
            let responsive = required.filter { !outcome.failedNodes.contains($0) }
            let responses = await probe(rest.map(\.chunk), on: responsive, &outcome.failedNodes)
            let lacking = zip(rest, responses).map { job, responses in
                (job: job, nodes: responses.lacking(among: map.place(of: job.chunk).nodes))
            }
            if outcome.failedNodes.isEmpty {
                outcome.completed += lacking.filter(\.nodes.isEmpty).map(\.job)
            }
            var repaired: Set<UInt64> = []
            for node in responsive {
                let own = lacking.filter { $0.nodes.contains(node) }.map(\.job)
                repaired.formUnion(try await pull(own, to: node, of: replicaNodes).map(\.row))
            }
            outcome.noSourceCount += lacking.count { !$0.nodes.isEmpty } - repaired.count
            rest.removeAll { !repaired.contains($0.row) }
        }
    }

    /// - Parameter failedNodes: Nodes that do not respond are added to it.
    private func probe(
        _ chunks: [ChunkID], on nodes: [NodeID], _ failedNodes: inout Set<NodeID>
    ) async -> [ChunkResponses] {
        let request = ProtoProbeChunksRequest.with { $0.chunks = chunks.map(\.data) }
        var responses = chunks.map(ChunkResponses.init)
        for node in nodes {
            do {
                let reply: ProtoProbeChunksReply = try await pool.call(
                    .chunkProbe, to: node, request, deadline: pool.now + CensusLimits.probeDeadline)
                guard reply.covers(chunks) else {
                    throw NodeFailure(node: node, reason: reply.status.summary(reply.detail))
                }
                for index in chunks.indices { responses[index].add(reply, at: index, from: node) }
            } catch {
                logger.debug(
                    "cannot check the fragments of a queued repair; retrying",
                    metadata: ["node": "\(node)", "error": "\(error)"])
                failedNodes.insert(node)
            }
        }
        return responses
    }
}
