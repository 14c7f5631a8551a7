import ClusterView
import Core
import Messages
import Synchronization
import Wire

/// Serves `cluster.repair`: the repair queues of the data ranges that this node leads. The system
/// range's leader adds the progress of partition moves, and when each down node will be marked
/// lost.
final class RepairStatusService: Sendable {
    private let context: CoordinatorContext
    private let nodes: NodeController
    /// `nil` until the background jobs that fill it have started.
    private let backlog = Mutex<RepairBacklog?>(nil)

    init(_ context: CoordinatorContext, nodes: NodeController) {
        self.context = context
        self.nodes = nodes
    }

    func attach(backlog: RepairBacklog) { self.backlog.withLock { $0 = backlog } }

    /// The nodes without a recent heartbeat, as reported by the system range's leader.
    var downNodes: Set<NodeID> {
        Set(context.follower.state.liveness.filter { $0.value.state != .up }.keys)
    }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.repairStatus) { [self] call in call.respond { _ in try await self.handle() } }
    }

    private func handle() async throws -> ProtoRepairStatusReply {
        var reply = ProtoRepairStatusReply()
        guard let backlog = backlog.withLock({ $0 }) else { return reply }
        let consensus = context.consensus
        for range in consensus.ranges where range != .system && consensus.isLeader(range) {
            var queue = backlog.queue(of: range)
            queue.range = range.rawValue
            queue.copies = try await RepairCount.read(range, consensus, now: context.clocks.wall)
                .copies
            // These counts are from the last repair pass, so cap them at the current queue length.
            queue.lastCopies = min(queue.lastCopies, queue.copies)
            queue.noSource = min(queue.noSource, queue.copies)
            if queue.copies == 0 { queue.failedNodes = [] }
            reply.queues.append(queue)
        }
        if let entries = await nodes.currentEntries, let moves = backlog.moves {
            reply.moves = moves
            reply.moves.down = down(entries)
        }
        return reply
    }

    private func down(_ entries: [NodeID: Liveness.Entry]) -> [ProtoDownNode] {
        let state = context.mirror.state
        let now = context.clocks.monotonic.milliseconds
        return state.nodes(of: .storage).compactMap { node in
            guard node.isMember || node.membership == .draining, let entry = entries[node.id],
                entry.state != .up
            else { return nil }
            let lostAt = entry.lastHeartbeatAt + UInt64(clamping: state.repairDelayMilliseconds)
            return .with {
                $0.node = node.id.data
                $0.lostInMs = lostAt - min(lostAt, now)
            }
        }
    }
}
