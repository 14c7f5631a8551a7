import Core
import Testing

@testable import NodeAssembly

struct ReplicaPlanTests {
    private func node(_ number: Int) -> NodeID { NodeID(high: 0, low: UInt64(number)) }

    private func plan(
        _ states: [ReplicaPlan.Replica.State], voters: [Int], machines: Int = 1, places: Int = 5
    ) -> ReplicaPlan {
        let replicas = states.enumerated().map { ReplicaPlan.Replica(node: node($0), state: $1) }
        return ReplicaPlan(
            replicas: replicas, voters: [voters.map(node)],
            up: Set(replicas.filter { $0.state != .down }.map(\.node) + [node(8), node(9)]),
            machineCount: machines, placeCount: places, sparePlaces: ["a", "b", "c"])
    }

    @Test func `only a machine that the catalogue depends on adds replicas`() {
        #expect(plan([.current], voters: [0]).steps == [.create(place: "a"), .create(place: "b")])
        #expect(plan([.current], voters: [0]).lacksRedundancy)
        #expect(plan([.current], voters: [0], places: 2).steps == [])
        #expect(plan([.current], voters: [8], machines: 2).steps == [])
        #expect(plan([.current], voters: [0, 8, 9], machines: 3).steps == [])
    }

    @Test func `a failed replica is removed only when it has lost its vote`() {
        #expect(
            plan([.down, .current, .current], voters: [0, 1, 2]).steps == [.create(place: "a")])
        #expect(plan([.down, .current, .current, .current], voters: [0, 1, 2]).steps == [])
        #expect(
            plan([.down, .current, .current, .current], voters: [1, 2, 3]).steps == [
                .remove(node(0))
            ])
    }

    @Test func `a drained disk keeps its replica until the successor is up to date`() {
        var plan = plan([.current, .current, .current, .starting], voters: [0, 1, 2])
        plan.replicas[0].isLeaving = true
        #expect(plan.steps == [])
        plan.replicas[3].state = .current
        #expect(plan.steps == [.stop(node(0))])
    }

    @Test func `the younger of two replicas on one disk moves to another`() {
        var plan = plan([.current, .current, .current], voters: [0, 1, 2])
        for (index, disk) in ["x", "x", "y"].enumerated() { plan.replicas[index].disk = disk }
        #expect(plan.lacksRedundancy && plan.steps == [.create(place: "a")])
        plan.replicas.append(.init(node: node(3), state: .current, disk: "a"))
        plan.up.insert(node(3))
        #expect(plan.lacksRedundancy && plan.steps == [.stop(node(1))])
        plan.voters = [[1, 2, 3].map(node)]
        #expect(!plan.lacksRedundancy && plan.steps == [.stop(node(0))])
    }

    @Test func `a voter without a successor keeps running on a removed disk`() {
        var plan = plan([.current, .current, .current], voters: [0, 1, 2], places: 2)
        plan.replicas[0].isLeaving = true
        plan.up = Set(plan.replicas.map(\.node))
        #expect(plan.steps == [])
    }

    @Test func `the setting prevents growth, and abandons no voter`() {
        var (single, three) = (
            plan([.current], voters: [0]), plan([.down, .current, .current], voters: [0, 1, 2])
        )
        (single.mayGrow, three.mayGrow) = (false, false)
        #expect(single.steps == [] && !single.lacksRedundancy)
        #expect(three.steps == [.create(place: "a")])
    }

    @Test func `with three machines the replicas without a vote stop`() {
        #expect(plan([.current, .current, .current], voters: [0, 1, 2], machines: 3).steps == [])
        #expect(
            plan([.current, .current, .current], voters: [0, 8, 9], machines: 3).steps == [
                .stop(node(2))
            ])
    }
}
