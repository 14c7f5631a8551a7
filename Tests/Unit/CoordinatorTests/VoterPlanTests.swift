import Coordinator
import Core
import Raft
import Testing

@Suite struct VoterPlanTests {
    private func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private func plan(
        voters: [UInt64], learners: [UInt64: Bool] = [:], healthy: [UInt64],
        unresponsive: [UInt64] = [], lost: [UInt64] = [], left: [UInt64] = []
    ) -> VoterPlan.Step {
        var coordinators: [NodeID: VoterPlan.Coordinator] = [:]
        let lists: [(VoterPlan.Health, [UInt64])] = [
            (.healthy, healthy), (.suspect, unresponsive), (.lost, lost), (.left, left),
        ]
        for (health, numbers) in lists {
            // Lower numbers count as newer, so no healthy voter is exchanged here.
            for number in numbers {
                coordinators[node(number)] = .init(
                    health, zone: "", joinedMilliseconds: -Int64(number))
            }
        }
        return VoterPlan(
            voters: voters.map(node),
            learners: Dictionary(uniqueKeysWithValues: learners.map { (node($0), $1) }),
            coordinators: coordinators, expectedCount: 3
        ).next
    }

    @Test func `a sole voter promotes two learners at once, and only if both are healthy`() {
        func step(third: VoterPlan.Health) -> VoterPlan.Step {
            let healthy = VoterPlan.Coordinator(.healthy, zone: "", joinedMilliseconds: 0)
            var other = healthy
            other.health = third
            return VoterPlan(
                voters: [node(1)], learners: [node(2): true, node(3): true],
                coordinators: [node(1): healthy, node(2): healthy, node(3): other], expectedCount: 1
            ).nextWithoutTwoVoters
        }
        #expect(step(third: .healthy) == .promotePair(node(3), node(2)))
        #expect(step(third: .suspect) == .none)
        #expect(step(third: .down) == .remove(node(3)))
    }

    @Test func `three healthy voters stay as they are`() {
        #expect(plan(voters: [1, 2, 3], healthy: [1, 2, 3]) == .none)
    }

    @Test func `a fourth coordinator stands by with a copy, a fifth makes five voters`() {
        #expect(plan(voters: [1, 2, 3], healthy: [1, 2, 3, 4]) == .addLearner(node(4)))
        for isCaughtUp in [false, true] {
            #expect(
                plan(voters: [1, 2, 3], learners: [4: isCaughtUp], healthy: [1, 2, 3, 4]) == .none)
        }
        #expect(plan(voters: [1, 2, 3], healthy: [1, 2, 3, 4, 5]) == .addLearner(node(4)))
        #expect(
            plan(voters: [1, 2, 3], learners: [4: false], healthy: [1, 2, 3, 4, 5])
                == .addLearner(node(5)))
        #expect(
            plan(voters: [1, 2, 3], learners: [4: true, 5: false], healthy: [1, 2, 3, 4, 5])
                == .none)
        #expect(
            plan(voters: [1, 2, 3], learners: [4: true, 5: true], healthy: [1, 2, 3, 4, 5])
                == .promote(node(4)))
        #expect(plan(voters: [1, 2, 3, 4], healthy: [1, 2, 3, 4, 5]) == .addLearner(node(5)))
    }

    @Test func `voters share a machine only until there are three machines`() {
        func preferred(_ machines: [String]) -> Set<NodeID> {
            var all: [NodeID: VoterPlan.Coordinator] = [:]
            for (number, machine) in zip(UInt64(1)..., machines) {
                all[node(number)] = .init(.healthy, zone: "", joinedMilliseconds: Int64(number))
                all[node(number)]?.machine = machine
            }
            let voters = [1, 2, 3].map(node)
            let learners = all.filter { !voters.contains($0.key) }.mapValues { _ in true }
            return Set(
                VoterPlan(voters: voters, learners: learners, coordinators: all, expectedCount: 1)
                    .preferredVoters)
        }
        #expect(preferred(["a", "a", "a", "b", "b"]) == Set([1, 2, 3].map(node)))
        #expect(preferred(["a", "a", "a", "b", ""]) == Set([1, 4, 5].map(node)))
    }

    @Test func `an unresponsive voter is not replaced yet`() {
        #expect(
            plan(voters: [1, 2, 3], learners: [4: true], healthy: [1, 2, 4], unresponsive: [3])
                == .none)
    }

    @Test func `a group does not grow beyond the member limit`() {
        let last = UInt64(RaftLimits.membersMax)
        let learners = Dictionary(uniqueKeysWithValues: (6...last).map { ($0, true) })
        let all = Array(1...last + 1)
        #expect(plan(voters: [1, 2, 3, 4, 5], learners: learners, healthy: all) == .none)
    }

    @Test func `a lost voter is removed once its replacement has caught up, which then votes`() {
        #expect(
            plan(voters: [1, 2, 3], healthy: [1, 2, 4], lost: [3]) == .addLearner(node(4)))
        #expect(
            plan(voters: [1, 2, 3], learners: [4: false], healthy: [1, 2, 4], lost: [3]) == .none)
        #expect(
            plan(voters: [1, 2, 3], learners: [4: true], healthy: [1, 2, 4], lost: [3])
                == .remove(node(3)))
        #expect(
            plan(voters: [1, 2], learners: [4: true], healthy: [1, 2, 4], lost: [3])
                == .promote(node(4)))
    }

    /// The learner's disk may be too small, or unresponsive.
    @Test func `a learner that does not catch up does not block another replacement`() {
        let voters: [UInt64] = [1, 2, 3]
        #expect(
            plan(voters: voters, learners: [4: false], healthy: [1, 2, 4, 5], lost: [3])
                == .addLearner(node(5)))
        #expect(
            plan(voters: voters, learners: [4: false, 5: true], healthy: [1, 2, 4, 5], lost: [3])
                == .remove(node(3)))
    }

    /// Found by `dstsim cluster --scenario lost-coordinator --seed 7`: four voters, two of them
    /// lost with their disks, can never elect a leader again.
    @Test func `the group keeps its quorum if the replacement is lost as well`() {
        // At each step of a replacement the newcomer is lost: two voters of at most three remain.
        #expect(
            plan(voters: [1, 2, 3], learners: [4: true], healthy: [1, 2, 5], lost: [3, 4])
                == .remove(node(4)))
        #expect(
            plan(voters: [1, 2], learners: [4: true], healthy: [1, 2, 5], lost: [3, 4])
                == .remove(node(4)))
        #expect(plan(voters: [1, 2], healthy: [1, 2, 5], lost: [3, 4]) == .addLearner(node(5)))
        #expect(
            plan(voters: [1, 2, 4], healthy: [1, 2, 5], lost: [3, 4]) == .addLearner(node(5)))
    }

    @Test func `without a replacement a lost voter of three stays`() {
        // It may come back with its log; two voters would need both, as now.
        #expect(plan(voters: [1, 2, 3], healthy: [1, 2], lost: [3]) == .none)
    }

    @Test func `a voter that an operator has removed leaves the group at once`() {
        #expect(plan(voters: [1, 2, 3], healthy: [1, 2], left: [3]) == .remove(node(3)))
        #expect(plan(voters: [1, 2, 3], healthy: [1], unresponsive: [2], left: [3]) == .none)
    }

    @Test func `without a healthy majority nothing is changed`() {
        #expect(plan(voters: [1, 2, 3], healthy: [1, 4], unresponsive: [2], lost: [3]) == .none)
        #expect(plan(voters: [1, 2, 3], healthy: [1, 4, 5], lost: [2, 3]) == .none)
    }
}
