import Core
import Placement
import Testing

@testable import Coordinator

/// The order in which pulls start, and how their outcomes are recorded.
@Suite struct PullQueueTests {
    private func pull(
        _ partition: UInt16, copies: UInt64, epoch: UInt64 = 1
    ) -> PartitionPlanner.Pull {
        PartitionPlanner.Pull(
            partition: PartitionID(rawValue: partition)!,
            destination: NodeID(high: 1, low: UInt64(partition % 2)),
            sources: (0..<copies).map { NodeID(high: 0, low: $0) }, epoch: Epoch(rawValue: epoch))
    }

    private func plan(
        _ pulls: [PartitionPlanner.Pull], _ queue: inout PullQueue, up: Set<NodeID> = [],
        now: UInt64 = 0
    ) {
        queue.plan(pulls, for: Set(pulls.map(\.id)), up: up, now: now)
    }

    private func begin(_ queue: inout PullQueue, now: UInt64 = 0) -> [PartitionPlanner.Pull] {
        var begun: [PartitionPlanner.Pull] = []
        while let pull = queue.next(now: now) { begun.append(pull) }
        return begun
    }

    private func failure(_ unresponsive: [NodeID] = []) -> PullQueue.Outcome {
        .failed(PullFailures.Reason(unresponsive: unresponsive, text: "no answer"))
    }

    @Test func `rebuilding a lost node's copies takes priority over queued moves`() {
        var queue = PullQueue()
        let moves = (0..<100 as Range<UInt16>).map { pull($0, copies: 3) }
        plan(moves, &queue)
        let begun = begin(&queue)
        #expect(begun.count == 2 * CoordinatorLimits.pullsPerDestinationMax)
        // One ends, the others take long.
        queue.ended(begun[0], .done, now: 0)
        #expect(queue.done == [begun[0].id])
        let repair = pull(200, copies: 2)
        plan(moves + [repair], &queue)
        let next = begin(&queue)
        #expect(next == [repair])
    }

    @Test(arguments: [(0, 0), (100, 800), (60_000, 5_000)] as [(UInt64, UInt64)])
    func `queued pulls delay planning by its cost, up to a limit`(cost: UInt64, delay: UInt64) {
        var queue = PullQueue()
        plan((0..<100 as Range<UInt16>).map { pull($0, copies: 2) }, &queue)
        queue.notePlanning(from: 0, to: cost)
        _ = begin(&queue)
        let first = (0..<10_000 as Range<UInt64>).first { !queue.defersPlanning(now: cost + $0) }
        #expect(first == delay)
    }

    @Test func `pulls in flight do not delay planning`() {
        var queue = PullQueue()
        plan([pull(1, copies: 2)], &queue)
        queue.notePlanning(from: 0, to: 1_000)
        #expect(queue.defersPlanning(now: 1_000))
        _ = begin(&queue)
        #expect(!queue.defersPlanning(now: 1_000))
    }

    @Test(arguments: [(1, 3), (400, 1)] as [(UInt16, UInt64)])
    func `an idle destination or a finished repair ends the delay`(number: UInt16, copies: UInt64) {
        var queue = PullQueue()
        let slow = (0..<100 as Range<UInt16>).map { pull(2 * $0, copies: 3) }
        let other = pull(number, copies: copies)
        plan(slow + [other], &queue)
        queue.notePlanning(from: 0, to: 1_000)
        #expect(Set(begin(&queue)).isSuperset(of: [slow[0], other]))
        queue.ended(slow[0], .done, now: 1_000)
        #expect(queue.defersPlanning(now: 1_000))
        queue.ended(other, .done, now: 1_000)
        #expect(!queue.defersPlanning(now: 1_000))
    }

    @Test func `one slow node does not hold up the copies of others`() {
        var queue = PullQueue()
        let slow = (0..<100 as Range<UInt16>).map { pull(2 * $0, copies: 2) }
        plan(slow, &queue)
        #expect(begin(&queue).count == CoordinatorLimits.pullsPerDestinationMax)
        let other = pull(1, copies: 2)
        plan(slow + [other], &queue)
        #expect(begin(&queue) == [other])
    }

    @Test func `pulls in flight grow with the number of nodes, up to a limit`() {
        let counts = [1, 4, 100].map { (nodes: UInt16) in
            var queue = PullQueue()
            let pulls = (0..<400 as Range<UInt16>).map {
                PartitionPlanner.Pull(
                    partition: PartitionID(rawValue: $0)!,
                    destination: NodeID(high: 1, low: UInt64($0 % nodes)),
                    sources: pull(0, copies: 2).sources, epoch: Epoch(rawValue: 1))
            }
            plan(pulls, &queue)
            return begin(&queue).count
        }
        #expect(counts == [16, 64, CoordinatorLimits.movesMax])
    }

    @Test func `a last copy does not wait for a node's other pulls`() {
        var queue = PullQueue()
        let slow = (0..<100 as Range<UInt16>).map { pull(2 * $0, copies: 3) }
        plan(slow, &queue)
        _ = begin(&queue)
        let last = pull(400, copies: 1)
        plan(slow + [pull(402, copies: 2), last], &queue)
        #expect(begin(&queue) == [last])
    }

    @Test func `an incomplete pull is done, and remembered until its move has ended`() {
        var queue = PullQueue()
        let pull = pull(1, copies: 2)
        plan([pull], &queue)
        for pull in begin(&queue) { queue.ended(pull, .incomplete, now: 0) }
        plan([pull], &queue)
        #expect(queue.done == [pull.id] && queue.incomplete == [pull.id])
        plan([], &queue)
        #expect(queue.incomplete.isEmpty)
    }

    @Test func `pulls that keep failing do not block others`() {
        var queue = PullQueue()
        let failing = (0..<40 as Range<UInt16>).map { pull($0, copies: 2) }
        let other = pull(200, copies: 3)
        var begun: [PartitionPlanner.Pull] = []
        for _ in 0..<4 {
            plan(failing + [other], &queue)
            let next = begin(&queue)
            for pull in next { queue.ended(pull, failure(), now: 0) }
            begun += next
        }
        #expect(begun.contains(other))
    }

    @Test func `a full destination is tried again later`() {
        var queue = PullQueue()
        let pull = pull(1, copies: 2)
        plan([pull], &queue)
        _ = begin(&queue)
        queue.ended(pull, .full, now: 5)
        #expect(queue.done.isEmpty)
        #expect(queue.excludedNodes(now: 6) == [pull.destination])
        #expect(queue.excludedNodes(now: 5 + CoordinatorLimits.fullNodeBackoffMilliseconds).isEmpty)
    }

    @Test func `a completed pull counts even if its destination is down`() {
        var queue = PullQueue()
        let pull = pull(1, copies: 3)
        plan([pull], &queue)
        for pull in begin(&queue) { queue.ended(pull, .done, now: 0) }
        queue.plan([], for: [pull.id], up: [], now: 0)
        #expect(queue.done == [pull.id])
    }

    @Test func `a completed pull counts only for its own move`() {
        var queue = PullQueue()
        plan([pull(1, copies: 3, epoch: 5)], &queue)
        for pull in begin(&queue) { queue.ended(pull, .done, now: 0) }
        // Cancelled meanwhile, and begun again.
        let again = pull(1, copies: 3, epoch: 7)
        plan([again], &queue)
        #expect(queue.done.isEmpty)
        let next = begin(&queue)
        #expect(next == [again])
    }

    @Test
    func `a move that fails for a minute is cancelled, and its partition is deferred`() {
        var queue = PullQueue()
        let (minute, pull) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 2))
        for now in [0, minute / 2, minute] {
            #expect(queue.failures(now: now).failing.isEmpty)
            plan([pull], &queue, now: now)
            #expect(begin(&queue, now: now) == [pull])
            queue.ended(pull, failure(), now: now)
        }
        #expect(queue.failures(now: minute).failing == [pull.partition])
        #expect(queue.reason(of: pull.partition) == "no answer")
        // A move does not count as failing while a retry is in flight.
        plan([pull], &queue, now: minute)
        _ = begin(&queue, now: minute)
        #expect(queue.failures(now: minute).failing.isEmpty)
        queue.ended(pull, failure(), now: minute)
        queue.deferMoves([pull.partition], now: minute)
        queue.plan([], for: [], up: [], now: minute)
        #expect(queue.failures(now: minute).failing.isEmpty)
        #expect(queue.failures(now: minute).deferred == [pull.partition])
        let later = minute + CoordinatorLimits.deferralMilliseconds
        #expect(queue.failures(now: later).deferred.isEmpty)
    }

    /// The pull only lacked the unresponsive source's confirmation that it has no more chunks.
    @Test func `marking a source lost clears the failures and deferrals of moves`() {
        var queue = PullQueue()
        let (minute, waiting) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 3))
        let putOff = PartitionID(rawValue: 2)!
        for now in [0, minute] {
            queue.setLostNodes([])
            plan([waiting], &queue, now: now)
            _ = begin(&queue, now: now)
            queue.ended(waiting, failure([waiting.sources[0]]), now: now)
        }
        queue.deferMoves([putOff], now: minute)
        #expect(queue.failures(now: minute).failing == [waiting.partition])
        #expect(queue.failures(now: minute).deferred == [putOff])
        queue.setLostNodes([waiting.sources[0]])
        #expect(queue.failures(now: minute) == MoveFailures())
        // The reset happens only once, because later failures have another cause.
        queue.deferMoves([putOff], now: minute)
        queue.setLostNodes([waiting.sources[0]])
        #expect(queue.failures(now: minute).deferred == [putOff])
    }

    @Test func `a pull that ran for long before it failed is retried without a penalty`() {
        var queue = PullQueue()
        let (long, pull) = (CoordinatorLimits.progressMilliseconds, pull(1, copies: 2))
        for now in [0, long] {
            plan([pull], &queue, now: now)
            _ = begin(&queue, now: now)
            queue.ended(pull, failure([pull.destination]), now: now + long)
        }
        #expect(queue.failures(now: 2 * long).failing.isEmpty)
        #expect(
            queue.unreachable(now: 2 * long).isEmpty && queue.excludedNodes(now: 2 * long).isEmpty)
    }

    @Test func `an unreachable destination is excluded for a while, and cleared by a success`() {
        var queue = PullQueue()
        let (minute, pull) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 2))
        for now in [0, minute] {
            #expect(queue.excludedNodes(now: now).isEmpty)
            plan([pull], &queue, now: now)
            _ = begin(&queue, now: now)
            queue.ended(pull, failure([pull.destination]), now: now)
        }
        #expect(queue.unreachable(now: minute) == [pull.destination])
        #expect(queue.excludedNodes(now: minute) == [pull.destination])
        let later = minute + CoordinatorLimits.deferralMilliseconds
        #expect(queue.excludedNodes(now: later).isEmpty)
        plan([pull], &queue, now: later)
        _ = begin(&queue, now: later)
        #expect(queue.unreachable(now: later) == [pull.destination])
        queue.ended(pull, .done, now: later)
        #expect(queue.unreachable(now: later).isEmpty)
    }

    @Test func `an unreachable source is reported, and its destinations are not excluded`() {
        var queue = PullQueue()
        let (minute, pull) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 2))
        for now in [0, minute] {
            plan([pull], &queue, now: now)
            _ = begin(&queue, now: now)
            queue.ended(pull, failure([pull.sources[0]]), now: now)
        }
        #expect(queue.unreachable(now: minute) == [pull.sources[0]])
        #expect(queue.excludedNodes(now: minute).isEmpty)
    }

    /// The leader reaches the destination, but the destination reaches no source. Unless excluded,
    /// it would be assigned a lost node's copies again and again.
    @Test func `a destination that reaches none of its sources is reported and excluded`() {
        var queue = PullQueue()
        let (minute, pull) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 2))
        // With a single source it is unclear which side is isolated, so that failure is no
        // evidence.
        let last = self.pull(3, copies: 1)
        for now in [0, minute] {
            #expect(queue.excludedNodes(now: now).isEmpty)
            plan([pull, last], &queue, up: Set(pull.sources), now: now)
            _ = begin(&queue, now: now)
            queue.ended(pull, failure(pull.sources), now: now)
            if now == 0 { queue.ended(last, failure(last.sources), now: now) }
        }
        #expect(queue.unreachable(now: minute) == [pull.destination])
        #expect(queue.excludedNodes(now: minute) == [pull.destination])
    }

    @Test func `a destination is not excluded because of sources that are down`() {
        var queue = PullQueue()
        let (minute, pull) = (CoordinatorLimits.failingMilliseconds, pull(1, copies: 2))
        for now in [0, minute] {
            plan([pull], &queue, up: [pull.destination, pull.sources[0]], now: now)
            _ = begin(&queue, now: now)
            queue.ended(pull, failure(pull.sources), now: now)
        }
        #expect(queue.excludedNodes(now: minute).isEmpty)
    }

    @Test func `a move to a node that is down also counts as failing`() {
        var queue = PullQueue()
        let pull = pull(1, copies: 3)
        for now in [0, CoordinatorLimits.failingMilliseconds] {
            queue.plan([], for: [pull.id], up: [], now: now)
        }
        let failures = queue.failures(now: CoordinatorLimits.failingMilliseconds)
        #expect(failures.failing == [pull.partition])
        #expect(queue.unreachable(now: CoordinatorLimits.failingMilliseconds).isEmpty)
    }
}
