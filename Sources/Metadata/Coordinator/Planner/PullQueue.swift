import Core
import Placement

/// The pulls that moves need: which comes next, which are under way, which have succeeded, and who
/// could take no more. Pure; it outlives the plans, so that a long pull holds up neither the commit
/// of others nor new moves.
struct PullQueue {
    typealias Pull = PartitionPlanner.Pull
    typealias Arrival = PartitionPlanner.Arrival

    enum Outcome: Equatable, Sendable {
        /// The taker now holds everything that any living holder had.
        case done
        /// The same, except for chunks of which no living holder has a readable copy.
        case incomplete
        /// To be tried again.
        case failed(PullFailures.Reason)
        /// The taker's disk is full, or has failed.
        case full
    }

    /// Of the newest plan, those that were not begun since.
    private var waiting: [Pull] = []
    /// And when they began. Milliseconds of the monotonic clock, as all times here.
    private var underWay: [Arrival: UInt64] = [:]
    /// Those that succeeded, until their moves are committed.
    private(set) var done: Set<Arrival> = []
    /// Those of ``done`` that left chunks behind.
    private(set) var incomplete: Set<Arrival> = []
    /// How many pulls had begun when each was begun last.
    private var turns: [Arrival: Int] = [:]
    private var beginCount = 0
    /// Until when a node gets nothing.
    private var unableUntil: [NodeID: UInt64] = [:]
    private var failures = PullFailures()
    /// Nodes that the leader hears.
    private var up: Set<NodeID> = []
    private var nextPlanAt: UInt64 = 0

    /// Takes the pulls that can be done now; what has failed is tried again.
    ///
    /// - Parameters:
    ///   - moves: What the moves under way need: nothing else is remembered.
    ///   - up: Nodes that the leader hears.
    mutating func plan(
        _ pulls: [Pull], for moves: Set<Arrival>, up: Set<NodeID>, now: UInt64
    ) {
        self.up = up
        done.formIntersection(moves)
        incomplete.formIntersection(moves)
        turns = turns.filter { moves.contains($0.key) }
        waiting = pulls.filter { !done.contains($0.arrival) && underWay[$0.arrival] == nil }
        failures.keep(moves, now: now)
        // Their takers are away: everybody knows, so that is no fault of the network.
        for arrival in moves.subtracting(pulls.map(\.arrival)).subtracting(done)
        where underWay[arrival] == nil {
            let reason = PullFailures.Reason(silent: [], text: "\(arrival.taker) is down")
            failures.failed(arrival, reason, begunAt: now, now: now)
            failures.heard([arrival.taker])
        }
    }

    /// Whether every pull of the newest plan has ended.
    var isDrained: Bool { waiting.isEmpty && underWay.isEmpty }

    /// Records a round of planning and map changes, during which no pull could start.
    mutating func notePlanning(from start: UInt64, to end: UInt64) {
        let delay: UInt64 = (end - start) * CoordinatorLimits.planDelayFactor
        nextPlanAt = end + min(delay, CoordinatorLimits.planDelayMillisecondsMax)
    }

    /// Whether queued pulls go before the next round. On a slow disk or a busy CPU a round at
    /// every tick would take nearly all the time, and commit only a few moves.
    func defersPlanning(now: UInt64) -> Bool { !waiting.isEmpty && now < nextPlanAt }

    /// The pull to begin now; `nil` where enough are under way, or none waits.
    ///
    /// One is for the partition with the fewest living copies, the next is the one that was not
    /// tried for longest, and so on: what is urgent does not wait for what is not, and what fails
    /// again and again holds up nobody.
    mutating func next(now: UInt64) -> Pull? {
        let isByNeed = beginCount % 2 == 0
        func rank(_ index: Int) -> (Int, Int) {
            let spare = waiting[index].lossesTolerated
            let turn = turns[waiting[index].arrival] ?? 0
            return isByNeed ? (spare, turn) : (turn, spare)
        }
        var busy: [NodeID: Int] = [:]
        for arrival in underWay.keys { busy[arrival.taker, default: 0] += 1 }
        let free = waiting.indices.filter { index in
            let isLastCopy = waiting[index].lossesTolerated <= 0
            guard isLastCopy || underWay.count < CoordinatorLimits.movesMax else { return false }
            return busy[waiting[index].taker, default: 0] < CoordinatorLimits.pullsPerTakerMax
                + (isLastCopy ? CoordinatorLimits.lastCopyPullsPerTakerMax : 0)
        }
        guard let index = free.min(by: { rank($0) < rank($1) }) else { return nil }
        let pull = waiting.remove(at: index)
        beginCount += 1
        turns[pull.arrival] = beginCount
        underWay[pull.arrival] = now
        return pull
    }

    mutating func ended(_ pull: Pull, _ outcome: Outcome, now: UInt64) {
        let begunAt = underWay.removeValue(forKey: pull.arrival) ?? now
        // Neither a fast destination nor an urgent repair waits for the other queued pulls.
        let hasMore: Bool = waiting.contains {
            $0.taker == pull.taker && $0.lossesTolerated <= pull.lossesTolerated
        }
        if !hasMore { nextPlanAt = 0 }
        switch outcome {
        case .done, .incomplete:
            if outcome == .incomplete { incomplete.insert(pull.arrival) }
            done.insert(pull.arrival)
            failures.succeeded(pull.arrival)
            failures.heard(pull.sources + [pull.taker])
        case .failed(var reason):
            if isCutOff(pull, reason) { reason.silent = [pull.taker] }
            failures.failed(pull.arrival, reason, begunAt: begunAt, now: now)
            if reason.silent.contains(pull.taker) {
                if failures.unreachable(now: now).contains(pull.taker) {
                    giveNothing(to: pull.taker, until: now + CoordinatorLimits.putOffMilliseconds)
                }
            } else if pull.sources.contains(where: { !reason.silent.contains($0) }) {
                failures.heard([pull.taker])
            }
        case .full:
            failures.heard([pull.taker])
            giveNothing(to: pull.taker, until: now + CoordinatorLimits.fullMilliseconds)
        }
    }

    /// Whether the taker answers, and reaches none of several holders that the leader hears: then
    /// it is not they who are the reason. Of a single one nobody can tell.
    private func isCutOff(_ pull: Pull, _ reason: PullFailures.Reason) -> Bool {
        let holders = pull.sources.filter(up.contains)
        return holders.count > 1 && holders.allSatisfy(reason.silent.contains)
    }

    private mutating func giveNothing(to taker: NodeID, until end: UInt64) {
        unableUntil[taker] = end
        waiting.removeAll { $0.taker == taker }
    }

    /// Nodes that could take no more when they last tried, or that could not be asked for long.
    func unable(now: UInt64) -> Set<NodeID> {
        Set(unableUntil.filter { $0.value > now }.keys)
    }

    /// What the next plan should know of moves that fail again and again.
    func trials(now: UInt64) -> MoveTrials { failures.trials(except: underWay.keys, now: now) }

    /// - Parameter nodes: All that were given up, or removed.
    mutating func gaveUp(_ nodes: Set<NodeID>) { failures.gaveUp(nodes) }

    /// This node leads no more. What is under way ends by itself.
    mutating func stop() {
        waiting = []
        done = []
        incomplete = []
        turns = [:]
        failures = PullFailures()
    }

    /// Why the partition's move has failed last; for people.
    func reason(of partition: PartitionID) -> String? { failures.reason(of: partition) }

    /// Their moves were cancelled, for others to be made.
    mutating func putOff(_ partitions: [PartitionID], now: UInt64) {
        failures.putOff(partitions, now: now)
    }

    /// Nodes that moves have waited for in vain for a minute or more.
    func unreachable(now: UInt64) -> Set<NodeID> { failures.unreachable(now: now) }
}
