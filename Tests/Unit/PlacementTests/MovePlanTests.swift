import Core
import Testing

@testable import Placement

/// Which moves ``MovePlan`` begins, defers and cancels.
struct MovePlanTests {
    private let a = LayoutFixture.id(1)
    private let b = LayoutFixture.id(2)
    private let c = LayoutFixture.id(3)
    private let d = LayoutFixture.id(4)
    private let e = LayoutFixture.id(5)

    private func plan(
        _ places: [PartitionPlace], _ target: [[NodeID]], lost: Set<NodeID> = [],
        removed: Set<NodeID> = [], full: Set<NodeID> = [], unresponsive: Set<NodeID> = [],
        failures: MoveFailures = MoveFailures(), movesMax: Int = 10, receivesMax: Int = 10
    ) -> MovePlan {
        MovePlan(
            places: places, target: target,
            live: Set([a, b, c, d, e]).subtracting(lost).subtracting(removed), lost: lost,
            full: full, unresponsive: unresponsive, failures: failures, replicas: 3,
            limits: MoveLimits(movesMax: movesMax, receivesPerNodeMax: receivesMax))
    }

    private func step(_ number: UInt16, _ nodes: [NodeID]) -> MovePlan.Step {
        MovePlan.Step(partition: PartitionID(rawValue: number)!, nodes: nodes)
    }

    @Test func `a new cluster is assigned at once`() {
        let plan = plan([PartitionPlace(nodes: [])], [[a, b, c]], movesMax: 0)
        #expect(plan.assign == [step(0, [a, b, c])])
    }

    @Test func `partitions with the fewest live copies move first`() {
        let places = [[a, b, c], [a, d, e], [b, d, e]].map { PartitionPlace(nodes: $0) }
        let target = [[a, b, e], [a, b, c], [b, a, c]]
        #expect(
            plan(places, target, lost: [d, e], movesMax: 2).begin == [
                step(1, [a, b, c]), step(2, [b, a, c]),
            ])
        #expect(plan(places, target, lost: [d, e], movesMax: 2).waitingCount == 1)
        #expect(plan(places, target, movesMax: 1).begin == [step(0, [a, b, e])])
    }

    @Test func `moves in progress count against the limits`() {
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

    @Test func `a move to a full node does not block a move that can proceed`() {
        let places = [
            PartitionPlace(nodes: [a, b], next: [a, b, d]), PartitionPlace(nodes: [a, b]),
        ]
        let plan = plan(places, [[a, b, e], [a, b, e]], full: [d], movesMax: 1)
        #expect(plan.cancel == [PartitionID(rawValue: 0)!])
        #expect(plan.begin == [step(1, [a, b, e])])
    }

    @Test func `a last copy gets a second even if there is no space for a third`() {
        let (places, target) = ([PartitionPlace(nodes: [b, a, c])], [[a, d, e]])
        #expect(plan(places, target, lost: [b, c], full: [d]).begin == [step(0, [a, e, b])])
        #expect(plan(places, target, removed: [b, c], full: [d]).begin == [step(0, [a, e])])
        // A draining node stays until there is space for its copy as well.
        #expect(plan(places, target, lost: [c], full: [d]).begin == [step(0, [b, a, e])])
        #expect(plan(places, target, full: [d]).isEmpty)

        let then = [PartitionPlace(nodes: [a, e, b])]
        #expect(plan(then, target, lost: [b, c], full: [d]).isEmpty)
        #expect(plan(then, target, lost: [b, c]).begin == [step(0, [a, d, e])])
    }

    @Test func `a full node keeps its partitions and gets no new ones`() {
        let places = [
            PartitionPlace(nodes: [a, b, d], next: [a, d, e]), PartitionPlace(nodes: [a, b, c]),
        ]
        let plan = plan(places, [[a, d, e], [a, b, d]], full: [d])
        #expect(plan.isEmpty)
        #expect(plan.waitingCount == 1)
    }

    @Test func `a failing move is deferred only to let a waiting move begin`() {
        let (first, second) = (PartitionID(rawValue: 0)!, PartitionID(rawValue: 1)!)
        let places = [
            PartitionPlace(nodes: [a, b, c], next: [a, b, d]),
            PartitionPlace(nodes: [a, b, c], next: [a, b, e]), PartitionPlace(nodes: [a, b, c]),
        ]
        let target = [[a, b, d], [a, b, e], [a, b, e]]
        let failing = MoveFailures(failing: [first, second])
        // The limits allow all three moves.
        #expect(plan(places, target, failures: failing).deferred.isEmpty)
        let crowded = plan(places, target, failures: failing, movesMax: 2)
        #expect(crowded.deferred == [first] && crowded.cancel.isEmpty)
        #expect(crowded.begin == [step(2, [a, b, e])])
        // The limit that is reached is that of destination e.
        let receiving = plan(places, target, failures: failing, receivesMax: 1)
        #expect(receiving.deferred == [second])
        #expect(receiving.begin == [step(2, [a, b, e])])
        // A deferred partition does not displace another move.
        let again = MoveFailures(failing: [first, second], deferred: [PartitionID(rawValue: 2)!])
        #expect(plan(places, target, failures: again, movesMax: 2).isEmpty)
    }

    @Test func `a deferred partition moves after all others`() {
        let places = [[a, d], [a, b, c]].map { PartitionPlace(nodes: $0) }
        let target = [[a, b], [a, b, e]]
        let failures = MoveFailures(deferred: [PartitionID(rawValue: 0)!])
        #expect(plan(places, target, lost: [d], movesMax: 1).begin == [step(0, [a, b])])
        let later = plan(places, target, lost: [d], failures: failures, movesMax: 1)
        #expect(later.begin == [step(1, [a, b, e])])
        #expect(plan(places, target, lost: [d], failures: failures).begin.count == 2)
    }

    @Test func `moves to unresponsive nodes do not count against the limits`() {
        let places = [[a, b, c], [a, b, c]].map { PartitionPlace(nodes: $0) }
        let plan = plan(places, [[a, b, d], [a, b, e]], unresponsive: [d], movesMax: 1)
        #expect(plan.begin == [step(1, [a, b, e])])
        #expect(plan.waitingCount == 1)
    }

    /// Otherwise an empty copy would be committed, and the map would forget the lost nodes, which
    /// may return with the only copies.
    @Test func `a move whose sources are all lost is cancelled`() {
        let places = [PartitionPlace(nodes: [a, b], next: [b, d])]
        let plan = plan(places, [[d, e]], lost: [a, b])
        #expect(plan.cancel == [PartitionID(rawValue: 0)!])
        #expect(plan.begin.isEmpty)
    }

    @Test func `a partition without a live copy stays as it is`() {
        let plan = plan([PartitionPlace(nodes: [c, d, e])], [[a, b]], lost: [c, d, e])
        #expect(plan.stranded == [PartitionID(rawValue: 0)!])
        #expect(plan.isEmpty)
    }

    @Test func `a partition whose replica nodes were all removed is reassigned empty`() {
        let places = [PartitionPlace(nodes: [c, d]), PartitionPlace(nodes: [c, e])]
        let plan = plan(places, [[a, b], [a, b]], lost: [e], removed: [c, d])
        #expect(plan.recreate == [step(0, [a, b])])
        // The other partition's last replica node may come back.
        #expect(plan.stranded == [PartitionID(rawValue: 1)!])
        #expect(plan.begin.isEmpty && plan.reorder.isEmpty)
    }

    @Test func `a live copy is not dropped when there are too few nodes`() {
        // c is draining, and no node can take its copy.
        let draining = plan([PartitionPlace(nodes: [a, b, c])], [[a, b]])
        #expect(draining.begin.isEmpty)
        #expect(draining.waitingCount == 1)
        // A lost replica node stays in the list, but does not count as a replacement for a's copy.
        let last = plan([PartitionPlace(nodes: [a, b, d])], [[b]], lost: [c, d])
        #expect(last.isEmpty)
        #expect(last.waitingCount == 1)
    }

    /// Found by `dstsim cluster --scenario lost-disk --seed 1`: the map shrank to one replica
    /// node while the others were isolated, and forgot them. When that node's disk was lost, their
    /// intact copies could no longer be found.
    @Test func `a lost replica node stays in the map when there are too few nodes`() {
        #expect(plan([PartitionPlace(nodes: [a, b, c])], [[a, b]], lost: [c]).isEmpty)
        #expect(plan([PartitionPlace(nodes: [a, b, c])], [[a]], lost: [b, c]).isEmpty)
        // The nodes that are available still get a copy.
        let one = plan([PartitionPlace(nodes: [a, b, c])], [[a, d]], lost: [b, c])
        #expect(one.begin == [step(0, [a, d, b])])
        let all = plan([PartitionPlace(nodes: [a, b, c])], [[a, d, e]], lost: [b, c])
        #expect(all.begin == [step(0, [a, d, e])])
    }

    @Test func `a move continues if a replica node is lost meanwhile`() {
        let places = [PartitionPlace(nodes: [a, b, c], next: [a, b, d])]
        #expect(plan(places, [[b, d]], lost: [a]).isEmpty)
    }

    @Test func `a changed order needs no copying`() {
        let plan = plan([PartitionPlace(nodes: [a, b, c])], [[b, a, c]], movesMax: 0)
        #expect(plan.reorder == [step(0, [b, a, c])])
        #expect(plan.begin.isEmpty)
    }

    @Test func `a changed order waits for the moves that copy`() {
        let settled = PartitionPlace(nodes: [a, b, c])
        let target = [[b, a, c], [a, b, d]]
        let beginning = plan([settled, settled], target)
        #expect(beginning.begin == [step(1, [a, b, d])] && beginning.reorder.isEmpty)
        #expect(
            plan([settled, PartitionPlace(nodes: [a, b, c], next: [a, b, d])], target).isEmpty)
        let afterwards = plan([settled, PartitionPlace(nodes: [a, b, d])], target)
        #expect(afterwards.reorder == [step(0, [b, a, c])])
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `repeated plans bring the map to the target layout`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var nodes = LayoutFixture.nodes(0..<8, zoneCount: 3)
        var places = [PartitionPlace](repeating: PartitionPlace(nodes: []), count: 256)
        let limits = MoveLimits(movesMax: 16, receivesPerNodeMax: 4)
        for round in 0..<3 {
            if round > 0 { nodes.removeFirst() }
            nodes += LayoutFixture.nodes([100 * Int(seed) + 50 + round], zoneCount: 3)
            let live = Set(nodes.map(\.id))
            var steps = 0
            while true {
                let target = Layout.target(
                    current: MovePlan.base(of: places), nodes: nodes, replicas: 3)
                let plan = MovePlan(
                    places: places, target: target, live: live, replicas: 3, limits: limits)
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
            #expect(places.allSatisfy { $0.nodes.allSatisfy { live.contains($0) } })
            #expect(places.allSatisfy { Set($0.nodes).count == 3 })
        }
    }
}
