import Core
import Placement

/// Which moves can't be completed for now, and which nodes seem to be the reason. Pure.
///
/// Heartbeats go from a node to the leader. They prove neither that the leader reaches the node nor
/// that other nodes do, and a move needs both: without these notes moves that never end would take
/// all places there are.
struct PullFailures {
    typealias Arrival = PartitionPlanner.Arrival

    /// Why a pull is to be tried again.
    struct Reason: Equatable, Sendable {
        /// Nodes that were asked and did not answer: the taker, or holders that it asked.
        var silent: [NodeID]
        var text: String
    }

    /// From the first failure to the last, with no success in between. Milliseconds.
    private struct Span {
        var first: UInt64
        var last: UInt64
        var text: String
        var isLong: Bool { last - first >= CoordinatorLimits.failingMilliseconds }
    }

    private var moves: [Arrival: Span] = [:]
    private var nodes: [NodeID: Span] = [:]
    private var putOffUntil: [PartitionID: UInt64] = [:]
    /// Nodes that were given up, or removed.
    private var gone: Set<NodeID> = []

    /// - Parameter begunAt: What took long has copied something, and may well succeed next time.
    mutating func failed(_ arrival: Arrival, _ reason: Reason, begunAt: UInt64, now: UInt64) {
        let isNew = now - begunAt >= CoordinatorLimits.progressMilliseconds
        func extended(_ span: Span?) -> Span {
            Span(first: isNew ? now : span?.first ?? now, last: now, text: reason.text)
        }
        moves[arrival] = extended(moves[arrival])
        for node in reason.silent { nodes[node] = extended(nodes[node]) }
    }

    /// These have answered, or nobody expects them to.
    mutating func heard(_ answering: [NodeID]) { for node in answering { nodes[node] = nil } }

    mutating func succeeded(_ arrival: Arrival) {
        moves[arrival] = nil
        putOffUntil[arrival.partition] = nil
    }

    /// Their moves gave way to others.
    mutating func putOff(_ partitions: [PartitionID], now: UInt64) {
        for partition in partitions {
            putOffUntil[partition] = now + CoordinatorLimits.putOffMilliseconds
        }
    }

    /// Nobody asks these any more: a move that has waited for one of them may be as good as done,
    /// and what is missing now is more urgent than what was.
    mutating func gaveUp(_ nodes: Set<NodeID>) {
        guard nodes != gone else { return }
        gone = nodes
        moves = [:]
        putOffUntil = [:]
    }

    /// Forgets all but the moves that are under way, and what was long ago.
    mutating func keep(_ arrivals: Set<Arrival>, now: UInt64) {
        moves = moves.filter { arrivals.contains($0.key) }
        nodes = nodes.filter { isRecent($0.value, now: now) }
        putOffUntil = putOffUntil.filter { $0.value > now }
    }

    /// - Parameter busy: Moves that are being tried just now: nobody knows yet how that ends.
    func trials(except busy: some Collection<Arrival>, now: UInt64) -> MoveTrials {
        let failing = Set(moves.filter { $0.value.isLong }.keys.map(\.partition))
        return MoveTrials(
            failing: failing.subtracting(busy.map(\.partition)),
            putOff: Set(putOffUntil.filter { $0.value > now }.keys))
    }

    /// Why the partition's move has failed last; for people.
    func reason(of partition: PartitionID) -> String? {
        moves.filter { $0.key.partition == partition }.max { $0.value.last < $1.value.last }?
            .value.text
    }

    /// Nodes that have answered none of those who wanted something of them for a move, for a minute
    /// or more, when they were tried last.
    func unreachable(now: UInt64) -> Set<NodeID> {
        Set(nodes.filter { $0.value.isLong && isRecent($0.value, now: now) }.keys)
    }

    /// Whoever is put off is tried again within this time, if there is still something to move.
    private func isRecent(_ span: Span, now: UInt64) -> Bool {
        now - span.last < 2 * CoordinatorLimits.putOffMilliseconds
    }
}
