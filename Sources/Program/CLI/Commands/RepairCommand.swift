import AdminAPI
import AdminServer
import ArgumentParser
import Core
import Foundation

/// `dstnode repair`: the progress of repair and rebalancing, through the admin API of a gateway.
struct RepairCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair", abstract: "Show the progress of repair and rebalancing.",
        subcommands: [Status.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the chunks and bytes left to copy, the rate and the estimated time.",
            discussion: """
                Figures marked ~ are estimates. Only known damage is counted: `dstnode fsck` looks \
                for more.
                """)
        private static let interval = Duration.seconds(2)
        /// Failed requests in a row after which `--watch` gives up.
        private static let failuresMax = 5

        @Flag(help: "Print again every 2 seconds, until nothing is left.")
        var watch = false
        @Flag(help: "Print JSON; with --watch, one object per line.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            func fetch() async throws -> RepairReport {
                try await client.call(adminAPI.repair.show)
            }
            var report = try await fetch()
            try show(report)
            var failures = 0
            while watch, !report.isFinished {
                try await Task.sleep(for: Self.interval)
                do {
                    report = try await fetch()
                } catch {
                    failures += 1
                    guard failures < Self.failuresMax else { throw error }
                    Terminal.printError("retrying: \(error)")
                    continue
                }
                failures = 0
                if !json { Terminal.print("") }
                try show(report)
            }
        }

        private func show(_ report: RepairReport) throws {
            guard json else { return Terminal.print(RepairText.text(of: report)) }
            guard watch else { return try Terminal.printJSON(report) }
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            Terminal.print(String(decoding: try encoder.encode(report), as: UTF8.self))
        }
    }
}

/// Formats a repair report for the terminal.
enum RepairText {
    static func text(of report: RepairReport) -> String {
        if report.isFinished { return "nothing to repair or rebalance: 0 chunks, 0 B left" }
        let estimate = report.estimatedSeconds.map { "~" + time($0) } ?? "unknown"
        var lines = [
            "left: \(chunks(report.left)) chunks, \(bytes(report.left))",
            "last copies: \(chunks(report.lastCopies)) chunks",
            "rate: \(size(report.bytesPerSecond))/s", "estimated time: \(estimate)",
        ]
        let slowed = report.nodes.filter { $0.allowedBytesPerSecond < $0.limitBytesPerSecond / 2 }
        if !slowed.isEmpty {
            lines.append(
                "yielding to clients on: " + slowed.map(\.label.printable).joined(separator: ", "))
        }
        let kinds = [
            ("queued repairs", report.queued), ("moves in progress", report.moving),
            ("moves not begun", report.notBegun), ("nodes' own repair", report.local),
            ("waiting for REPAIR_DELAY", report.awaitingDelay),
            ("without a destination", report.noDestination),
        ].filter { $1.chunks > 0 || $1.partitions ?? 0 > 0 }
        if !kinds.isEmpty {
            var table = TextTable(["WORK", "PARTITIONS", "CHUNKS", "BYTES"])
            for (name, work) in kinds {
                table.append([
                    name, work.partitions.map { "\($0)" } ?? "-", chunks(work), bytes(work),
                ])
            }
            lines += ["", table.text]
        }
        let notes =
            report.blockers.map { "blocked: \($0.printable)" }
            + report.unknown.map { "unknown: \($0.printable)" }
        return (lines + (notes.isEmpty ? [] : [""] + notes)).joined(separator: "\n")
    }

    private static func chunks(_ work: RepairReport.Work) -> String {
        (work.isEstimate ? "~" : "") + "\(work.chunks)"
    }

    private static func bytes(_ work: RepairReport.Work) -> String { "~" + size(work.bytes) }

    private static func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }

    private static func time(_ seconds: UInt64) -> String {
        DurationText.rounded(seconds: seconds)
    }
}
