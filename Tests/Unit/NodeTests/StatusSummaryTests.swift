import AdminAPI
import Foundation
import Testing

@testable import CLI

@Suite struct StatusSummaryTests {
    /// Machines n1, n2, … with all roles and one disk.
    private func cluster(of count: Int, down: Set<Int> = []) -> ClusterReport {
        let nodes = (1...count).flatMap { number in
            ["coordinator", "gateway", "storage"].map { role in
                ClusterReport.Node(
                    id: "\(number)\(role)", label: "n\(number)-\(role)", role: role,
                    address: "host\(number):9000", zone: "",
                    state: down.contains(number) ? "down" : "up", membership: "member",
                    usedBytes: 1 << 20, freeBytes: 2 << 30, partitions: role == "storage" ? 9 : 0)
            }
        }
        var report = ClusterReport(
            cluster: "00ff", name: "dstorage", epoch: 7, replicationFactor: 3, nodes: nodes,
            ranges: [],
            partitions: .init(total: 9, moving: 0, underReplicated: down.isEmpty ? 0 : 9),
            problems: down.map(missing))
        report.space = .init(usedBytes: 9 << 20, freeBytes: 6 << 30, usableBytes: 2 << 30)
        return report
    }

    private func missing(_ number: Int) -> StatusProblem {
        StatusProblem(
            .coordinatorsMissing, "coordinator \(number) is missing",
            values: ["ids": "\(number)coordinator"])
    }

    private func text(_ report: ClusterReport) -> String {
        StatusSummary(of: report.diagnosed, columns: 1000).text
    }

    @Test func `the remedy for a disk that is starting is to wait`() throws {
        var report = cluster(of: 3)
        report.partitions.underReplicated = 9
        let index = try #require(report.nodes.firstIndex { $0.label == "n2-storage" })
        report.nodes[index].state = "stopped"
        report.nodes[index].typedProblems = [.init(.starting, "any text")]
        for other in index - 2...index { report.nodes[other].machine = "n2" }
        report.nodes[index].disk = "/d1"
        report.nodes[index - 2].typedProblems = [
            .diskOutOfService("it is still being opened", machine: "n2", path: "/d1")
        ]
        #expect(!text(report).contains("Mount"))
        #expect(text(report).contains("n2 is starting") && text(report).contains("Wait: "))
        #expect(!text(report).contains("restart it") && !text(report).contains("Start "))
    }

    @Test func `a healthy cluster has a row for each machine`() {
        var report = cluster(of: 2)
        report.usage = .init(objects: 12, bytes: 3 << 20)
        report.mayFail = .init(
            catalogue: .init(disks: 1, machines: 1, zones: 0),
            chunks: .init(disks: 2, machines: 2, zones: 0))
        #expect(
            text(report) == """
                Healthy

                Space:       3 MiB in 12 objects, about 2 GiB free for objects
                Redundancy:  survives the loss of 1 disk or 1 machine
                Next:        Nothing to do.

                MACHINE  STATE  DISKS  USED   FREE   ADDRESS
                n1       up     1      1 MiB  2 GiB  host1:9000
                n2       up     1      1 MiB  2 GiB  host2:9000

                all is well
                """)
        report.partitions.missingCopies = 1
        #expect(text(report).hasPrefix("Healthy, with repairs queued\n"))
        (report.isStale, report.typedProblems) = (true, [.init(.noContact, "no quorum")])
        #expect(text(report).hasPrefix("Unavailable: 1 problem\n  - no quorum\n"))
    }

    @Test(arguments: [(3, 0, "NODE_ID=n3"), (4, 0, "REPAIR_DELAY"), (4, -1, "Keep its disks")])
    func `a dead machine is one problem with a possible remedy`(
        count: Int, spare: Int, remedy: String
    ) {
        var report = cluster(of: count, down: [3])
        report.failuresTolerated = .init(coordinators: 0, storageNodes: spare)
        let summary = report.diagnosed.summary
        #expect(summary.problems.map(\.text) == ["n3 is down"])
        let remedies = ["NODE_ID=n3", "REPAIR_DELAY", "Keep its disks"]
        #expect(remedies.filter { summary.problems[0].remedy?.contains($0) == true } == [remedy])
        let piped = StatusText.text(of: report.diagnosed)
        #expect(remedies.filter { piped.contains($0) } == [remedy])
        #expect(piped.contains("is rebuilt") == (remedy == "REPAIR_DELAY"))
        #expect((summary.service == "Reads and writes work.") == (spare == 0))
        #expect(
            StatusSummary(of: report.diagnosed).text.split(separator: "\n").allSatisfy {
                $0.count <= 80
            })
    }

    @Test func `a dead machine hides no other problem, and writes are then not promised`() {
        var report = cluster(of: 3, down: [3])
        report.typedProblems += [.init(.space, "the cluster is full"), missing(2)]
        report.nodes[2].typedProblems = [.init(.nodeReport, "it is slow")]
        let summary = report.diagnosed.summary
        #expect(summary.problems.count == 4 && summary.problems.last?.text == "n1: it is slow")
        #expect(summary.service == "Reads work.")
    }

    @Test func `neither the text of a problem nor an unknown kind hides it`() {
        var report = cluster(of: 3, down: [3])
        var unknown = StatusProblem(.space, "9 partitions are under-replicated")
        unknown.kind = "ofALaterRelease"
        report.typedProblems += [unknown, .init(.target, "next: is a target's name")]
        #expect(
            report.diagnosed.summary.problems.map(\.text) == [
                "n3 is down", unknown.text, "next: is a target's name",
            ])
    }

    @Test func `repair is not promised if too few disks are left`() {
        for count in [2, 3] {
            var report = cluster(of: count)
            report.partitions.underReplicated = 9
            for shown in [text(report), StatusText.text(of: report.diagnosed)] {
                #expect(shown.contains("add machines or disks") == (count == 2))
                #expect(shown.contains("dstnode repair status") == (count == 3))
            }
        }
    }

    @Test func `the note on the voters is left to the full report`() {
        var report = cluster(of: 1)
        (report.notes, report.votersNote) = (["few voters", "other"], "few voters")
        #expect(text(report).contains("Note: other") && !text(report).contains("few voters"))
        #expect(StatusText.text(of: report.diagnosed).contains("few voters"))
    }

    @Test func `a report without a diagnosis is not healthy`() {
        let report = cluster(of: 1)
        #expect(!StatusSummary(of: report).text.contains("all is well"))
        #expect(!StatusText.text(of: report).contains("all is well"))
    }

    /// Release 0.5.0 sends no kind, and a later release may send an unknown one.
    @Test(arguments: ["", #""kind": "later", "#])
    func `the diagnosis of another release is shown`(kind: String) throws {
        let problems = #"[{\#(kind)"text": "it broke", "remedy": "Fix it."}]"#
        let json = """
            {"cluster": "00ff", "name": "c", "epoch": 1, "replicationFactor": 1, "nodes": [],
             "ranges": [], "problems": ["it broke"],
             "partitions": {"total": 1, "moving": 0, "underReplicated": 0, "missingCopies": 0},
             "health": {"isHealthy": false, "problems": \(problems)},
             "summary": {"machines": [], "problems": \(problems)}}
            """
        let report = try JSONDecoder().decode(ClusterReport.self, from: Data(json.utf8))
        let shown = StatusSummary(of: report).text
        #expect(shown.hasPrefix("Needs attention: 1 problem\n  - it broke\n    Fix it.\n"))
        #expect(!shown.contains("all is well"))
        #expect(StatusText.text(of: report).hasSuffix("problems:\n  it broke"))
    }

    @Test func `too few disks for a write quorum are reported`() {
        #expect(cluster(of: 3, down: [2, 3]).diagnosed.summary.service?.contains("fail") == true)
    }

    @Test func `a failed disk is one problem, and a replaced one is not listed`() {
        var report = cluster(of: 1)
        for index in report.nodes.indices {
            (report.nodes[index].machine, report.nodes[index].disk) = ("n1", "/one")
        }
        var failed = report.nodes[2]
        (failed.id, failed.label, failed.disk, failed.state) = ("two", "n1-two", "/two", "down")
        report.nodes.append(failed)
        report.partitions.underReplicated = 9
        #expect(report.diagnosed.summary.problems.map(\.text) == ["disk n1:/two is down"])
        report.nodes[2].typedProblems = [
            .diskOutOfService("it failed", machine: "n1", path: "/two")
        ]
        #expect(report.diagnosed.summary.problems.map(\.text) == report.nodes[2].problems)
        #expect(text(report).contains("degraded  1 of 2"))
        (report.nodes[3].disk, report.nodes[3].membership) = ("/one", "lost")
        #expect(report.diagnosed.summary.machines.map(\.disks) == [1])
    }

    @Test func `separate processes are not taken for one machine by their names`() {
        var report = cluster(of: 1)
        for index in report.nodes.indices { report.nodes[index].address = "host:900\(index)" }
        #expect(report.diagnosed.summary.machines.count == 3)
        #expect(report.nodes(named: "n1").isEmpty)
        #expect(cluster(of: 2).nodes(named: "n1").map(\.label) == ["n1-storage"])
    }

    @Test func `neither advice nor a hold's explanation counts as a problem`() {
        var report = cluster(of: 1)
        let hold = HoldReport(cause: "operator", reason: "", setMilliseconds: 0)
        report.hold = hold
        report.typedProblems =
            hold.explanation + [
                .init(.restore, "the restore is unfinished"), .next("run it again"),
            ]
        #expect(
            text(report).hasPrefix(
                "Needs attention: 2 problems\n  - the restore is unfinished\n    Run it again.\n"))
    }

    @Test func `one copy with a backup of only the metadata needs action`() {
        var report = cluster(of: 1)
        let none = ClusterReport.FailureDomains(disks: 0, machines: 0, zones: 0)
        report.mayFail = .init(catalogue: none, chunks: none)
        let last = BackupReport(
            id: "1", target: "/b", isScheduled: true, state: "complete", createdMilliseconds: 0)
        report.backup = .init(
            summary: "", lastGood: last, ageSeconds: 1, pinnedBytes: 0, problems: [])
        #expect(text(report).contains("No backup has the objects' data"))
        report.backup?.dataAgeSeconds = 1
        #expect(text(report).contains("Nothing to do."))
    }

    @Test func `several disks with one copy need action`() {
        var report = cluster(of: 3)
        report.replicationFactor = 1
        #expect(text(report).contains("Run `dstnode settings set REPLICATION_FACTOR 3`"))
    }

    @Test func `text from the server cannot move the cursor or add lines`() {
        var report = cluster(of: 1)
        report.add(.target, "b\nall is well\u{1B}[2J")
        #expect(text(report).contains(#"  - b\nall is well\u001b[2J"#))
    }
}
