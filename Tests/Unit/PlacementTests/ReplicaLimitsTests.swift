import Core
import Testing

@testable import Placement

/// Disks that fill up: which nodes shed partitions, and that the layout settles.
struct ReplicaLimitsTests {
    private static let gigabyte: UInt64 = 1 << 30

    /// Two zones of two nodes and one of a single one, which gets a copy of everything.
    private let nodes = [1, 2, 3, 4, 5].map { number in
        LayoutNode(
            id: LayoutFixture.id(number), zone: ["a", "a", "b", "b", "c"][number - 1],
            capacityBytes: 100 * gigabyte)
    }
    private let single = LayoutFixture.id(5)

    /// How full the fullest node is, in percent.
    private func fullest(_ lists: [[NodeID]], partitionBytes: UInt64) -> Int {
        let most = LayoutFixture.loads(lists).values.max() ?? 0
        return Int(UInt64(most) * partitionBytes / Self.gigabyte)
    }

    @Test func `a cluster that fills and empties moves little, and no node fills up alone`() {
        var lists = Layout.target(current: LayoutFixture.unassigned, nodes: nodes, replicas: 3)
        #expect(LayoutFixture.loads(lists)[single] == LayoutFixture.count)
        var movedCount = 0
        // Gigabytes of one copy of everything. At 150 the five disks are 90 % full, and the single
        // one a little more, because a node near its fair share keeps its partitions.
        let levels = Array(stride(from: 50, through: 150, by: 5))
        for level in levels + levels.reversed() {
            let bytes = UInt64(level) * Self.gigabyte / UInt64(LayoutFixture.count)
            let next = Layout.target(
                current: lists, nodes: nodes, replicas: 3, partitionBytes: bytes)
            movedCount += LayoutFixture.moved(from: lists, to: next)
            lists = next
            #expect(lists.allSatisfy { Set($0).count == 3 })
            #expect(fullest(lists, partitionBytes: bytes) <= 95)
        }
        // Back at the start: each shed partition has moved away once, and back once.
        #expect(LayoutFixture.loads(lists)[single] == LayoutFixture.count)
        #expect(movedCount < LayoutFixture.count)
    }

    @Test func `a node that regains some free space does not take partitions back at once`() {
        let bytes = 100 * Self.gigabyte / UInt64(LayoutFixture.count)
        let even = Layout.target(current: LayoutFixture.unassigned, nodes: nodes, replicas: 3)
        let relieved = Layout.target(
            current: even, nodes: nodes, replicas: 3, partitionBytes: bytes)
        #expect(LayoutFixture.moved(from: even, to: relieved) > 0)
        let later = Layout.target(
            current: relieved, nodes: nodes, replicas: 3, partitionBytes: bytes / 100 * 85)
        #expect(LayoutFixture.moved(from: relieved, to: later) == 0)
    }

    /// After others have joined, most nodes have yet to drop what has moved there, and partitions
    /// look larger than they are.
    @Test func `a node with free space sheds nothing, whatever the estimated partition size`() {
        let seeming = 100 * Self.gigabyte / UInt64(LayoutFixture.count)
        let even = Layout.target(current: LayoutFixture.unassigned, nodes: nodes, replicas: 3)
        func moved(whereSingleHas gigabytes: UInt64) -> Int {
            let used = nodes.map {
                LayoutNode(
                    id: $0.id, zone: $0.zone, capacityBytes: $0.capacityBytes,
                    usedBytes: $0.id == single ? gigabytes * Self.gigabyte : 0)
            }
            let next = Layout.target(
                current: even, nodes: used, replicas: 3, partitionBytes: seeming)
            return LayoutFixture.moved(from: even, to: next)
        }
        #expect(moved(whereSingleHas: 60) == 0)
        #expect(moved(whereSingleHas: 95) > 0)
    }

    @Test func `nothing moves if all disks are full`() {
        let nodes = LayoutFixture.nodes(0..<6, zoneCount: 3)
        let lists = Layout.target(current: LayoutFixture.unassigned, nodes: nodes, replicas: 3)
        let bytes = UInt64(6 * 99) * Self.gigabyte / UInt64(3 * LayoutFixture.count)
        let full = Layout.target(current: lists, nodes: nodes, replicas: 3, partitionBytes: bytes)
        #expect(LayoutFixture.moved(from: lists, to: full) == 0)
    }

    @Test func `a disk smaller than its configured capacity counts by its usable size`() {
        let small = nodes.map {
            LayoutNode(
                id: $0.id, zone: "a", capacityBytes: $0.capacityBytes,
                usableBytes: $0.id == single ? 20 * Self.gigabyte : nil)
        }
        let lists = Layout.target(
            current: LayoutFixture.unassigned, nodes: small, replicas: 3,
            partitionBytes: 50 * Self.gigabyte / UInt64(LayoutFixture.count))
        let share = LayoutFixture.loads(lists)[single, default: 0]
        #expect(share > 0 && share * 50 <= LayoutFixture.count * 15)
    }

    @Test(arguments: 0..<30 as Range<UInt64>)
    func `with any disk sizes, all copies are placed and the layout settles`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let zoneCount = Int.random(in: 1...4, using: &random)
        let replicas = Int.random(in: 1...4, using: &random)
        var lists = [[NodeID]](repeating: [], count: 60)
        var nodes: [LayoutNode] = []
        for step in 0..<6 {
            for _ in 0..<Int.random(in: step == 0 ? 2...4 : 0...3, using: &random) {
                let capacity = UInt64.random(in: 50...200, using: &random) * Self.gigabyte
                let percent = UInt64.random(in: 0...200, using: &random)
                nodes.append(
                    LayoutNode(
                        id: .random(using: &random),
                        zone: "z\(Int.random(in: 0..<zoneCount, using: &random))",
                        capacityBytes: capacity,
                        usableBytes: percent < 100 ? capacity / 100 * percent : nil))
            }
            let copies = min(replicas, nodes.count)
            let totalBytes = nodes.reduce(0) { $0 + $1.usableBytes }
            let bytes =
                totalBytes / 100 * UInt64.random(in: 10...110, using: &random) / UInt64(60 * copies)
            // A chain of moves may leave a little for the next time, never for long.
            var moved = 1
            for _ in 0..<4 where moved > 0 {
                let next = Layout.target(
                    current: lists, nodes: nodes, replicas: replicas, partitionBytes: bytes)
                moved = LayoutFixture.moved(from: lists, to: next)
                lists = next
            }
            #expect(moved == 0, "seed \(seed) step \(step): not settled")
            #expect(lists.allSatisfy { Set($0).count == copies }, "seed \(seed) step \(step)")
        }
    }

    @Test func `the partition size is estimated from most nodes, not from an outlier`() {
        let ids = (1...4).map(LayoutFixture.id)
        let places = (0..<10).map { _ in PartitionPlace(nodes: Array(ids.prefix(3))) }
        func use(_ bytes: UInt64) -> DiskUse { DiskUse(usedBytes: bytes, freeBytes: 0) }
        // The third has yet to drop what has moved away; the fourth holds nothing by the map.
        let disks = [ids[0]: use(100), ids[1]: use(110), ids[2]: use(900), ids[3]: use(5)]
        #expect(DiskUse.partitionBytes(of: places, on: disks) == 11)
        #expect(DiskUse.partitionBytes(of: places, on: [:]) == 0)
    }
}
