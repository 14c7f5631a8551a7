import AdminAPI
import ClusterView
import Core
import Messages
import Placement
import Testing

@testable import AdminServer

/// `dstnode status` with fragments, and with machines that have several disks.
@Suite struct ErasureStatusTests {
    private typealias Domains = ClusterReport.FailureDomains

    private func id(_ number: Int) -> NodeID { NodeID(high: 0, low: UInt64(number) + 1) }

    /// A 3+2 partition on the first five disks, a replicated one on every second of them, and one
    /// coordinator beside the first.
    ///
    /// - Parameters:
    ///   - machines: A letter for each disk, like `zones`.
    ///   - lacking: The disks with a queued repair of one coded chunk.
    ///   - free: On each disk. By default 3 GiB above the reserve.
    private func report(
        machines: String = "abcde", zones: String = "xxyyz", down: Set<Int> = [],
        lacking: [Int] = [], free: UInt64 = (3 << 30) + (64 << 20)
    ) -> ClusterReport {
        var changes = ProtoChanges()
        (changes.settings.replicationFactor, changes.settings.erasureProfile) = (3, 2)
        changes.nodes = zip(machines, zones).enumerated().map { number, place in
            .with {
                ($0.id, $0.role, $0.membership) = (id(number).data, .storage, .member)
                ($0.machine, $0.zone, $0.disk) = ("\(place.0)", "\(place.1)", "/d\(number)")
            }
        }
        var coordinator = changes.nodes[0]
        (coordinator.id, coordinator.role) = (id(99).data, .coordinator)
        changes.nodes.append(coordinator)
        changes.partitions = [
            .with { $0.nodes = [0, 2, 4].map { id($0).data } },
            .with { ($0.partition, $0.nodes) = (2 << 12, (0..<5).map { id($0).data }) },
        ]
        changes.buckets = [.with { ($0.id, $0.name, $0.erasureProfile) = (1, "copies", 0) }]
        var state = ClusterState()
        let isApplied = state.apply(changes)
        #expect(isApplied)
        state.apply(
            (0..<machines.count).map { number in
                ProtoNodeLiveness.with {
                    ($0.node, $0.isReported, $0.freeBytes) = (id(number).data, true, free)
                    $0.state = down.contains(number) ? .down : .up
                }
            })
        var group = ProtoGroupStatus.with { $0.voters = [coordinator.id] }
        group.shortfalls = [
            .with { ($0.partition, $0.nodes) = (2 << 12, lacking.map { id($0).data }) }
        ]
        let reply = ProtoStatusReply.with { ($0.node, $0.groups) = (coordinator.id, [group]) }
        return StatusReport.make([reply], state: state, isFresh: true)
    }

    @Test func `the domains with the most fragments fail first`() {
        func chunks(_ report: ClusterReport) -> [Int]? {
            report.mayFail.map { [$0.chunks.disks, $0.chunks.machines, $0.chunks.zones] }
        }
        #expect(chunks(report()) == [2, 2, 1])
        #expect(chunks(report(machines: "aabbc", zones: "xxyyy")) == [2, 1, 0])
        #expect(chunks(report(down: [1], lacking: [1])) == [1, 1, 0])
        #expect(chunks(report(down: [1], lacking: [3])) == [0, 0, 0])
        #expect(chunks(report(down: [0, 1, 3])) == [-1, -1, -1])
    }

    @Test func `one machine survives no disk, because of its catalogue`() {
        let report = report(machines: "aaaaa", zones: "xxxxx")
        #expect(report.mayFail?.chunks == Domains(disks: 2, machines: 0, zones: 0))
        #expect(report.mayFail?.overall == Domains(disks: 0, machines: 0, zones: 0))
        #expect(report.notes?.contains { $0.contains("catalogue is on disk /d0 of a") } == true)
    }

    @Test func `the estimate leaves out the space that disks refuse to fill`() {
        #expect(report(free: 63 << 20).space?.usableBytes == 0)
        #expect(report(free: 74 << 20).space?.usableBytes == 30 << 20)
        #expect(report(free: 74 << 20).space?.freeBytes == 370 << 20)
    }

    @Test func `the report has the profiles, a fallback to copies and a wider profile`() {
        let healthy = report()
        var expected = ClusterReport.Erasure(profile: "3+2")
        (expected.bucketOverrides, expected.pools) = (["off": 1], ["3+2"])
        #expect(healthy.erasure == expected)
        #expect(healthy.partitions.total == 5_120 && healthy.space?.usableBytes == 9 << 30)
        let degraded = report(down: [1])
        #expect(degraded.erasure?.fallbackProfiles == ["3+2"])
        #expect(degraded.space?.usableBytes == 4 << 30)
        #expect(degraded.notes?.contains { $0.hasPrefix("3+2 has no spare disk") } == true)
        let six = report(machines: "abcdef", zones: "xxyyzz", down: [1]).erasure
        #expect(six?.widerProfile == "4+2" && six?.fallbackProfiles == ["3+2"])
    }

    @Test func `small disks, machines and zones limit the usable space`() throws {
        func space(_ free: [UInt64], zones: String = "xxxxxx", machines: String = "abcdef")
            -> UsableSpace
        {
            UsableSpace(
                zip(free, zip(zones, machines)).enumerated().map { number, disk in
                    LayoutNode(
                        id: id(number), zone: "\(disk.1.0)", machine: "\(disk.1.1)",
                        capacityBytes: disk.0)
                })
        }
        let profile = try #require(ErasureProfile("3+2"))
        #expect(space([90, 90, 90, 90]).bytes(of: profile) == 0)
        #expect(space([90, 90, 90, 90, 10, 20]).bytes(of: profile) == 90)
        #expect(space([90, 90, 90, 90, 90, 10], zones: "xxxyyz").bytes(of: profile) == 30)
        #expect(space([90, 90, 90, 90, 10], machines: "aabbc").bytes(copies: 3) == 10)
        #expect(space([90, 90, 90, 90, 90], zones: "xxyyz").bytes(copies: 3) == 150)
        #expect(space([.max, .max, .max, .max, .max]).bytes(of: profile) > 1 << 52)
    }
}
