import AdminAPI
import Core

/// The lines that `dstnode status` opens with on a terminal. Pure.
struct StatusSummary {
    /// The report ends with the whole list.
    private static let problemsShownMax = 3

    private let report: ClusterReport
    /// Causes first, without the lines that only explain another.
    private let problems: [HealthReport.Problem]
    /// The lines among the cluster's problems that say what to do.
    private let advice: [String]
    private let failedDisks: [HealthReport.Problem]

    init(of report: ClusterReport) {
        self.report = report
        let all: [HealthReport.Problem] = HealthReport(of: report).problems
        let hold: [String] = report.hold?.explanation ?? []
        let advice: [String] = report.problems.filter {
            !hold.contains($0) && StatusAdvice.step(in: $0) != nil
        }
        let disks: [HealthReport.Problem] = all.filter { problem in
            report.nodes.contains { $0.concernsAnotherDisk(problem.text) }
        }
        let others: [HealthReport.Problem] = all.filter {
            !disks.contains($0) && !(hold + advice).contains($0.text)
        }
        let causes: [HealthReport.Problem] = disks + others + all.filter { $0.text == hold.first }
        // The verdict must agree with the exit code, whatever another release's lines look like.
        problems = causes.isEmpty ? all : causes
        self.advice = advice
        failedDisks = disks
    }

    var text: String {
        var shown = problems.prefix(Self.problemsShownMax).map(\.text)
        if problems.count > shown.count {
            shown.append("and \(problems.count - shown.count) more, listed at the end")
        }
        var lines = [verdict] + shown.map { "  " + $0 }
        lines += ["Space:       " + space, "Redundancy:  " + redundancy]
        if let undo = report.undo { lines.append("Undo:        " + UndoText.summary(of: undo)) }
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
        let absent: [ClusterReport.Node] = report.nodes.filter { node in
            node.role == "storage" && node.state != "up" && node.partitions > 0
                && problems.contains { $0.node == node.label }
        }
        // A failed disk explains the other problems of its machine.
        let explained: [ClusterReport.Node] = report.nodes.filter { node in
            failedDisks.contains { $0.node == node.machine }
        }
        var steps: [String] = StatusText.remedies(for: failedDisks).map { "For " + $0 }
        let needed: [String] = absent.filter {
            lacksData || !explained.contains($0) && !isReplaced($0)
        }.map(\.label)
        if !needed.isEmpty {
            steps.append(
                "Bring back \(needed.joined(separator: ", ")): check the process, disk and network."
            )
        }
        if lacksQuorum {
            steps += report.nodes.compactMap { node in
                guard node.role == "coordinator", node.state != "up", node.membership == "member",
                    let machine = node.machine, let disk = node.disk
                else { return nil }
                return "Check the disk \(machine):\(disk), which holds a catalogue replica."
            }
        } else if !absent.isEmpty || report.partitions.underReplicated > 0 {
            steps.append(repairStep)
        }
        steps += advice.compactMap(StatusAdvice.step(in:)).map {
            $0.prefix(1).uppercased() + $0.dropFirst() + "."
        }
        // The remedies for storage nodes and partitions assume that repair is possible.
        let covered: [String?] = (absent + explained).map(\.label) + failedDisks.map(\.node) + [nil]
        steps += StatusText.remedies(for: problems.filter { !covered.contains($0.node) }).map {
            "For " + $0
        }
        if steps.isEmpty || advice.isEmpty && !report.problems.isEmpty {
            steps.append("Follow the advice at the end, or see docs/operate/troubleshooting.md.")
        }
        return steps
    }

    private func isReplaced(_ node: ClusterReport.Node) -> Bool {
        report.nodes.contains {
            $0.role == node.role && $0.state == "up"
                && ($0.label == node.label
                    || $0.disk != nil && ($0.machine, $0.disk) == (node.machine, node.disk))
        }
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
        if report.mayFail?.overall.disks == 0, report.backup?.dataAgeSeconds == nil {
            return "No backup has the objects' data: see docs/recover/backup.md."
        }
        return "Nothing to do."
    }

    private static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }
}
