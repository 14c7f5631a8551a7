import AdminAPI
import ClusterView
import Core
import Messages
import Placement
import S3
import Testing

@testable import ClusterClient
@testable import AdminServer
@testable import Gateway

/// The pure parts of `dstnode status` and `dstnode settings`.
@Suite struct StatusMetricsTests {
    private struct Map: PartitionMap {
        let partitions: [PartitionPlace]
        let codedPartitions: [ErasureProfile: [PartitionPlace]] = [:]
    }

    private func ids(_ numbers: UInt64...) -> [NodeID] { numbers.map { NodeID(high: 0, low: $0) } }

    @Test func `the weakest range decides how many coordinators may fail`() {
        let five = ProtoGroupStatus.with { $0.voters = ids(1, 2, 3, 4, 5).map(\.data) }
        let four = ProtoGroupStatus.with { $0.voters = ids(1, 2, 3, 4).map(\.data) }
        func tolerated(_ groups: [ProtoGroupStatus], _ live: [NodeID]) -> Int? {
            FailureTolerance(of: groups, live: Set(live)).nodes
        }
        #expect(tolerated([five], ids(1, 2, 3, 4, 5)) == 2)
        #expect(tolerated([five, four], ids(1, 2, 3, 4, 5)) == 1)
        // A learner does not count.
        #expect(tolerated([five], ids(1, 2, 3, 6)) == 0)
        #expect(tolerated([five], ids(1)) == -1)
        #expect(tolerated([ProtoGroupStatus()], ids(1)) == nil)
    }

    @Test func `the weakest partition or chunk decides how many storage nodes may fail`() {
        let map = [
            PartitionPlace(nodes: ids(1, 2, 3), next: ids(1, 2, 5)),
            PartitionPlace(nodes: ids(2, 3, 4)),
        ]
        func tolerated(_ live: [NodeID], lacking: [NodeID]...) -> Int? {
            let shortfalls = lacking.map { nodes in
                ProtoPartitionNodes.with { $0.nodes = nodes.map(\.data) }
            }
            return FailureTolerance(
                of: Map(partitions: map), live: Set(live), shortfalls: shortfalls
            ).nodes
        }
        #expect(tolerated(ids(1, 2, 3, 4, 5)) == 2)
        #expect(tolerated(ids(2, 3, 5)) == 1)
        #expect(tolerated(ids(4, 5)) == -1)
        #expect(tolerated(ids(1, 2, 3, 4), lacking: ids(1), ids(2)) == 1)
        #expect(tolerated(ids(1, 2, 3, 4), lacking: ids(1, 2)) == 0)
        // A copy that is missing on a node that is down is one loss, not two.
        #expect(tolerated(ids(2, 3, 4), lacking: ids(1)) == 1)
        #expect(tolerated(ids(2, 3, 4), lacking: ids(2)) == 0)
        #expect(FailureTolerance(of: ClusterState(), live: []).nodes == nil)
    }

    @Test func `findings of the census lower the tolerance`() {
        var census = CensusReport()
        #expect(FailureTolerance.limit(by: census, copies: 3) == 2)
        census.missingCopies = 31
        #expect(FailureTolerance.limit(by: census, copies: 3) == 1)
        census.damagedObjects = 1
        #expect(FailureTolerance.limit(by: census, copies: 3) == 0)
        census.unreadableObjects = 1
        #expect(FailureTolerance.limit(by: census, copies: 3) == -1)
    }

    @Test func `usable space needs a different node for each copy`() {
        #expect(SpaceReport.usableBytes(free: [90, 90, 90, 90, 90], copies: 3) == 150)
        #expect(SpaceReport.usableBytes(free: [1_000, 10, 1_000], copies: 3) == 10)
        #expect(SpaceReport.usableBytes(free: [1_000, 10, 10, 20], copies: 3) == 20)
        #expect(SpaceReport.usableBytes(free: [1_000, 1_000], copies: 3) == 0)
    }

    @Test func `the node with the skewed clock is the one that is reported`() {
        let nodes = ids(1, 2, 3, 4)
        func problems(_ skews: Int64...) -> [NodeID: String] {
            ClockReport.problems(of: Dictionary(uniqueKeysWithValues: zip(nodes, skews)))
        }
        #expect(problems(0, 10_000, -10_000, 3).isEmpty)
        #expect(
            problems(0, -1, -120_002, 0)
                == [nodes[2]: "clock skew: its clock is 120 s behind the leader's; check NTP"])
        #expect(
            problems(0, -60_000, -60_001, -60_002) == [
                nodes[0]: "clock skew: its clock is 60 s ahead of those of most nodes; check NTP"
            ])
        #expect(Set(problems(0, .max, .min).keys) == [nodes[1], nodes[2]])
    }

    @Test func `the inline limit drops while a coordinator is low on space`() {
        let view = ClusterSnapshotSource(zone: "", inlineBytesMax: 1_000)
        let id = ids(1)[0].data
        var state = ClusterState()
        let isApplied = state.apply(
            ProtoChanges.with {
                $0.nodes = [.with { ($0.id, $0.role, $0.membership) = (id, .coordinator, .member) }]
            })
        #expect(isApplied)
        for isLow in [false, true, false] {
            state.apply([.with { ($0.node, $0.isReported, $0.isLowOnSpace) = (id, true, isLow) }])
            view.update(state)
            #expect(view.inlineBytesMax == (isLow ? 0 : 1_000))
        }
    }

    @Test func `a gateway's own problems count before its heartbeat arrives`() {
        let gateway = ClusterReport.Node(
            id: "g", label: "g1", role: "gateway", address: "", zone: "", state: "up",
            membership: "member")
        var report = ClusterReport(
            cluster: "", name: "", epoch: 1, replicationFactor: 1, nodes: [gateway], ranges: [],
            partitions: .init(total: 0, moving: 0, underReplicated: 0), problems: [])
        for _ in 0..<2 { StatusReport.add(["one replica"], of: "g", to: &report) }
        report.diagnose()
        #expect(report.health.problems.map(\.text) == ["g1: one replica"])
    }

    @Test func `a node's text is read only if it comes without a kind`() {
        func read(_ kind: ProtoNodeProblem.Kind, _ text: String) -> StatusProblem {
            StatusProblem(ProtoNodeProblem(kind, text, disk: "/typed"), machine: "m1")
        }
        let disk = "disk m1:/d 1 is out of service: it does not respond"
        let starting = "it is starting, and is still reading its disk"
        #expect(read(.unspecified, disk).subject == "m1:/d 1")
        #expect(read(.unspecified, starting).knownKind == .starting)
        #expect(read(.diskOutOfService, disk).subject == "m1:/typed")
        #expect(read(.starting, "any text").knownKind == .starting)
        for kind in [ProtoNodeProblem.Kind.other, .UNRECOGNIZED(99)] {
            #expect(read(kind, disk).knownKind == .nodeReport)
            #expect(read(kind, starting).knownKind == .nodeReport)
        }
    }

    @Test func `only cluster-wide settings can be set, each within its range`() throws {
        func change(_ name: String, _ value: String) throws -> AdminSettings.Change {
            try AdminSettings.change(
                in: Array(#"{"name":"\#(name)","value":"\#(value)"}"#.utf8))
        }
        #expect(try change("REPAIR_DELAY", "1h30m") == .repairDelay(milliseconds: 5_400_000))
        #expect(try change("repair-delay", "10s") == .repairDelay(milliseconds: 10_000))
        #expect(try change("BLOCK_PUBLIC_ACCESS", "True") == .blockPublicAccess(true))
        for value in ["9s", "8d", "0", "soon", "30", ""] {
            #expect(throws: S3Error.self) { try change("REPAIR_DELAY", value) }
            #expect(throws: S3Error.self) { try change("BLOCK_PUBLIC_ACCESS", value) }
        }
        #expect(throws: S3Error.self) { try change("GARBAGE_GRACE", "1h") }
        #expect(throws: S3Error.self) { try AdminSettings.change(in: []) }
    }

    @Test func `missing copies beyond the listed repairs count once for each node`() {
        var census = CensusReport()
        census.missingCopies = 5_000
        func limit(missing: [UInt64], listed: Int = 1_000) -> Int {
            var group = ProtoGroupStatus()
            (group.missingCopies, group.census.repairsLeft) = (5_000, 5_000)
            group.census.last.nodes = missing.map { count in .with { $0.missing = count } }
            group.shortfalls = Array(
                repeating: .with { $0.nodes = ids(1).map(\.data) }, count: listed)
            let unlisted = FailureTolerance.unlistedMissingCopies(in: [
                .with { $0.groups = [group] }
            ])
            return FailureTolerance.limit(by: census, copies: 5, missingPerChunk: unlisted)
        }
        #expect(limit(missing: [5_000, 0]) == 3)
        #expect(limit(missing: [4_998, 1, 1]) == 1)
        #expect(limit(missing: [10]) == 0)
        // The shortfalls are then exact.
        #expect(limit(missing: [4_998, 1, 1], listed: 5_000) == 3)
    }
}
