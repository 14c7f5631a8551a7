import AdminAPI
import Testing

@testable import CLI

extension ClusterReport {
    /// As a gateway sends it.
    var diagnosed: ClusterReport {
        var report = self
        report.diagnose()
        return report
    }

    fileprivate var lines: [String] { diagnosed.health.problems.map(\.text) }
}

@Suite struct StatusTextTests {
    private var report: ClusterReport {
        ClusterReport(
            cluster: "00ff", name: "dstorage", epoch: 7, replicationFactor: 3,
            nodes: [
                .init(
                    id: "u1", label: "s1", role: "storage", address: "a:9000", zone: "z1",
                    state: "up", membership: "member", capacityBytes: 1 << 30, usedBytes: 1 << 20),
                .init(
                    id: "u2", label: "c1", role: "coordinator", address: "b:9000", zone: "z1",
                    state: "up", membership: "member"),
            ],
            ranges: [
                .init(
                    name: "system", leader: "u2", term: 2, commitIndex: 40, voters: ["u2"],
                    learners: [])
            ],
            partitions: .init(total: 4096, moving: 0, underReplicated: 0), problems: [])
    }

    @Test func `a healthy cluster is reported as healthy`() {
        let text = StatusText.text(of: report.diagnosed)
        #expect(text.hasPrefix("cluster dstorage 00ff, 3 copies, map 7\n"))
        #expect(text.hasSuffix("all is well"))
        #expect(text.contains("s1    storage      z1    a:9000   up     0           1 MiB  1 GiB"))
        #expect(text.contains("system  c1      2"))
    }

    @Test func `totals are shown as far as they are known`() {
        var report = report
        #expect(!StatusText.text(of: report.diagnosed).contains("stored:"))
        report.usage = .init(objects: 12, bytes: 3 << 20)
        report.space = .init(usedBytes: 9 << 20, freeBytes: 6 << 30, usableBytes: 2 << 30)
        report.failuresTolerated = .init(coordinators: nil, storageNodes: -1)
        report.nodes[0].clockSkewMilliseconds = -40
        report.nodes[1].isLowOnSpace = true
        let text = StatusText.text(of: report.diagnosed)
        #expect(
            text.contains(
                """
                stored: 12 objects, 3 MiB
                free space: 6 GiB raw, about 2 GiB for objects
                further failures tolerated: coordinators unknown, \
                storage nodes 0 (data is unavailable)
                clock skew against the leader: at most 40 ms (s1)
                """))
        #expect(text.contains("coordinators low on space: c1"))
    }

    @Test func `the closing line is qualified while repairs are queued`() {
        var report = report
        report.partitions.missingCopies = 2
        #expect(report.lines.isEmpty)
        #expect(
            StatusText.text(of: report.diagnosed).contains(
                "\nall is well so far: stop no storage node"))
    }

    @Test func `every problem is reported`() {
        var report = report
        report.nodes[0].state = "down"
        report.nodes[1].typedProblems = [.init(.space, "the disk is nearly full")]
        report.ranges[0].leader = nil
        report.partitions.underReplicated = 12
        report.add(.clock, "clock skew")
        #expect(
            report.lines == [
                "clock skew", "s1 is down", "c1: the disk is nearly full", "system has no leader",
                "12 partitions are under-replicated",
            ])
        #expect(StatusText.text(of: report.diagnosed).contains("problems:\n  clock skew"))
    }

    @Test func `text from the server cannot move the cursor or add lines`() {
        var report = report
        report.name = "a\nall is well"
        report.nodes[0].label = "s1\u{1B}[2J"
        report.add(.target, "b\nall is well\u{9B}")
        let text = StatusText.text(of: report.diagnosed)
        #expect(!text.split(separator: "\n").contains { $0.hasPrefix("all is well") })
        #expect(text.contains(#"s1\u001b[2J  storage"#))
        #expect(text.hasSuffix(#"  b\nall is well\u009b"#))
        #expect(Terminal.escapingControls("a\r\n\u{1B}]0;b\u{7}") == "a\\r\n\\u001b]0;b\\u0007")
    }

    @Test func `a stopped gateway is no problem, a stopped node of another role is`() {
        var report = report
        report.nodes[0].state = "stopped"
        #expect(report.lines == ["s1 is stopped"])
        report.nodes[0].role = "gateway"
        #expect(report.lines.isEmpty)
        #expect(StatusText.text(of: report.diagnosed).contains("stopped"))
    }

    @Test func `the last report of a drained node ends with its process`() {
        var report = report
        report.nodes[0].membership = "draining"
        report.nodes[0].partitions = 0
        report.nodes[0].typedProblems = [.init(.nodeReport, "its instance is terminating")]
        #expect(report.lines == ["s1: its instance is terminating"])
        report.nodes[0].state = "stopped"
        #expect(report.lines.isEmpty)
    }

    @Test func `a node that has left is not a problem`() {
        var report = report
        report.nodes[0].state = "down"
        report.nodes[0].membership = "left"
        #expect(report.lines.isEmpty)
    }

    @Test func `a lost storage node is a problem until others have its partitions`() {
        var report = report
        var lost = report.nodes[0]
        lost.id = "u3"
        lost.label = "s2"
        lost.state = "down"
        lost.membership = "lost"
        lost.partitions = 3
        report.nodes.append(lost)
        #expect(report.lines == ["s2 is down"])
        report.nodes[2].label = "s1"
        #expect(
            report.lines == [
                "s1 has not taken over from its lost predecessor yet"
            ])
        report.nodes[2].partitions = 0
        #expect(report.lines.isEmpty)
        report.nodes[2].label = "s2"
        #expect(report.lines.isEmpty)
        #expect(StatusText.text(of: report.diagnosed).contains("down, lost"))
    }

    @Test func `a lost coordinator is a problem while it is a voter, and a lost gateway never`() {
        var report = report
        report.nodes[1].state = "stopped"
        report.nodes[1].membership = "lost"
        #expect(report.lines == ["c1 is stopped"])
        report.ranges[0].voters = ["u4"]
        #expect(report.lines.isEmpty)
        report.nodes[0].role = "gateway"
        report.nodes[0].state = "down"
        #expect(report.lines == ["s1 is down"])
        report.nodes[0].membership = "lost"
        #expect(report.lines.isEmpty)
    }
}
