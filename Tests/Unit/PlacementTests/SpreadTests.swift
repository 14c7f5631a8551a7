import Core
import Testing

@testable import Placement

/// Copies and fragments over zones, machines and disks.
struct SpreadTests {
    private let empty = [[NodeID]](repeating: [], count: 128)

    /// - Parameter zones: The machines of each zone, as the sizes of their disks in GiB.
    private func nodes(_ zones: [[[UInt64]]]) -> [LayoutNode] {
        var nodes: [LayoutNode] = []
        for (zone, machines) in zones.enumerated() {
            for (machine, disks) in machines.enumerated() {
                for (disk, size) in disks.enumerated() {
                    nodes.append(
                        LayoutNode(
                            id: LayoutFixture.id(zone * 10_000 + machine * 100 + disk),
                            zone: "z\(zone)", machine: "m\(zone).\(machine)",
                            capacityBytes: size << 30))
                }
            }
        }
        return nodes
    }

    private func equalDisks(_ zones: [[Int]]) -> [LayoutNode] {
        nodes(zones.map { $0.map { Array(repeating: 100, count: $0) } })
    }

    private func most(_ lists: [[NodeID]], _ nodes: [LayoutNode], in domain: (LayoutNode) -> String)
        -> Int
    {
        let names = Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, domain($0)) })
        return lists.flatMap { Dictionary(grouping: $0) { names[$0] }.values.map(\.count) }.max()
            ?? 0
    }

    @Test func `auto takes the widest profile that survives a zone and a machine`() {
        let cases: [([[Int]], String?)] = [
            ([[3]], nil), ([[4]], "2+2"), ([[1, 1], [1, 1], [1]], "3+2"), ([[8]], "4+2"),
            ([[3, 3, 3]], "6+3"), ([[12], [12], [12]], "8+4"), ([[12, 12]], "2+2"),
            ([[10, 2, 1]], "3+2"), ([[1, 1, 1, 1], [1]], nil), ([], nil),
        ]
        for (zones, expected) in cases {
            let topology = Topology(nodes: equalDisks(zones), replicationFactor: 3)
            #expect(topology.resolve(.auto)?.description == expected, "\(zones)")
            #expect((topology.autoRefusal == nil) == (expected != nil))
        }
    }

    @Test func `refusals include the counts, and only crowding can be overridden`() throws {
        let profile = try #require(ErasureProfile("3+2"))
        func refusal(_ zones: [[Int]], copies: Int = 3) -> Topology.Refusal? {
            Topology(nodes: equalDisks(zones), replicationFactor: copies).refusal(of: profile)
        }
        #expect(refusal([[2, 2]]) == .tooFewDisks(profile, disks: 4))
        #expect(refusal([[4, 1]], copies: 2) == .tooFewCopies(profile, copies: 2))
        #expect(refusal([[4, 1]]) == .crowded(profile, .machine, count: 2, fragments: 4))
        #expect(refusal([[2, 2], [2, 2]]) == .crowded(profile, .zone, count: 2, fragments: 3))
        #expect(refusal([[4, 1]])?.isOverridable == true && refusal([[4]])?.isOverridable == false)
    }

    @Test func `a large machine gets one copy, shared among its disks by size`() {
        let nodes = nodes([[[3_000, 1_000], [10], [10]]])
        let loads = LayoutFixture.loads(Layout.target(current: empty, nodes: nodes, replicas: 3))
        for (node, expected) in zip(nodes, [96, 32, 128, 128]) {
            #expect(abs(loads[node.id, default: 0] - expected) <= 1)
        }
    }

    @Test func `a nearly full zone keeps its fragments, and a full one does not stop repair`()
        throws
    {
        let profile = try #require(ErasureProfile("4+2"))
        let nodes = nodes([[[100], [100], [100]], [[900], [900], [900]], [[900], [900], [900]]])
        func filled(isFull: Bool) -> [LayoutNode] {
            nodes.map {
                LayoutNode(
                    id: $0.id, zone: $0.zone, capacityBytes: $0.capacityBytes, usedBytes: 95 << 30,
                    isFull: isFull && $0.zone == "z0")
            }
        }
        let first = Layout.target(current: empty, nodes: nodes, profile: profile)
        #expect(most(first, nodes, in: \.zone) == 2)
        let later = Layout.target(
            current: first, nodes: filled(isFull: false), profile: profile,
            partitionBytes: 1_140 << 20)
        #expect(later == first)
        let repaired = Layout.target(
            current: first, nodes: Array(filled(isFull: true).dropFirst()), profile: profile)
        let (before, after) = (LayoutFixture.loads(first), LayoutFixture.loads(repaired))
        #expect(repaired.allSatisfy { $0.count == 6 })
        #expect(nodes[1...2].allSatisfy { after[$0.id] == before[$0.id] })
    }

    @Test(arguments: [
        [[1, 1, 1, 1, 1]], [[1, 1], [1, 1], [1]], [[4, 4, 4]], [[2, 2], [2, 2], [2]],
    ])
    func `an added or replaced disk moves little beyond its share`(zones: [[Int]]) throws {
        let profile = try #require(ErasureProfile("3+2"))
        let old = equalDisks(zones)
        let last = try #require(old.last)
        let new = LayoutNode(
            id: LayoutFixture.id(99), zone: last.zone, machine: last.machine,
            capacityBytes: 100 << 30)
        let first = Layout.target(current: empty, nodes: old, profile: profile)
        #expect((0..<5).allSatisfy { slot in Set(first.map { $0[slot] }).count == old.count })
        for nodes in [old + [new], old.dropLast() + [new]] {
            let next = Layout.target(current: first, nodes: nodes, profile: profile)
            let share = LayoutFixture.loads(next)[new.id, default: 0]
            #expect(share > 0 && LayoutFixture.moved(from: first, to: next) <= share * 11 / 10)
        }
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `spread limits hold and layouts settle on any topology`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func some<Value>(_ count: Int, _ make: @escaping () -> Value) -> [Value] {
            (0..<Int.random(in: 1...count, using: &random)).map { _ in make() }
        }
        let all = nodes(some(4) { some(3) { some(4) { UInt64(1) << (random.next() % 8) } } })
        let profile = seed % 3 == 0 ? nil : ErasureProfile.all.randomElement(using: &random)
        var lists = Array(empty.prefix(32))
        for _ in 0..<3 {
            let nodes = all.filter { $0 == all[0] || random.next() % 5 > 0 }
            let bytes = (random.next() % 3) << 28
            func target() -> [[NodeID]] {
                profile.map {
                    Layout.target(current: lists, nodes: nodes, profile: $0, partitionBytes: bytes)
                }
                    ?? Layout.target(
                        current: lists, nodes: nodes, replicas: 3, partitionBytes: bytes)
            }
            lists = target()
            let (width, limit) = (min(profile?.width ?? 3, nodes.count), profile?.parityCount ?? 1)
            let domains = FailureDomains(nodes)
            #expect(lists.allSatisfy { $0.count == width && Set($0).count == width })
            if Quota.minimumLimit(of: width, caps: domains.machineSizes) <= limit {
                #expect(most(lists, nodes, in: \.machine) <= limit)
            }
            if profile != nil, Quota.minimumLimit(of: width, caps: domains.zoneSizes) <= limit {
                #expect(most(lists, nodes, in: \.zone) <= limit)
            }
            lists = target()
            #expect(LayoutFixture.moved(from: lists, to: target()) == 0)
        }
    }
}
