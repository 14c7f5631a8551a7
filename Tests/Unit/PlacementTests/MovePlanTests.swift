import Core
import Testing

@testable import Placement

/// ``MovePlan``: what begins now, and what must not.
struct MovePlanTests {
    private let a = LayoutFixture.id(1)
    private let b = LayoutFixture.id(2)
    private let c = LayoutFixture.id(3)
    private let d = LayoutFixture.id(4)
    private let e = LayoutFixture.id(5)

    private func plan(
        _ places: [PartitionPlace], _ target: [[NodeID]], lost: Set<NodeID> = [],
        removed: Set<NodeID> = [], full: Set<NodeID> = [], silent: Set<NodeID> = [],
        trials: MoveTrials = MoveTrials(), movesMax: Int = 10, receivesMax: Int = 10
    ) -> MovePlan {
        MovePlan(
            places: places, target: target,
            living: Set([a, b, c, d, e]).subtracting(lost).subtracting(removed), lost: lost,
            full: full, silent: silent, trials: trials, replicas: 3,
            limits: MoveLimits(movesMax: movesMax, receivesPerNodeMax: receivesMax))
    }

    private func step(_ number: UInt16, _ nodes: [NodeID]) -> MovePlan.Step {
        MovePlan.Step(partition: PartitionID(rawValue: number)!, nodes: nodes)
    }

    @Test func `a new cluster is assigned at once`() {
        let plan = plan([PartitionPlace(nodes: [])], [[a, b, c]], movesMax: 0)
        #expect(plan.assign == [step(0, [a, b, c])])
    }

    @Test func `the fewest living copies go first`() {
        let places = [[a, b, c], [a, d, e], [b, d, e]].map { PartitionPlace(nodes: $0) }
        let target = [[a, b, e], [a, b, c], [b, a, c]]
        #expect(
            plan(places, target, lost: [d, e], movesMax: 2).begin == [
                step(1, [a, b, c]), step(2, [b, a, c]),
            ])
        #expect(plan(places, target, lost: [d, e], movesMax: 2).waitingCount == 1)
        #expect(plan(places, target, movesMax: 1).begin == [step(0, [a, b, e])])
    }

    @Test func `moves under way count against the limits`() {
        let places = [
            PartitionPlace(nodes: [a, b, c], next: [a, b, d]), PartitionPlace(nodes: [a, b, c]),
            PartitionPlace(nodes: [a, b, c]),
        ]
        let target = [[a, b, d], [a, b, d], [a, b, e]]
        #expect(plan(places, target, receivesMax: 1).begin == [step(2, [a, b, e])])
        #expect(plan(places, target, movesMax: 1).begin.isEmpty)
        #expect(plan(places, target, movesMax: 1).waitingCount == 2)
    }

    @Test func `a move to a lost node is cancelled`() {
        let places = [PartitionPlace(nodes: [a, b, c], next: [a, b, d])]
        let plan = plan(places, [[a, b, e]], lost: [d])
        #expect(plan.cancel == [PartitionID(rawValue: 0)!])
        #expect(plan.begin.isEmpty)
    }

    @Test func `a move to a full node does not hold up one that has somewhere to go`() {
        let places = [
            PartitionPlace(nodes: [a, b], next: [a, b, d]), PartitionPlace(nodes: [a, b]),
        ]
        let plan = plan(places, [[a, b, e], [a, b, e]], full: [d], movesMax: 1)
        #expect(plan.cancel == [PartitionID(rawValue: 0)!])
        #expect(plan.begin == [step(1, [a, b, e])])
    }

    @Test func `the last copy gets a second though there is no room for a third`() {
        let (places, target) = ([PartitionPlace(nodes: [b, a, c])], [[a, d, e]])
        #expect(plan(places, target, lost: [b, c], full: [d]).begin == [step(0, [a, e, b])])
        #expect(plan(places, target, removed: [b, c], full: [d]).begin == [step(0, [a, e])])
        // Who drains stays until there is room for its copy as well.
        #expect(plan(places, target, lost: [c], full: [d]).begin == [step(0, [b, a, e])])
        #expect(plan(places, target, full: [d]).isEmpty)

        let then = [PartitionPlace(nodes: [a, e, b])]
        #expect(plan(then, target, lost: [b, c], full: [d]).isEmpty)
        #expect(plan(then, target, lost: [b, c]).begin == [step(0, [a, d, e])])
    }

    @Test func `a full node keeps what it has and gets nothing`() {
        let places = [
            PartitionPlace(nodes: [a, b, d], next: [a, d, e]), PartitionPlace(nodes: [a, b, c]),
        ]
        let plan = plan(places, [[a, d, e], [a, b, d]], full: [d])
        #expect(plan.isEmpty)
        #expect(plan.waitingCount == 1)
    }

    @Test func `a move that fails gives its place to one that waits, and to no other`() {
        let (first, second) = (PartitionID(rawValue: 0)!, PartitionID(rawValue: 1)!)
        let places = [
            PartitionPlace(nodes: [a, b, c], next: [a, b, d]),
            PartitionPlace(nodes: [a, b, c], next: [a, b, e]), PartitionPlace(nodes: [a, b, c]),
        ]
        let target = [[a, b, d], [a, b, e], [a, b, e]]
        let failing = MoveTrials(failing: [first, second])
        // There is room for all.
        #expect(plan(places, target, trials: failing).putOff.isEmpty)
        let crowded = plan(places, target, trials: failing, movesMax: 2)
        #expect(crowded.putOff == [first] && crowded.cancel.isEmpty)
        #expect(crowded.begin == [step(2, [a, b, e])])
        // The place that is missing is one at e.
        let receiving = plan(places, target, trials: failing, receivesMax: 1)
        #expect(receiving.putOff == [second])
        #expect(receiving.begin == [step(2, [a, b, e])])
        // Who gave way displaces nobody.
        let again = MoveTrials(failing: [first, second], putOff: [PartitionID(rawValue: 2)!])
        #expect(plan(places, target, trials: again, movesMax: 2).isEmpty)
    }

    @Test func `a partition that was put off comes after all others`() {
        let places = [[a, d], [a, b, c]].map { PartitionPlace(nodes: $0) }
        let target = [[a, b], [a, b, e]]
        let trials = MoveTrials(putOff: [PartitionID(rawValue: 0)!])
        #expect(plan(places, target, lost: [d], movesMax: 1).begin == [step(0, [a, b])])
        let later = plan(places, target, lost: [d], trials: trials, movesMax: 1)
        #expect(later.begin == [step(1, [a, b, e])])
        #expect(plan(places, target, lost: [d], trials: trials).begin.count == 2)
    }

    @Test func `moves to nodes that don't answer take no place`() {
        let places = [[a, b, c], [a, b, c]].map { PartitionPlace(nodes: $0) }
        let plan = plan(places, [[a, b, d], [a, b, e]], silent: [d], movesMax: 1)
        #expect(plan.begin == [step(1, [a, b, e])])
        #expect(plan.waitingCount == 1)
    }

    /// An empty copy would be committed, and the map forget who may come back with the only ones.
    @Test func `a move from holders that are all lost is cancelled`() {
        let places = [PartitionPlace(nodes: [a, b], next: [b, d])]
        let plan = plan(places, [[d, e]], lost: [a, b])
        #expect(plan.cancel == [PartitionID(rawValue: 0)!])
        #expect(plan.begin.isEmpty)
    }

    @Test func `a partition without a living copy stays as it is`() {
        let plan = plan([PartitionPlace(nodes: [c, d, e])], [[a, b]], lost: [c, d, e])
        #expect(plan.stranded == [PartitionID(rawValue: 0)!])
        #expect(plan.isEmpty)
    }

    @Test func `a partition whose holders were all removed begins anew`() {
        let places = [PartitionPlace(nodes: [c, d]), PartitionPlace(nodes: [c, e])]
        let plan = plan(places, [[a, b], [a, b]], lost: [e], removed: [c, d])
        #expect(plan.renew == [step(0, [a, b])])
        // The other one's last holder may come back.
        #expect(plan.stranded == [PartitionID(rawValue: 1)!])
        #expect(plan.begin.isEmpty && plan.reorder.isEmpty)
    }

    @Test func `a living copy is not given up for want of nodes`() {
        // c drains, and there is nobody to take its copy.
        let draining = plan([PartitionPlace(nodes: [a, b, c])], [[a, b]])
        #expect(draining.begin.isEmpty)
        #expect(draining.waitingCount == 1)
        // A lost holder, which stays in the list, is no copy in the place of a's.
        let last = plan([PartitionPlace(nodes: [a, b, d])], [[b]], lost: [c, d])
        #expect(last.isEmpty)
        #expect(last.waitingCount == 1)
    }

    /// Found by `simulate cluster --scenario lost-disk --seed 1`: the map shrank to one holder
    /// while others were cut off, and forgot them; that one's disk was lost, and with it the way to
    /// copies that were there all the time.
    @Test func `a lost holder is not forgotten for want of nodes`() {
        #expect(plan([PartitionPlace(nodes: [a, b, c])], [[a, b]], lost: [c]).isEmpty)
        #expect(plan([PartitionPlace(nodes: [a, b, c])], [[a]], lost: [b, c]).isEmpty)
        // Whoever is there takes a copy all the same.
        let one = plan([PartitionPlace(nodes: [a, b, c])], [[a, d]], lost: [b, c])
        #expect(one.begin == [step(0, [a, d, b])])
        let all = plan([PartitionPlace(nodes: [a, b, c])], [[a, d, e]], lost: [b, c])
        #expect(all.begin == [step(0, [a, d, e])])
    }

    @Test func `a holder that is lost while the partition moves does not stop the move`() {
        let places = [PartitionPlace(nodes: [a, b, c], next: [a, b, d])]
        #expect(plan(places, [[b, d]], lost: [a]).isEmpty)
    }

    @Test func `a changed order needs no copying`() {
        let plan = plan([PartitionPlace(nodes: [a, b, c])], [[b, a, c]], movesMax: 0)
        #expect(plan.reorder == [step(0, [b, a, c])])
        #expect(plan.begin.isEmpty)
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `step by step the map arrives at the target`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var nodes = LayoutFixture.nodes(0..<8, zoneCount: 3)
        var places = [PartitionPlace](repeating: PartitionPlace(nodes: []), count: 256)
        let limits = MoveLimits(movesMax: 16, receivesPerNodeMax: 4)
        for round in 0..<3 {
            if round > 0 { nodes.removeFirst() }
            nodes += LayoutFixture.nodes([100 * Int(seed) + 50 + round], zoneCount: 3)
            let living = Set(nodes.map(\.id))
            var steps = 0
            while true {
                let target = Layout.target(
                    current: MovePlan.base(of: places), nodes: nodes, replicas: 3)
                let plan = MovePlan(
                    places: places, target: target, living: living, replicas: 3, limits: limits)
                for step in plan.assign { places[Int(step.partition.rawValue)].nodes = step.nodes }
                for step in plan.reorder { places[Int(step.partition.rawValue)].nodes = step.nodes }
                for step in plan.begin { places[Int(step.partition.rawValue)].next = step.nodes }
                let moving = places.indices.filter { !places[$0].next.isEmpty }
                #expect(moving.count <= limits.movesMax)
                if plan.isEmpty, moving.isEmpty { break }
                for index in moving where Bool.random(using: &random) {
                    places[index] = PartitionPlace(nodes: places[index].next)
                }
                steps += 1
                #expect(steps < 2000, "the plan does not come to an end")
                if steps >= 2000 { return }
            }
            #expect(places.allSatisfy { $0.nodes.allSatisfy { living.contains($0) } })
            #expect(places.allSatisfy { Set($0.nodes).count == 3 })
        }
    }
}
