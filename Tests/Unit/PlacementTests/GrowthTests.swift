import Core
import Testing

@testable import Placement

/// One node grows to three, and the replication factor is raised while partitions still move.
struct GrowthTests {
    /// With these seeds, dozens of successive layouts each want one more list reordered.
    @Test(arguments: [20, 22] as [UInt64])
    func `few map changes only reorder`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let numbers = (0..<3).map { Int(seed) * 10 + $0 }.shuffled(using: &random)
        let nodes = LayoutFixture.nodes(numbers, zoneCount: 1)
        let first = nodes[Int(seed / 2 % 3)].id
        var places = [PartitionPlace](repeating: PartitionPlace(nodes: [first]), count: 512)
        let raisedInRound = Int.random(in: 1..<12, using: &random)
        var reorders = 0
        for round in 0..<60 {
            let replicas = round < raisedInRound ? 1 : 2
            let plan = MovePlan(
                places: places,
                target: Layout.target(
                    current: MovePlan.base(of: places), nodes: nodes, replicas: replicas),
                live: Set(nodes.map(\.id)), replicas: replicas,
                limits: MoveLimits(movesMax: 32, receivesPerNodeMax: 16))
            for step in plan.reorder { places[Int(step.partition.rawValue)].nodes = step.nodes }
            for step in plan.begin { places[Int(step.partition.rawValue)].next = step.nodes }
            // The mover starts no pulls until the map stops changing.
            guard plan.reorder.isEmpty else {
                reorders += 1
                continue
            }
            for index in places.indices
            where !places[index].next.isEmpty && Int.random(in: 0..<10, using: &random) < 7 {
                places[index] = PartitionPlace(nodes: places[index].next)
            }
        }
        #expect(reorders <= 2)
        #expect(places.allSatisfy { $0.nodes.count == 2 && $0.next.isEmpty })
    }
}
