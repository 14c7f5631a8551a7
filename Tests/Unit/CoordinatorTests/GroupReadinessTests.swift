import Core
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct GroupReadinessTests {
    private static let me: UInt64 = 4
    private func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    /// Why the fourth coordinator is not ready, or `nil` if it is.
    private func problem(
        voters: [UInt64], learners: [UInt64] = [], leader: UInt64? = 1, up: [UInt64],
        lost: [UInt64] = [], isBehind: Bool = false
    ) -> String? {
        readiness(up: up, lost: lost).problem(
            of: RangeID(rawValue: 1),
            group(voters: voters, learners: learners, leader: leader, isBehind: isBehind))
    }

    /// Coordinators have joined in the order of their numbers.
    private func readiness(me: UInt64 = me, up: [UInt64], lost: [UInt64] = []) -> GroupReadiness {
        var coordinators: [NodeID: VoterPlan.Coordinator] = [:]
        for number in Set(1...Self.me).union(up) {
            let health: VoterPlan.Health =
                up.contains(number) ? .healthy : lost.contains(number) ? .lost : .suspect
            coordinators[node(number)] = .init(health, zone: "", joinedMilliseconds: Int64(number))
        }
        return GroupReadiness(me: node(me), coordinators: coordinators, expectedCount: 3)
    }

    private func group(
        voters: [UInt64], learners: [UInt64], leader: UInt64? = 1, isBehind: Bool = false
    ) -> ConsensusState {
        ConsensusState(
            leader: leader.map(node), isLeader: false, term: 1, commitIndex: 9, appliedIndex: 9,
            logFirstIndex: 1, voters: voters.map(node),
            learners: Dictionary(uniqueKeysWithValues: learners.map { (node($0), false) }),
            behind: isBehind ? [node(Self.me)] : [])
    }

    @Test func `a learner awaits promotion only if the leader is going to promote it`() {
        func awaits(_ me: UInt64, voters: [UInt64], learners: [UInt64]) -> Bool {
            readiness(me: me, up: voters + learners)
                .awaitsPromotion(in: group(voters: voters, learners: learners))
        }
        #expect(!awaits(4, voters: [1, 2, 3], learners: [4]))
        #expect(awaits(4, voters: [1, 2, 3], learners: [4, 5]))
        #expect(awaits(6, voters: [1, 2, 3, 4, 5], learners: [6]))
        #expect(!awaits(1, voters: [2, 3, 4, 5, 6], learners: [1]))
    }

    @Test func `two coordinators that start together both await promotion`() {
        // The fourth is registered, but has not been probed or added as a learner yet.
        let fifth = readiness(me: 5, up: [1, 2, 3, 5])
        #expect(fifth.awaitsPromotion(in: group(voters: [1, 2, 3], learners: [5])))
        let alone = readiness(me: 5, up: [1, 2, 3, 5], lost: [4])
        #expect(!alone.awaitsPromotion(in: group(voters: [1, 2, 3], learners: [5])))
    }

    @Test func `a replacement is ready once it votes`() {
        // It has had contact with the leader, but has not received a membership yet.
        #expect(problem(voters: [], up: [1, 2, 4], lost: [3]) != nil)
        #expect(problem(voters: [1, 2, 3], learners: [4], up: [1, 2, 4], lost: [3]) != nil)
        #expect(problem(voters: [1, 2], learners: [4], up: [1, 2, 4], lost: [3]) != nil)
        #expect(problem(voters: [1, 2, 4], up: [1, 2, 4], lost: [3]) == nil)
        #expect(problem(voters: [1, 2, 4], leader: nil, up: [1, 2, 4], lost: [3]) != nil)
    }

    @Test func `a restarted coordinator is ready once it has caught up`() {
        #expect(problem(voters: [1, 2, 4], up: [1, 2, 4], isBehind: true) != nil)
        #expect(
            problem(voters: [1, 2, 3], learners: [4], up: [1, 2, 3, 4], isBehind: true) != nil)
    }

    @Test func `a standby learner is ready as long as no voter needs replacing`() {
        #expect(problem(voters: [1, 2, 3], learners: [4], up: [1, 2, 3, 4]) == nil)
        // A voter is unresponsive but not yet lost, so no other coordinator may be stopped now.
        #expect(problem(voters: [1, 2, 3], learners: [4], up: [1, 2, 4]) != nil)
    }
}
