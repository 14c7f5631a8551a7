import AdminAPI
import Core

/// `dstnode status` on a terminal: the verdict, each problem with its remedy, and the machines.
/// Pure.
struct StatusSummary {
    private let report: ClusterReport
    private let summary: MachineSummary
    private let columns: Int

    /// - Parameter columns: Where sentences are wrapped.
    init(of report: ClusterReport, columns: Int = 80) {
        self.report = report
        self.columns = columns
        summary = report.summary
    }

    var text: String {
        let problems: [String] = summary.problems.flatMap { problem in
            [wrap(problem.text, after: "  - ")]
                + (problem.remedy.map { [wrap($0, after: "    ")] } ?? [])
        }
        let sections: [[String]] = [
            [verdict] + problems,
            facts.compactMap { label, text in text.map { wrap($0, after: label) } },
            summary.machines.isEmpty ? [] : [MachineTable.text(of: report, withVersions: false)],
            notes.map { wrap($0, after: "Note: ") },
            // Scripts get a terminal from `docker exec -t`, and look for this line.
            report.health.isHealthy ? [StatusText.verdict(withoutProblems: report)] : [],
        ]
        return sections.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }
            .joined(separator: "\n\n")
    }

    private var hasQueuedRepairs: Bool { report.partitions.missingCopies > 0 }

    private var verdict: String {
        if report.health.isHealthy {
            return hasQueuedRepairs ? "Healthy, with repairs queued" : "Healthy"
        }
        let count: String = Self.count(summary.problems.count, "problem")
        if report.lacksQuorum { return "Unavailable: \(count)" }
        return (report.lacksData ? "Some data is unavailable: " : "Needs attention: ") + count
    }

    private var facts: [(label: String, text: String?)] {
        let backup: String? = report.backup?.summary
        return [
            ("Service:     ", summary.service),
            ("Space:       ", space),
            ("Redundancy:  ", redundancy),
            ("Undo:        ", report.undo.map(UndoText.summary)),
            (
                "Backup:      ",
                backup?.isEmpty == false ? backup?.replacing("backup: ", with: "") : nil
            ),
            ("Next:        ", report.health.isHealthy ? routineStep : nil),
        ]
    }

    /// Without those that the lines on backups and redundancy replace.
    private var notes: [String] {
        let replaced = [report.backup?.summary.printable, report.votersNote?.printable]
        return StatusText.notes(on: report).filter { !replaced.contains($0) }
    }

    private var space: String {
        func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }
        let stored = report.usage.map { "\(size($0.bytes)) in \(Self.count($0.objects, "object"))" }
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
        let coding: String = report.erasure.map { "; erasure coding \($0.profile)" } ?? ""
        guard spare.disks > 0 else {
            let hasCopies: Bool = (report.mayFail?.chunks.disks ?? 0) > 0
            let risk: String = hasCopies ? ": losing a disk with metadata stops the service" : ""
            return "none" + risk + coding
        }
        let counts = [(spare.disks, "disk"), (spare.machines, "machine"), (spare.zones, "zone")]
        return "survives the loss of "
            + counts.filter { $0.0 > 0 }.map { Self.count($0, $1) }.joined(separator: " or ")
            + coding
    }

    private var routineStep: String {
        if hasQueuedRepairs { return "Stop no machine until the queued repairs are done." }
        if report.upgrade?.isPending == true {
            return "Finish the upgrade: see `dstnode upgrade status`."
        }
        let disks: Int = summary.machines.reduce(0) { $0 + $1.disksUp }
        if report.replicationFactor == 1, report.replicationChange == nil, disks > 1 {
            return "Each object has one copy, so any failed disk loses data. Run `dstnode settings "
                + "set REPLICATION_FACTOR \(min(3, disks))`."
        }
        if let backup = report.backup, backup.lastGood == nil {
            return "No backup has completed: see `dstnode help backup`."
        }
        if report.mayFail?.overall.disks == 0, report.backup?.dataAgeSeconds == nil {
            return "No backup has the objects' data: set BACKUP_WITH_DATA=true."
        }
        return "Nothing to do."
    }

    /// Breaks at spaces, and indents the further lines as far as the label reaches.
    private func wrap(_ text: String, after label: String) -> String {
        var lines: [String] = []
        for word in text.printable.split(separator: " ") {
            if let last = lines.last, label.count + last.count + 1 + word.count <= columns {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(String(word))
            }
        }
        return label + lines.joined(separator: "\n" + String(repeating: " ", count: label.count))
    }

    private static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }
}
