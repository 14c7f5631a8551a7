import AdminAPI
import ArgumentParser
import Core
import NodeAssembly

/// `dstnode status`: the cluster at a glance.
struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the machines, usage, fault tolerance and problems of the cluster.",
        discussion:
            """
            Exits with code 0 if the cluster is healthy, 2 if it has problems, and 1 if the \
            request fails. Works without a quorum, through any gateway that is up.
            """
    )

    @Flag(name: .shortAndLong, help: NodeCommand.verboseHelp) var verbose = false
    @OptionGroup var options: ReportOptions

    func run() async throws {
        let report = try await options.client().call(adminAPI.cluster.status)
        if options.json {
            try Terminal.printJSON(report)
        } else if Terminal.isOutputInteractive, !verbose {
            Terminal.print(StatusSummary(of: report, columns: Terminal.columns).text)
        } else {
            Terminal.print(StatusText.text(of: report))
        }
        if !report.health.isHealthy { throw ExitCode(2) }
    }
}

/// Formats a cluster report for the terminal.
enum StatusText {
    static func text(of report: ClusterReport) -> String {
        let labels = Dictionary(
            report.nodes.map { ($0.id, $0.label) }, uniquingKeysWith: { first, _ in first })
        var ranges = TextTable(["RANGE", "LEADER", "TERM", "COMMITTED", "VOTERS", "LEARNERS"])
        for range in report.ranges {
            ranges.append([
                range.name, range.leader.map { labels[$0] ?? $0 } ?? "none", "\(range.term)",
                "\(range.commitIndex)",
                range.voters.map { labels[$0] ?? $0 }.sorted().joined(separator: ","),
                range.learners.map { labels[$0] ?? $0 }.sorted().joined(separator: ","),
            ])
        }
        let problems = report.health.problems
        let summary =
            report.health.isHealthy
            ? verdict(withoutProblems: report)
            : (["problems:"] + problems.map { "  \($0.text.printable)" }).joined(separator: "\n")
        let sections = [
            heading(of: report),
            report.nodes.isEmpty ? "" : NodeTable.text(of: report.nodes, withVersions: false),
            report.ranges.isEmpty ? "" : ranges.text,
            (totals(of: report) + notes(on: report)).joined(separator: "\n"),
            remedies(of: report),
            "partitions: \(partitions(of: report))\n\(summary)",
        ]
        return sections.filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    private static func remedies(of report: ClusterReport) -> String {
        let lines = remedies(for: report.health.problems).map { "  for " + $0 }
        return lines.isEmpty ? "" : (["what to do:"] + lines).joined(separator: "\n")
    }

    /// For the problems whose own lines have none. Nodes with the same remedy share a line.
    private static func remedies(for problems: [StatusProblem]) -> [String] {
        Dictionary(grouping: problems, by: \.remedy).compactMap { remedy, problems -> String? in
            let nodes = Set(problems.map { $0.node ?? "the cluster" }).sorted()
            return remedy.map { "\(nodes.joined(separator: ", ").printable): \($0.printable)" }
        }.sorted()
    }

    private static func heading(of report: ClusterReport) -> String {
        if report.cluster.isEmpty { return "cluster unknown" }
        let name = "cluster \(report.name.printable) \(report.cluster.printable)"
        if report.replicationFactor == 0 { return name }
        let copies = report.replicationFactor == 1 ? "copy" : "copies"
        return "\(name), \(report.replicationFactor) \(copies), map \(report.epoch)"
    }

    /// Scripts look for its first three words.
    static func verdict(withoutProblems report: ClusterReport) -> String {
        if report.partitions.missingCopies == 0 { return "all is well" }
        return "all is well so far: stop no storage node until the queued repairs are done"
    }

    private static func totals(of report: ClusterReport) -> [String] {
        func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }
        var lines: [String] = []
        if let usage = report.usage {
            let objects = usage.objects == 1 ? "object" : "objects"
            lines.append("stored: \(usage.objects) \(objects), \(size(usage.bytes))")
        }
        if let space = report.space {
            lines.append(
                "free space: \(size(space.freeBytes)) raw, about \(size(space.usableBytes)) for "
                    + "objects")
        }
        if let undo = report.undo { lines.append("undo: " + UndoText.summary(of: undo)) }
        if let erasure = report.erasure { lines.append(line(of: erasure).printable) }
        if let tolerated = report.failuresTolerated {
            let coordinators = failures(tolerated.coordinators, exceeded: "no quorum")
            let storage = failures(tolerated.storageNodes, exceeded: "data is unavailable")
            lines.append(
                "further failures tolerated: coordinators \(coordinators), storage nodes \(storage)"
            )
        }
        if let counts = report.mayFail { lines.append(line(of: counts)) }
        let skews = report.nodes.compactMap { node in
            node.clockSkewMilliseconds.map { (size: $0.magnitude, label: node.label) }
        }
        if let largest = skews.max(by: { $0.size < $1.size }) {
            lines.append(
                "clock skew against the leader: at most \(largest.size) ms"
                    + (largest.size > 0 ? " (\(largest.label.printable))" : ""))
        }
        return lines + CensusText.lines(of: report.census)
    }

    private static func line(of erasure: ClusterReport.Erasure) -> String {
        let overrides = erasure.bucketOverrides.sorted { $0.key < $1.key }.map { profile, count in
            "; \(profile) in \(count) \(count == 1 ? "bucket" : "buckets")"
        }
        let former = erasure.pools.filter {
            $0 != erasure.profile && erasure.bucketOverrides[$0] == nil
        }
        return "erasure coding: \(erasure.profile)\(overrides.joined())"
            + (former.isEmpty ? "" : "; retiring \(former.joined(separator: ", "))")
    }

    private static func line(of counts: ClusterReport.MayFail) -> String {
        func text(_ count: ClusterReport.FailureDomains) -> String {
            "disks \(max(0, count.disks)), machines \(max(0, count.machines)), "
                + "zones \(max(0, count.zones))"
        }
        let overall = text(counts.overall)
        let chunks = text(counts.chunks)
        let limit = overall == chunks ? "" : " (limited by the catalogue; chunks alone: \(chunks))"
        return "may fail: \(overall)\(limit)"
    }

    private static func failures(_ count: Int?, exceeded: String) -> String {
        guard let count else { return "unknown" }
        return count < 0 ? "0 (\(exceeded))" : "\(count)"
    }

    /// Conditions that are worth showing, but leave the cluster healthy.
    static func notes(on report: ClusterReport) -> [String] {
        var notes: [String] = []
        if let upgrade = report.upgrade, upgrade.isPending {
            notes.append(UpgradeText.pending(upgrade))
        }
        let low = report.nodes.filter { $0.isLowOnSpace == true }.map(\.label.printable)
        if !low.isEmpty {
            notes.append(
                "coordinators low on space: \(low.joined(separator: ", ")); new small objects go "
                    + "to the storage nodes")
        }
        if let backup = report.backup?.summary, !backup.isEmpty { notes.append(backup.printable) }
        if let conversion = report.conversion, !conversion.isComplete || conversion.isPaused {
            notes.append(conversion.summary.printable)
        }
        if let migration = report.migration {
            notes.append("migration " + migration.summary.printable)
        }
        notes += (report.targets ?? []).map(TargetText.summary)
        return notes + (report.notes ?? []).map(\.printable) + ZoneText.notes(on: report)
    }

    private static func partitions(of report: ClusterReport) -> String {
        let partitions = report.partitions
        if report.isStale == true { return "\(partitions.total), state unknown" }
        return "\(partitions.total), \(partitions.moving) moving, "
            + "\(partitions.underReplicated) under-replicated; "
            + "\(partitions.missingCopies) chunk copies awaiting repair"
    }
}
