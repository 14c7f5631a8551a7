import ClusterView
import Core
import Messages
import Testing

@testable import Coordinator

/// The voter plan, applied step by step until it has nothing more to do.
@Suite struct InstanceRefreshTests {
    /// Coordinators join in the order of their numbers.
    private struct Group {
        var plan: VoterPlan
        /// The number of voters after each change of them.
        private(set) var sizes: [Int] = []

        init(voters: ClosedRange<UInt64>, expectedCount: Int = 3) {
            plan = VoterPlan(
                voters: voters.map(Self.node), learners: [:], coordinators: [:],
                expectedCount: expectedCount)
            for number in voters { add(number) }
        }

        static func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

        var voters: [UInt64] { plan.voters.map(\.low).sorted() }
        var hasQuorum: Bool {
            plan.voters.count { plan.coordinators[$0]?.health == .healthy } * 2 > plan.voters.count
        }

        mutating func start(_ numbers: UInt64..., zone: UInt64? = nil) {
            for number in numbers { add(number, zone: zone) }
            settle()
        }

        mutating func mark(_ health: VoterPlan.Health, _ numbers: UInt64...) {
            for number in numbers { plan.coordinators[Self.node(number)]?.health = health }
            settle()
        }

        private mutating func add(_ number: UInt64, zone: UInt64? = nil) {
            plan.coordinators[Self.node(number)] = .init(
                .healthy, zone: "zone-\((zone ?? number) % 3)", joinedMilliseconds: Int64(number))
        }

        private mutating func settle() {
            for _ in 0..<100 {
                #expect(hasQuorum, "\(voters)")
                let before = plan.voters.count
                switch plan.next {
                case .none: return
                case .promotePair: Issue.record("only the last voter gains two at once")
                case .addLearner(let node): plan.learners[node] = true
                case .promote(let node):
                    plan.learners[node] = nil
                    plan.voters.append(node)
                case .remove(let node):
                    plan.learners[node] = nil
                    plan.voters.removeAll { $0 == node }
                }
                if plan.voters.count != before { sizes.append(plan.voters.count) }
            }
            Issue.record("the plan does not settle: \(sizes)")
        }
    }

    @Test(arguments: [[1, 2, 3], [3, 1, 2], [2, 3, 1]] as [[UInt64]])
    func `a surge of one keeps three voters, whichever old one stops`(order: [UInt64]) {
        var group = Group(voters: 1...3)
        for (new, old) in zip(UInt64(4)..., order) {
            group.start(new)
            #expect(group.voters.count == 3)
            group.mark(.down, old)
            #expect(group.voters.count == 3 && !group.voters.contains(old))
        }
        #expect(group.voters == [4, 5, 6])
    }

    @Test func `a coordinator that has only just stopped does not count towards five`() {
        var group = Group(voters: 1...3)
        group.start(4)
        group.mark(.suspect, 1)
        group.start(5)
        #expect(group.sizes.isEmpty)
    }

    @Test func `after a surge of three all old coordinators may stop at once`() {
        var group = Group(voters: 1...3)
        group.start(4, 5, 6)
        #expect(group.voters == [2, 3, 4, 5, 6])
        #expect(group.sizes.max() == 5)
        group.mark(.down, 1, 2, 3)
        #expect(group.voters == [4, 5, 6])
    }

    @Test func `five voters of which two are down become three, and five again`() {
        var group = Group(voters: 1...5)
        group.mark(.down, 1, 2)
        #expect(group.voters == [3, 4, 5])
        group.mark(.healthy, 1, 2)
        #expect(group.voters == [1, 2, 3, 4, 5])
    }

    @Test func `one of five that is down keeps its vote until it is lost`() {
        var group = Group(voters: 1...3)
        group.start(4, 5)
        group.mark(.down, 2)
        #expect(group.voters == [1, 2, 3, 4, 5])
        group.mark(.lost, 2)
        #expect(group.voters.count == 3 && !group.voters.contains(2))
        #expect(group.plan.learners.count == 1)
    }

    @Test(arguments: [3, 5, 7] as [UInt64])
    func `the expected number of voters is kept`(count: UInt64) {
        var group = Group(voters: 1...count, expectedCount: Int(count))
        group.mark(.lost, 1)
        if count > 3 { group.mark(.down, 2) }
        #expect(group.sizes.isEmpty)
        group.start(count + 1)
        #expect(group.voters == Array(2...count + 1))
    }

    @Test func `a restart does not leave two voters in one zone`() {
        var group = Group(voters: 1...3)
        group.start(4, zone: 1)
        group.mark(.down, 2)
        #expect(group.voters == [1, 3, 4])
        group.mark(.healthy, 2)
        #expect(group.voters == [2, 3, 4])
        #expect(group.sizes == [2, 3, 4, 3])
    }

    @Test func `a coordinator is down after consecutive missed probes, or a shutdown notice`() {
        let node = Group.node(1)
        var state = ClusterState()
        let isApplied = state.apply(
            ProtoChanges.with {
                $0.revision = 1
                $0.nodes = [
                    .with { ($0.id, $0.role, $0.membership) = (node.data, .coordinator, .member) }
                ]
            })
        #expect(isApplied)
        var history = ProbeHistory()
        func health(stopped: Set<NodeID> = []) -> VoterPlan.Health? {
            history.coordinators(of: state, stopped: stopped)[node]?.health
        }
        #expect(health() == .suspect)
        for _ in 0..<2 {
            history.record([node: true])
            #expect(health() == .healthy)
            #expect(health(stopped: [node]) == .down)
            for _ in 1..<ProbeHistory.missesUntilDown { history.record([node: false]) }
            #expect(health() == .suspect)
        }
        for _ in 0..<2 {
            history.record([node: false])
            #expect(health() == .down)
        }
        // A round that a Raft reply stood in for counts as a miss if that was the last reply.
        let replies = [node: MonotonicTime(milliseconds: 1)]
        for last in [replies, [node: MonotonicTime(milliseconds: 2)]] {
            history.record([node: true], replies, skipped: replies)
            for _ in 1..<ProbeHistory.missesUntilDown { history.record([node: false], last) }
            #expect(health() == (last == replies ? .down : .suspect))
        }
    }
}
