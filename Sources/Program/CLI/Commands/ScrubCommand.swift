import AdminAPI
import ArgumentParser
import Core
import Foundation

/// `dstnode scrub`: starts the scrub and shows its progress, through the admin API of a gateway.
struct ScrubCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scrub", abstract: "Verify the checksums of all copies on the storage nodes.",
        discussion: """
            Each storage node reads its copies once per SCRUB_INTERVAL, and replaces corrupt ones \
            from other nodes. A scrub also verifies the chunk indexes and, if started by \
            hand, the catalogue.
            """,
        subcommands: [Start.self, Status.self])

    struct Start: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "start",
            abstract: "Start a full scrub now, at SCRUB_RATE.",
            discussion: """
                Returns at once. A node on which a requested scrub is running continues it. \
                Exits with code 2 if the scrub could not be started on every node.
                """)

        @Argument(help: "A machine's NODE_ID, or one disk; all by default.") var name: String?
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let report = try await options.client().call(adminAPI.scrub.start[name])
            if options.json {
                try Terminal.printJSON(report)
            } else {
                Terminal.print(ScrubText.text(of: report))
            }
            if report.nodes.contains(where: { $0.error != nil }) { throw ExitCode(2) }
        }
    }

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show each storage node's progress and its last complete scrub.",
            discussion: "Exits with code 0 even if nodes are down; `dstnode status` checks health.")

        @Argument(help: "A machine's NODE_ID, or one disk; all by default.") var name: String?
        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.scrub.show[name], text: ScrubText.text)
        }
    }
}

/// Formats the scrub report for the terminal.
enum ScrubText {
    static func text(of report: ScrubReport) -> String {
        var table = TextTable(
            ["NODE", "STATE", "CHUNKS", "READ", "CORRUPT", "REPAIRED", "LAST COMPLETE"])
        for node in report.nodes {
            table.append([node.label, state(of: node)] + columns(of: node))
        }
        let notes = report.nodes.compactMap { node -> String? in
            if let error = node.error { return "\(node.label): \(error)".printable }
            guard let count = node.corruptChunks, count > 0 else { return nil }
            return "\(node.label.printable): \(count) corrupt copies are not replaced yet; "
                + "`dstnode fsck` names objects that have no good copy"
        }
        return ([table.text] + notes).joined(separator: "\n")
    }

    private static func state(of node: ScrubReport.Node) -> String {
        guard let round = node.current else { return node.state.rawValue }
        return "running \(node.percent ?? 0)% (\(round.isRequested ? "requested" : "scheduled"))"
    }

    /// Of the running round, or else of the last one.
    private static func columns(of node: ScrubReport.Node) -> [String] {
        let finished = node.last?.finishedMilliseconds.map {
            Date(timeIntervalSince1970: Double($0 / 1000)).formatted(.iso8601)
        }
        let last = finished ?? (node.error == nil ? "never" : "-")
        guard let round = node.current ?? node.last else { return ["-", "-", "-", "-", last] }
        return [
            "\(round.chunks)", ByteSize.format(Int(clamping: round.bytes)), "\(round.corrupt)",
            "\(round.repaired)", last,
        ]
    }
}
