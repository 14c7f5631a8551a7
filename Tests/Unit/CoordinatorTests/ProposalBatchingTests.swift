import Core
import Raft
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct ProposalBatchingTests {
    private func at(_ milliseconds: UInt64) -> MonotonicTime {
        MonotonicTime(milliseconds: milliseconds)
    }

    /// With entry 2 in flight since time 100, after a first round of the given length.
    private func afterRound(of milliseconds: UInt64) -> ProposalBatching {
        var batching = ProposalBatching()
        batching.proposed(through: LogIndex(rawValue: 1), now: at(0))
        batching.committed(through: LogIndex(rawValue: 1), now: at(milliseconds))
        batching.proposed(through: LogIndex(rawValue: 2), now: at(100))
        return batching
    }

    @Test func proposalsWaitUntilTheBatchInFlightIsCommitted() {
        var batching = afterRound(of: 1)
        batching.committed(through: LogIndex(rawValue: 1), now: at(101))
        #expect(batching.holds(1, now: at(101)))
        batching.committed(through: LogIndex(rawValue: 2), now: at(101))
        #expect(!batching.holds(1, now: at(101)))
    }

    @Test func theWaitIsBoundedInTimeAndCount() {
        var batching = afterRound(of: 1)
        #expect(!batching.holds(ProposalBatching.heldMax, now: at(100)))
        #expect(!batching.holds(1, now: at(100 + ProposalBatching.roundMillisecondsMax)))
        batching.stopHolding()
        #expect(!batching.holds(1, now: at(100)))
    }

    @Test func slowRoundsArePipelined() {
        #expect(!afterRound(of: 60).holds(1, now: at(100)))
    }
}
