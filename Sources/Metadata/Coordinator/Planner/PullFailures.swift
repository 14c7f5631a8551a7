import Core
import Placement

/// Tracks which partition moves keep failing, and which nodes seem to be the cause. Pure; part of
/// ``PullQueue``. A pull is the copying of a partition by a move's destination node.
///
/// Heartbeats go from a node to the leader. They prove neither that the leader can reach the node
/// nor that other nodes can, and a move needs both. Without this tracking, moves that can never
/// finish would use up the limit on concurrent moves.
struct PullFailures {
    typealias PullID = PartitionPlanner.PullID

    /// Why a pull failed and must be retried.
    struct Reason: Equatable, Sendable {
        /// The nodes that did not respond: the destination, or the sources that it contacted.
        var unresponsive: [NodeID]
        var text: String
    }

    /// A streak of failures with no success in between. Times are in milliseconds.
    private struct Streak {
        var first: UInt64
        var last: UInt64
        var text: String
        var isLong: Bool { last - first >= CoordinatorLimits.failingMilliseconds }
    }

    private var moves: [PullID: Streak] = [:]
    private var nodes: [NodeID: Streak] = [:]
    private var deferredUntil: [PartitionID: UInt64] = [:]
    /// The nodes that are lost or removed.
    private var lostNodes: Set<NodeID> = []

    /// - Parameter begunAt: When the pull started. A long pull has made progress and may well
    ///   succeed next time, so it starts a new streak.
    mutating func failed(_ pullID: PullID, _ reason: Reason, begunAt: UInt64, now: UInt64) {
        let isNew = now - begunAt >= CoordinatorLimits.progressMilliseconds
        func extended(_ streak: Streak?) -> Streak {
            Streak(first: isNew ? now : streak?.first ?? now, last: now, text: reason.text)
        }
        moves[pullID] = extended(moves[pullID])
        for node in reason.unresponsive { nodes[node] = extended(nodes[node]) }
    }

    /// Clears the failures of nodes that have responded, or that are known to be down.
    mutating func markReachable(_ reachable: [NodeID]) {
        for node in reachable { nodes[node] = nil }
    }

    mutating func succeeded(_ pullID: PullID) {
        moves[pullID] = nil
        deferredUntil[pullID.partition] = nil
    }

    /// Defers these partitions, whose moves were cancelled in favour of others.
    mutating func deferMoves(_ partitions: [PartitionID], now: UInt64) {
        for partition in partitions {
            deferredUntil[partition] = now + CoordinatorLimits.deferralMilliseconds
        }
    }

    /// Resets the failures of all moves when the set of lost and removed nodes changes. Pulls no
    /// longer contact those nodes, so a move that was waiting for one may be nearly done, and the
    /// newly missing copies are more urgent than the earlier ones.
    mutating func setLostNodes(_ nodes: Set<NodeID>) {
        guard nodes != lostNodes else { return }
        lostNodes = nodes
        moves = [:]
        deferredUntil = [:]
    }

    /// Drops the records of moves that are no longer in progress, and all expired records.
    mutating func keep(_ pullIDs: Set<PullID>, now: UInt64) {
        moves = moves.filter { pullIDs.contains($0.key) }
        nodes = nodes.filter { isRecent($0.value, now: now) }
        deferredUntil = deferredUntil.filter { $0.value > now }
    }

    /// The failing and the deferred partitions, for the planner.
    ///
    /// - Parameter busy: The pulls in flight. Their outcome is unknown, so they do not count as
    ///   failing.
    func failures(except busy: some Collection<PullID>, now: UInt64) -> MoveFailures {
        let failing = Set(moves.filter { $0.value.isLong }.keys.map(\.partition))
        return MoveFailures(
            failing: failing.subtracting(busy.map(\.partition)),
            deferred: Set(deferredUntil.filter { $0.value > now }.keys))
    }

    /// The text of the partition's latest failure, for operators.
    func reason(of partition: PartitionID) -> String? {
        moves.filter { $0.key.partition == partition }.max { $0.value.last < $1.value.last }?
            .value.text
    }

    /// The nodes that, as of a recent attempt, had responded to no request of a move for a minute
    /// or more.
    func unreachable(now: UInt64) -> Set<NodeID> {
        Set(nodes.filter { $0.value.isLong && isRecent($0.value, now: now) }.keys)
    }

    /// A deferred node or move is retried within this time, if there is still something to move.
    private func isRecent(_ streak: Streak, now: UInt64) -> Bool {
        now - streak.last < 2 * CoordinatorLimits.deferralMilliseconds
    }
}
