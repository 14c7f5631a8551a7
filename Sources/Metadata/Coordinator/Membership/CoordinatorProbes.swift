import ClusterView
import Core
import Messages
import NIOCore
import Synchronization
import Wire

/// A fast failure detector among coordinators, for `VoterController` and `GroupReadiness`.
///
/// Every coordinator probes the others, whether it leads or not. A new leader therefore knows at
/// once that its predecessor is down, and a standby (a Raft learner) knows when a voter is missing.
/// Heartbeats would take ten seconds to show either, and that count restarts after each election.
final class CoordinatorProbes: Sendable {
    static let deadline = TimeAmount.seconds(1)

    private let me: NodeID
    private let pool: WirePool
    /// Receives each node's liveness from the system range's leader; not a Raft follower.
    private let follower: ClusterFollower
    /// Two heartbeat intervals, because an idle coordinator holds its replies for up to one.
    private static let replyMillisecondsMax: UInt64 = 450
    private let history = Mutex(ProbeHistory())

    init(me: NodeID, pool: WirePool, follower: ClusterFollower) {
        self.me = me
        self.pool = pool
        self.follower = follower
    }

    /// Runs one round: concurrently probes all coordinators that are not lost or removed.
    ///
    /// - Parameters:
    ///   - replies: When each coordinator last replied to a Raft heartbeat of this node.
    ///   - isIdle: Lets a recent reply stand in for a probe.
    func probe(_ state: ClusterState, replies: [NodeID: MonotonicTime], isIdle: Bool) async {
        let nodes = state.nodes(of: .coordinator)
            .filter { $0.id != me && $0.membership != .lost && $0.membership != .left }.map(\.id)
        let now = follower.clocks.monotonic.milliseconds
        let skipped = replies.filter { node, time in
            isIdle && nodes.contains(node) && now < time.milliseconds + Self.replyMillisecondsMax
        }
        var responses = skipped.mapValues { _ in true }
        responses[me] = true
        await withTaskGroup(of: (NodeID, Bool).self) { group in
            for node in nodes where skipped[node] == nil {
                group.addTask { (node, await self.responds(node)) }
            }
            for await (node, hasResponded) in group { responses[node] = hasResponded }
        }
        history.withLock { [responses] in $0.record(responses, replies, skipped: skipped) }
    }

    /// The health of each coordinator, from the probes and from shutdown notices. A node may still
    /// respond to probes after it has sent its notice.
    func coordinators(of state: ClusterState) -> [NodeID: VoterPlan.Coordinator] {
        let liveness = follower.isFresh ? follower.state.liveness : [:]
        let stopped = liveness.filter { $0.value.state == .stopped && $0.key != me }
        return history.withLock { $0 }.coordinators(of: state, stopped: Set(stopped.keys))
    }

    private func responds(_ node: NodeID) async -> Bool {
        do {
            _ = try await pool.call(
                .formationProbe, to: node, ProtoProbeRequest(), deadline: pool.now + Self.deadline,
                as: ProtoProbeReply.self)
            return true
        } catch {
            // A node that sheds load is running.
            if case .remote(let failure) = error { return failure.code == .overloaded }
            return false
        }
    }
}

/// Turns probe results into health. Pure. It counts rounds rather than time, so a pause of this
/// process marks no other node down.
struct ProbeHistory: Sendable {
    /// Rounds are one to two seconds apart.
    static let missesUntilDown = 4

    /// Consecutive probes without a response, for each node of the last round.
    private var misses: [NodeID: Int] = [:]
    /// The nodes that the last round did not probe, each with the time of its Raft reply.
    private var skipped: [NodeID: MonotonicTime] = [:]

    /// A node that fails just before a round that skips it is counted down no later for that: the
    /// round becomes a miss once the next probe fails, if no Raft reply has come since.
    mutating func record(
        _ responses: [NodeID: Bool], _ replies: [NodeID: MonotonicTime] = [:],
        skipped: [NodeID: MonotonicTime] = [:]
    ) {
        var before = misses
        for (node, time) in self.skipped where replies[node] == time { before[node] = 1 }
        self.skipped = skipped
        misses = [:]
        for (node, hasResponded) in responses {
            misses[node] = hasResponded ? 0 : min(Self.missesUntilDown, (before[node] ?? 0) + 1)
        }
    }

    func coordinators(
        of state: ClusterState, stopped: Set<NodeID>
    ) -> [NodeID: VoterPlan.Coordinator] {
        var coordinators: [NodeID: VoterPlan.Coordinator] = [:]
        for node in state.nodes(of: .coordinator) {
            coordinators[node.id] = VoterPlan.Coordinator(
                health(of: node, isStopped: stopped.contains(node.id)), zone: node.zone,
                joinedMilliseconds: node.joinedMilliseconds)
            coordinators[node.id]?.machine = node.machine
        }
        return coordinators
    }

    private func health(of node: ClusterState.Node, isStopped: Bool) -> VoterPlan.Health {
        if node.membership == .left { return .left }
        if node.membership == .lost { return .lost }
        if isStopped || misses[node.id] == Self.missesUntilDown { return .down }
        return misses[node.id] == 0 ? .healthy : .suspect
    }
}
