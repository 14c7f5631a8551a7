import ClusterView
import Core
import Messages
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct RollbackPlanTests {
    private static func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private func position(_ range: UInt32, _ index: UInt64) -> ProtoRangePosition {
        .with { ($0.range, $0.term, $0.index) = (range, 2, index) }
    }

    private func mark(timeline: UInt64 = 0, _ positions: ProtoRangePosition...)
        -> ProtoCatalogueMark
    {
        .with {
            $0.timeline = timeline
            $0.positions = positions
            $0.voters = [1, 2, 3].map { Self.node($0).data }
        }
    }

    private func reply(
        _ present: [UInt32], leadsWithout: [UInt32] = [], timeline: UInt64 = 0
    ) -> ProtoCompareReply {
        .with { ($0.present, $0.absentAsLeader, $0.timeline) = (present, leadsWithout, timeline) }
    }

    private func finding(
        _ mark: ProtoCatalogueMark, _ replies: [UInt64: ProtoCompareReply],
        after earlier: RollbackPlan.Finding? = nil
    ) -> RollbackPlan.Finding? {
        RollbackPlan.finding(
            for: mark, timeline: 0,
            replies: Dictionary(uniqueKeysWithValues: replies.map { (Self.node($0), $1) }),
            earlier: earlier)
    }

    @Test func `a lagging follower is not a rollback`() {
        #expect(finding(mark(position(1, 9)), [1: reply([]), 2: reply([1])]) == nil)
    }

    @Test func `a leader without the entry is a rollback, and other voters may have the entry`() {
        let seen = mark(position(0, 5), position(1, 9))
        var replies: [UInt64: ProtoCompareReply] = [
            1: reply([0], leadsWithout: [1]), 2: reply([0]),
        ]
        #expect(finding(seen, replies) == .init(ranges: [1], unresponsive: [Self.node(3)]))
        replies[3] = reply([0])
        #expect(finding(seen, replies) == .init(ranges: [1]))
        replies[3] = reply([0, 1])
        #expect(finding(seen, replies) == .init(ranges: [1], newerNodes: [Self.node(3)]))
    }

    @Test func `a node with newer entries still counts after it stops, and during an election`() {
        let seen = mark(position(1, 9))
        let earlier = RollbackPlan.Finding(ranges: [1], newerNodes: [Self.node(3)])
        #expect(finding(seen, [1: reply([]), 2: reply([])], after: earlier) == earlier)
        #expect(
            finding(seen, [1: reply([]), 3: reply([1])], after: earlier)?.newerNodes
                == earlier.newerNodes
        )
    }

    @Test func `a later timeline is a rollback whatever the logs hold`() {
        let seen = mark(timeline: 7, position(1, 9))
        #expect(finding(seen, [1: reply([1]), 2: reply([1]), 3: reply([1])]) == .init())
        let found = finding(seen, [1: reply([1]), 2: reply([1]), 3: reply([], timeline: 7)])
        #expect(found?.newerNodes == [Self.node(3)])
    }

    @Test func `a mark advances only in ranges that this replica has`() {
        let survey = LogSurvey(
            applied: [position(0, 8), position(1, 20), position(2, 3)], voters: [Self.node(4)],
            lacking: [RangeID(rawValue: 1)])
        let seen = mark(position(0, 5), position(1, 9), position(2, 4))
        let next = RollbackPlan.advanced(seen, by: survey, featureVersion: 3)
        #expect(next.positions == [position(0, 8), position(1, 9), position(2, 4)])
        #expect(next.voters == seen.voters)
    }

    @Test func `a mark of an earlier timeline or incarnation is dropped`() {
        let seen = mark(timeline: 7, position(1, 9))
        #expect(RollbackPlan.relevant(seen, incarnation: 0, timeline: 7) == seen)
        #expect(RollbackPlan.relevant(seen, incarnation: 0, timeline: 6) == seen)
        #expect(RollbackPlan.relevant(seen, incarnation: 0, timeline: 8).positions.isEmpty)
        #expect(RollbackPlan.relevant(seen, incarnation: 5, timeline: 5).positions.isEmpty)
    }
}
