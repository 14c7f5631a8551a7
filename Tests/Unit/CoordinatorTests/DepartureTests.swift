import ClusterView
import Core
import Messages
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct DepartureTests {
    private func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    /// - Parameters:
    ///   - groups: The voters of each range, from the system range on.
    ///   - leaving: Those that are up and leave; the node itself always does.
    ///   - behind: Those that are up and have yet to catch up.
    private func blocker(
        to me: UInt64, _ groups: [[UInt64]], up: [UInt64], leaving: [UInt64] = [],
        behind: [UInt64] = []
    ) async -> String? {
        var cluster = ClusterState()
        cluster.apply(
            (up + leaving + [me]).map { number in
                ProtoNodeLiveness.with {
                    $0.node = node(number).data
                    $0.state = .up
                    $0.refusesWrites = !up.contains(number)
                    $0.isBehind = behind.contains(number)
                    $0.isReported = true
                }
            })
        let consensus = FakeConsensus()
        for (number, voters) in groups.enumerated() {
            let group = ConsensusState(
                leader: node(9), isLeader: false, term: 1, commitIndex: 1, appliedIndex: 1,
                logFirstIndex: 1, voters: voters.map(node), learners: [:])
            consensus.content.withLock { $0.groups[RangeID(rawValue: UInt32(number))] = group }
        }
        return await Departure(me: node(me), liveness: cluster.liveness).blocker(consensus)
    }

    @Test func `a coordinator may depart only if a majority of voters remains`() async {
        #expect(await blocker(to: 2, [[1, 2, 3]], up: [1, 3]) == nil)
        #expect(await blocker(to: 2, [[1, 2, 3]], up: [1]) != nil)
        #expect(await blocker(to: 4, [[1, 2, 3]], up: [1]) == nil)
        #expect(await blocker(to: 1, [[1]], up: []) != nil)
    }

    /// Small groups have replaced a lost voter long before large ones have.
    @Test func `a departure needs a remaining majority in every range, not just the system range`()
        async
    {
        #expect(await blocker(to: 2, [[1, 2, 4], [1, 2, 3]], up: [1, 4]) != nil)
        #expect(await blocker(to: 2, [[1, 2, 4], [1, 2, 4]], up: [1, 4]) == nil)
    }

    @Test func `of two coordinators that depart at once, the lower id goes first`() async {
        #expect(await blocker(to: 1, [[1, 2, 3]], up: [3], leaving: [2]) == nil)
        #expect(await blocker(to: 2, [[1, 2, 3]], up: [3], leaving: [1]) != nil)
        // The coordinator that left first has sent its shutdown notice, or is down.
        #expect(await blocker(to: 1, [[1, 2, 3]], up: [3]) != nil)
    }

    /// The writes that the lagging voter missed are only on this node and one other.
    @Test func `a voter that is behind does not count towards the remaining majority`() async {
        #expect(await blocker(to: 2, [[1, 2, 3]], up: [1, 3], behind: [3]) != nil)
        #expect(
            await blocker(to: 2, [[1, 2, 3, 4, 5]], up: [1, 3, 4, 5], behind: [3]) == nil)
    }

    @Test func `a coordinator does not depart before the cluster knows that it is leaving`() async {
        #expect(await blocker(to: 2, [[1, 2, 3]], up: [1, 2, 3]) != nil)
    }
}
