import AdminAPI
import Core

/// The lines that `dstnode status` opens with on a terminal. Pure.
struct StatusSummary {
    /// The report ends with the whole list.
    private static let problemsShownMax = 3

    private let report: ClusterReport
    private let problems: [HealthReport.Problem]

    init(of report: ClusterReport) {
        self.report = report
        problems = HealthReport(of: report).problems
    }

    var text: String {
        var shown = problems.prefix(Self.problemsShownMax).map(\.text)
        if problems.count > shown.count {
            shown.append("and \(problems.count - shown.count) more, listed at the end")
        }
        var lines = [verdict] + shown.map { "  " + $0 }
        lines += ["Space:       " + space, "Redundancy:  " + redundancy]
        lines += steps.enumerated().map { ($0 == 0 ? "Next:        " : "             ") + $1 }
        return lines.map(\.printable).joined(separator: "\n")
    }

    private var lacksQuorum: Bool {
        report.isStale == true || (report.failuresTolerated?.coordinators ?? 0) < 0
    }
    private var lacksData: Bool { (report.failuresTolerated?.storageNodes ?? 0) < 0 }
    private var hasQueuedRepairs: Bool { (report.partitions.missingCopies ?? 0) > 0 }

    private var verdict: String {
        if problems.isEmpty { return hasQueuedRepairs ? "Healthy, with repairs queued" : "Healthy" }
        let count = Self.count(problems.count, "problem")
        if lacksQuorum { return "Unavailable: \(count)" }
        return lacksData ? "Some data is unavailable: \(count)" : "Needs attention: \(count)"
    }

    private var space: String {
        func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }
        let stored = report.usage.map { "\(size($0.bytes)) in \(Self.count($0.objects, "object"))" }
        // The estimate is 0 while too few nodes are up for all copies, although writes succeed.
        let free = report.space.map {
            $0.usableBytes > 0
                ? "about \(size($0.usableBytes)) free for objects"
                : "\(size($0.freeBytes)) free on disks"
        }
        let known = [stored, free].compactMap { $0 }
        return known.isEmpty ? "unknown" : known.joined(separator: ", ")
    }

    private var redundancy: String {
        guard let spare = report.mayFail?.overall else { return "unknown" }
        guard spare.disks > 0 else { return "none" }
        let counts = [(spare.disks, "disk"), (spare.machines, "machine"), (spare.zones, "zone")]
        return "survives the loss of "
            + counts.filter { $0.0 > 0 }.map { Self.count($0, $1) }.joined(separator: " or ")
    }

    private var steps: [String] {
        if problems.isEmpty { return [routineStep] }
        let absent = report.nodes.filter { node in
            node.role == "storage" && node.state != "up" && node.partitions > 0
                && problems.contains { $0.node == node.label }
        }.map(\.label)
        var steps: [String] = []
        if !absent.isEmpty {
            steps.append(
                "Bring back \(absent.joined(separator: ", ")): check the process, disk and network."
            )
        }
        if !lacksQuorum, !absent.isEmpty || report.partitions.underReplicated > 0 {
            steps.append(repairStep)
        }
        // The remedies for storage nodes and partitions assume that repair is possible.
        let others = problems.filter { $0.node.map { !absent.contains($0) } ?? false }
        steps += StatusText.remedies(for: others).map { "For " + $0 }
        if steps.isEmpty || !report.problems.isEmpty {
            steps.append("Follow each problem's advice, or see docs/operate/troubleshooting.md.")
        }
        return steps
    }

    private var repairStep: String {
        if lacksData { return "Repair cannot rebuild unavailable data: keep every disk." }
        let up = report.nodes.count {
            $0.role == "storage" && $0.state == "up" && $0.membership == "member"
        }
        return up < report.replicationFactor
            ? "Repair needs \(report.replicationFactor) storage nodes or disks, and has \(up)."
            : "Stop no storage node. `dstnode repair status` shows whether repair can proceed."
    }

    private var routineStep: String {
        if hasQueuedRepairs { return "Stop no storage node until the queued repairs are done." }
        if report.upgrade?.isPending == true {
            return "Finish the upgrade: see `dstnode upgrade status`."
        }
        if let backup = report.backup, backup.lastGood == nil {
            return "No backup has completed: see `dstnode help backup`."
        }
        return "Nothing to do."
    }

    private static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }
}
