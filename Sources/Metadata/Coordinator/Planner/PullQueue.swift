import Core
import Placement

/// Schedules the pulls of ``PartitionMover``. A pull is the copying of a partition by a move's
/// destination node. The queue tracks which pulls are waiting, in flight or done, and which nodes
/// can accept no more.
///
/// Pure; all times are monotonic milliseconds. The queue outlives each plan, so that a long pull
/// delays neither the commit of other moves nor the start of new ones.
struct PullQueue {
    typealias Pull = PartitionPlanner.Pull
    typealias PullID = PartitionPlanner.PullID

    enum Outcome: Equatable, Sendable {
        /// The destination has every chunk that any living replica node had.
        case done
        /// The same, except for chunks of which no living replica node has a readable copy.
        case incomplete
        /// The pull must be retried.
        case failed(PullFailures.Reason)
        /// The destination's disk is full or has failed.
        case full
    }

    /// The pulls of the newest plan that have not started yet.
    private var waiting: [Pull] = []
    /// The pulls in flight, with their start times.
    private var inFlight: [PullID: UInt64] = [:]
    /// The pulls that have succeeded, until their moves are committed.
    private(set) var done: Set<PullID> = []
    /// The subset of ``done`` that could not copy every chunk.
    private(set) var incomplete: Set<PullID> = []
    /// The value of `beginCount` when each pull was last started.
    private var turns: [PullID: Int] = [:]
    private var beginCount = 0
    /// For each full or unreachable node, the time until which it gets no pulls.
    private var excludedUntil: [NodeID: UInt64] = [:]
    private var failures = PullFailures()
    /// The nodes whose heartbeats reach the leader.
    private var up: Set<NodeID> = []
    private var nextPlanAt: UInt64 = 0

    /// Replaces the waiting pulls with those of a new plan. This also retries the pulls that have
    /// failed.
    ///
    /// - Parameters:
    ///   - moves: Every destination of the moves in progress. Records of other moves are dropped.
    ///   - up: The nodes whose heartbeats reach the leader.
    mutating func plan(
        _ pulls: [Pull], for moves: Set<PullID>, up: Set<NodeID>, now: UInt64
    ) {
        self.up = up
        done.formIntersection(moves)
        incomplete.formIntersection(moves)
        turns = turns.filter { moves.contains($0.key) }
        waiting = pulls.filter { !done.contains($0.id) && inFlight[$0.id] == nil }
        failures.keep(moves, now: now)
        // The destinations of these moves are known to be down. Count the move as failing, but do
        // not report the node as unreachable.
        for pullID in moves.subtracting(pulls.map(\.id)).subtracting(done)
        where inFlight[pullID] == nil {
            let reason = PullFailures.Reason(
                unresponsive: [], text: "\(pullID.destination) is down")
            failures.failed(pullID, reason, begunAt: now, now: now)
            failures.markReachable([pullID.destination])
        }
    }

    /// Whether every pull of the newest plan has ended.
    var isDrained: Bool { waiting.isEmpty && inFlight.isEmpty }

    /// Records a round of planning and map changes, during which no pull could start.
    mutating func notePlanning(from start: UInt64, to end: UInt64) {
        let delay: UInt64 = (end - start) * CoordinatorLimits.planDelayFactor
        nextPlanAt = end + min(delay, CoordinatorLimits.planDelayMillisecondsMax)
    }

    /// Whether queued pulls go before the next round. On a slow disk or a busy CPU a round at
    /// every tick would take nearly all the time, and commit only a few moves.
    func defersPlanning(now: UInt64) -> Bool { !waiting.isEmpty && now < nextPlanAt }

    /// The pull to start next, or `nil` if none is waiting or the concurrency limits are reached.
    ///
    /// It alternates between the partition that tolerates the fewest further losses and the pull
    /// that was tried least recently. Urgent pulls thus do not wait for others, and a pull that
    /// keeps failing blocks nothing.
    mutating func next(now: UInt64) -> Pull? {
        let isByUrgency = beginCount % 2 == 0
        func rank(_ index: Int) -> (Int, Int) {
            let spare = waiting[index].lossesTolerated
            let turn = turns[waiting[index].id] ?? 0
            return isByUrgency ? (spare, turn) : (turn, spare)
        }
        var busy: [NodeID: Int] = [:]
        for pullID in inFlight.keys { busy[pullID.destination, default: 0] += 1 }
        let free = waiting.indices.filter { index in
            let isLastCopy = waiting[index].lossesTolerated <= 0
            guard isLastCopy || inFlight.count < CoordinatorLimits.movesMax else { return false }
            return busy[waiting[index].destination, default: 0] < CoordinatorLimits
                .pullsPerDestinationMax
                + (isLastCopy ? CoordinatorLimits.lastCopyPullsPerDestinationMax : 0)
        }
        guard let index = free.min(by: { rank($0) < rank($1) }) else { return nil }
        let pull = waiting.remove(at: index)
        beginCount += 1
        turns[pull.id] = beginCount
        inFlight[pull.id] = now
        return pull
    }

    mutating func ended(_ pull: Pull, _ outcome: Outcome, now: UInt64) {
        let begunAt = inFlight.removeValue(forKey: pull.id) ?? now
        // Plan again at once when this destination has no more pulls of at least this urgency, so
        // that neither a fast destination nor an urgent repair waits for the other queued pulls.
        let hasMore: Bool = waiting.contains {
            $0.destination == pull.destination && $0.lossesTolerated <= pull.lossesTolerated
        }
        if !hasMore { nextPlanAt = 0 }
        switch outcome {
        case .done, .incomplete:
            if outcome == .incomplete { incomplete.insert(pull.id) }
            done.insert(pull.id)
            failures.succeeded(pull.id)
            failures.markReachable(pull.sources + [pull.destination])
        case .failed(var reason):
            if isCutOff(pull, reason) { reason.unresponsive = [pull.destination] }
            failures.failed(pull.id, reason, begunAt: begunAt, now: now)
            if reason.unresponsive.contains(pull.destination) {
                if failures.unreachable(now: now).contains(pull.destination) {
                    exclude(pull.destination, until: now + CoordinatorLimits.deferralMilliseconds)
                }
            } else if pull.sources.contains(where: { !reason.unresponsive.contains($0) }) {
                failures.markReachable([pull.destination])
            }
        case .full:
            failures.markReachable([pull.destination])
            exclude(pull.destination, until: now + CoordinatorLimits.fullNodeBackoffMilliseconds)
        }
    }

    /// Whether the destination responds but reaches none of several sources that are up. The fault
    /// is then the destination's. With a single source, it could be on either side.
    private func isCutOff(_ pull: Pull, _ reason: PullFailures.Reason) -> Bool {
        let replicaNodes = pull.sources.filter(up.contains)
        return replicaNodes.count > 1 && replicaNodes.allSatisfy(reason.unresponsive.contains)
    }

    private mutating func exclude(_ destination: NodeID, until end: UInt64) {
        excludedUntil[destination] = end
        waiting.removeAll { $0.destination == destination }
    }

    /// The nodes that get no pulls for now, because they were full or have long been unreachable.
    func excludedNodes(now: UInt64) -> Set<NodeID> {
        Set(excludedUntil.filter { $0.value > now }.keys)
    }

    /// The failing and the deferred moves, as input for the next plan.
    func failures(now: UInt64) -> MoveFailures {
        failures.failures(except: inFlight.keys, now: now)
    }

    /// - Parameter nodes: All nodes that are lost or removed.
    mutating func setLostNodes(_ nodes: Set<NodeID>) { failures.setLostNodes(nodes) }

    /// Call this when this node is no longer the leader. Pulls in flight run to their end.
    mutating func stop() {
        waiting = []
        done = []
        incomplete = []
        turns = [:]
        failures = PullFailures()
    }

    /// The text of the partition's latest failure, for operators.
    func reason(of partition: PartitionID) -> String? { failures.reason(of: partition) }

    /// Defers these partitions, whose moves were cancelled in favour of others.
    mutating func deferMoves(_ partitions: [PartitionID], now: UInt64) {
        failures.deferMoves(partitions, now: now)
    }

    /// The nodes that moves have been unable to reach for a minute or more.
    func unreachable(now: UInt64) -> Set<NodeID> { failures.unreachable(now: now) }
}
