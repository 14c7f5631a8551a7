import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Sends `chunk.probe` to storage nodes in parallel, to learn which chunks they have. It serves the
/// census, the check that every referenced chunk is on its replica nodes. A node that does not
/// respond is skipped for a while, so that it does not delay every page.
struct ChunkProber {
    private let context: CoordinatorContext
    /// When each node last failed to respond.
    private var unresponsive: [NodeID: MonotonicTime] = [:]

    init(_ context: CoordinatorContext) { self.context = context }

    /// - Parameter nodes: Returns the nodes to probe for the chunk at an index of `chunks`.
    /// - Returns: For each chunk, the responses of those nodes that responded.
    mutating func probe(
        _ chunks: [ChunkID], on nodes: (Int) -> [NodeID]
    ) async -> [ChunkResponses] {
        var positions: [NodeID: [Int]] = [:]
        for position in chunks.indices {
            for node in nodes(position) { positions[node, default: []].append(position) }
        }
        let now = context.clocks.monotonic.milliseconds
        unresponsive = unresponsive.filter {
            now - $1.milliseconds < CensusLimits.unresponsiveSkipMilliseconds
        }
        let toProbe = positions.filter { unresponsive[$0.key] == nil }.sorted { $0.key < $1.key }
        let replies = await withTaskGroup(of: (NodeID, ProtoProbeChunksReply?).self) { group in
            for (node, positions) in toProbe {
                group.addTask { [context] in
                    (node, await Self.probeNode(node, about: positions.map { chunks[$0] }, context))
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        var responses = chunks.map(ChunkResponses.init)
        for (node, reply) in replies {
            guard let reply else {
                unresponsive[node] = context.clocks.monotonic
                continue
            }
            for (index, position) in (positions[node] ?? []).enumerated() {
                responses[position].add(reply, at: index, from: node)
            }
        }
        return responses
    }

    /// Retries for a limited time, while the node sends heartbeats.
    ///
    /// - Returns: `nil` if the node gave no complete reply.
    private static func probeNode(
        _ node: NodeID, about chunks: [ChunkID], _ context: CoordinatorContext
    ) async -> ProtoProbeChunksReply? {
        let request = ProtoProbeChunksRequest.with { $0.chunks = chunks.map(\.data) }
        var isUp: Bool { context.follower.state.liveness[node]?.state ?? .up == .up }
        let used: UInt64 = context.follower.state.liveness[node]?.usedBytes ?? 0
        let factor: Int64 = used >= CensusLimits.largeNode.bytes ? CensusLimits.largeNode.factor : 1
        let end =
            context.clocks.monotonic.milliseconds + CensusLimits.probeRetryMilliseconds
            * UInt64(factor)
        var reason = ""
        repeat {
            let timeout =
                isUp ? CensusLimits.probeDeadline * factor : CensusLimits.probeDeadlineWhenDown
            do {
                let reply: ProtoProbeChunksReply = try await context.pool.call(
                    .chunkProbe, to: node, request, deadline: context.pool.now + timeout)
                if reply.covers(chunks) { return reply }
                reason = reply.status.summary(reply.detail)
            } catch {
                reason = "\(error)"
            }
            // The caller checks for cancellation.
            try? await context.clocks.sleep(for: CensusLimits.probePause)
        } while isUp && context.clocks.monotonic.milliseconds < end && !Task.isCancelled
        context.logger.info(
            "a storage node did not respond to the census; its copies count as unknown",
            metadata: ["node": "\(node)", "reason": "\(reason)"])
        return nil
    }
}
