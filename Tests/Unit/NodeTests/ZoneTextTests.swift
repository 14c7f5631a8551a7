import AdminAPI
import Testing

@testable import CLI

struct ZoneTextTests {
    /// One letter for the zone of each voter, and of each storage node.
    @Test(
        arguments: [
            ("abc", "abc", nil), ("aab", "abc", "2 of the 3 voters are in zone a"),
            ("aab", "ab", nil), ("aabbc", "", nil),
            ("abbbc", "", "3 of the 5 voters are in zone b"),
            ("aabc", "", nil), ("a", "abc", nil),
        ] as [(String, String, String?)])
    func `a zone that holds the quorum is reported`(
        voters: String, storage: String, expected: String?
    ) {
        let nodes = (voters + storage).enumerated().map { index, zone in
            ClusterReport.Node(
                id: "\(index)", label: "n\(index)",
                role: index < voters.count ? "coordinator" : "storage", address: "a:1",
                zone: "\(zone)", state: "up", membership: "member")
        }
        let range = ClusterReport.Range(
            name: "system", leader: "0", term: 1, commitIndex: 1,
            voters: nodes.prefix(voters.count).map(\.id), learners: [])
        let report = ClusterReport(
            cluster: "00ff", name: "c", epoch: 1, replicationFactor: 3, nodes: nodes,
            ranges: [range], partitions: .init(total: 1, moving: 0, underReplicated: 0),
            problems: [])
        let text = StatusText.text(of: report.diagnosed)
        #expect(text.contains(expected ?? "voters are in zone") == (expected != nil))
        #expect(text.hasSuffix("all is well"))
    }
}
