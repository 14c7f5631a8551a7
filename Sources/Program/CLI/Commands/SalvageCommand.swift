import AdminAPI
import ArgumentParser
import Core
import Foundation

/// `dstnode salvage`: has a gateway copy unreferenced objects, and prints them as they come.
struct SalvageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "salvage",
        abstract: "Copy objects that a restored catalogue lacks into a lost-found bucket.",
        discussion: """
            Works only while the cluster is on hold, and needs free space for the copies. Objects \
            of up to 8 KiB, deletions and user metadata cannot be salvaged. It is safe to \
            interrupt and to run again. Exits with code 2 if a storage node was not scanned, an \
            owner record was unreadable or a copy failed.
            """)

    /// Behind a load balancer, some polls reach gateways that do not run the salvage.
    private static let searchTimeout = Duration.seconds(20)
    private static let searchPause = Duration.milliseconds(50)

    @Flag(help: "List what would be copied, and change nothing.")
    var dryRun = false
    @Option(help: "Bucket for the copies; created if it does not exist. Default: lost-found.")
    var bucket: String?
    @OptionGroup var options: ReportOptions

    func run() async throws {
        let client = try options.client()
        var page = try await client.call(
            adminAPI.salvage.start.sending(NewSalvage(bucket: bucket, dryRun: dryRun)))
        var received = 0
        // The list has no bound, so the JSON document is written as the objects come.
        if options.json { Terminal.print(#"{"objects": ["#) }
        while true {
            Terminal.endProgress()
            for object in page.objects {
                Terminal.print(
                    options.json
                        ? (received == 0 ? " " : ",") + (try Self.encode(object))
                        : Self.line(object))
                received += 1
            }
            guard page.state == .running else { break }
            if let summary = page.summary { Terminal.progress(Self.progress(summary)) }
            page = try await poll(client, SalvagePoll(id: page.id, received: received))
        }
        guard let summary = page.summary else {
            throw CommandFailure(
                "the gateway no longer runs this salvage: it restarted, or another salvage was "
                    + "started. Run `dstnode salvage` again to continue")
        }
        try finish(summary)
    }

    private func poll(_ client: SignedClient, _ request: SalvagePoll) async throws -> SalvagePage {
        let end = ContinuousClock.now + Self.searchTimeout
        while true {
            let page = try await client.call(adminAPI.salvage.poll.sending(request))
            guard page.state == .unknown, ContinuousClock.now < end else { return page }
            try await Task.sleep(for: Self.searchPause)
        }
    }

    private func finish(_ summary: SalvageSummary) throws {
        Terminal.print(
            options.json ? #"], "summary": \#(try Self.encode(summary))}"# : Self.totals(summary))
        var problems = summary.skippedNodes.sorted { $0.key < $1.key }.map { node, reason in
            "storage node \(node) was not scanned (\(reason)): objects may be missing or "
                + "incomplete. Start it and run `dstnode salvage` again"
        }
        if let reason = summary.unreadableReason {
            problems.append(
                "chunks without a readable owner record: \(summary.unreadableChunks) (\(reason)). "
                    + "Check that the gateway has every ENCRYPTION_KEY that was ever in use")
        }
        if summary.failed > 0 {
            problems.append("failed copies: \(summary.failed). Run `dstnode salvage` again")
        }
        for problem in problems { Terminal.printError(problem.printable) }
        if let error = summary.error { throw CommandFailure("salvage stopped early: \(error)") }
        if !problems.isEmpty { throw ExitCode(2) }
    }

    private static func line(_ object: SalvagedObject) -> String {
        let action =
            ["wouldCopy": "would copy", "alreadyCopied": "already copied"][object.action]
            ?? object.action
        let name = object.salvagedKey ?? "\(object.bucket)/\(object.key)"
        let details = [ByteSize.format(object.size), object.completeness] + object.notes
        return "\(action): \(name) (\(details.joined(separator: "; ")))".printable
    }

    private static func progress(_ summary: SalvageSummary) -> String {
        "pass \(summary.passes): \(summary.scannedChunks) chunks scanned, "
            + "\(ByteSize.format(summary.transferredBytes)) copied"
    }

    private static func totals(_ summary: SalvageSummary) -> String {
        "objects \(summary.dryRun ? "to copy" : "copied") into \(summary.bucket.printable): "
            + "\(summary.copied) (\(ByteSize.format(summary.copiedBytes))); already copied: "
            + "\(summary.alreadyCopied); incomplete: \(summary.incomplete); failed: "
            + "\(summary.failed); left out as recent or superseded: \(summary.leftOut)"
    }

    private static func encode(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    }
}
