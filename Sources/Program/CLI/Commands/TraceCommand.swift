import AdminAPI
import ArgumentParser
import Core
import Foundation
import NIOCore
import S3Base
import Synchronization

/// `dstnode trace`: prints the requests of all gateways as they finish.
struct TraceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trace", abstract: "Show the requests of all gateways as they finish.",
        discussion: """
            Runs until it is interrupted. Reports dropped records and unreachable gateways on \
            standard error. Exits with code 1 if the gateway ends the trace.
            """)

    private static let lineBytesMax: Int = 4 << 20

    @Flag(name: .shortAndLong, help: "Also show admin, IAM and sign-in requests.")
    var all: Bool = false
    @Flag(name: .shortAndLong, help: "Show only requests that failed.") var errors: Bool = false
    @Option(help: "Show only requests that took at least this long, such as 250ms.")
    var threshold: DurationOption?
    @Option(help: "Show only the requests to this bucket.") var bucket: String?
    @Flag(name: .shortAndLong, help: "Also print the headers.") var verbose: Bool = false
    @OptionGroup var options: ReportOptions

    func run() async throws {
        let least: Duration? = try threshold?.value(of: "--threshold")
        let route = adminAPI.trace.stream.with("all", if: all).with("errors", if: errors)
            .with("threshold", least.map { "\($0.wholeMilliseconds)ms" }).with("bucket", bucket)
        let client: SignedClient = try options.client()
        let unfinished = Mutex<Data?>(nil)
        let response = try await client.send(route) { piece in
            try unfinished.withLock { rest in
                if rest == nil { Terminal.printError("tracing; press Ctrl-C to stop") }
                var lines: [Data] = ((rest ?? Data()) + piece.readableBytesView).split(
                    separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                rest = Data(lines.removeLast())
                guard rest?.count ?? 0 <= Self.lineBytesMax else { throw Self.malformed }
                for line in lines where !line.isEmpty { try show(line) }
            }
            // As in `dstnode trace | head`.
            if Terminal.isOutputClosed { throw ExitCode.success }
        }
        try client.check(response, of: route.target)
        throw CommandFailure("the trace ended: the connection was closed")
    }

    private static var malformed: CommandFailure {
        CommandFailure("the response is not a trace; check that the endpoint is a dstorage gateway")
    }

    private func show(_ line: Data) throws {
        guard let event = try? JSONDecoder().decode(TraceEvent.self, from: line) else {
            throw Self.malformed
        }
        if let error = event.error { throw CommandFailure("the trace ended: \(error.printable)") }
        if let gap = event.gap { Terminal.printError("\(gap.gateway): \(gap.message)".printable) }
        if options.json {
            Terminal.print(String(decoding: line, as: UTF8.self))
        } else if let record = event.request {
            Terminal.print(lines(of: record).joined(separator: "\n"))
        }
    }

    private func lines(of record: TraceRecord) -> [String] {
        let fields: [String] = [
            ISODate.formatPrecise(WallTime(milliseconds: record.startedMilliseconds)),
            record.gateway, record.clientAddress, record.accessKey ?? "-", "\(record.status)",
            record.error ?? "-", String(format: "%.1fms", Double(record.nanoseconds) / 1e6),
            "in=\(record.receivedBytes)", "out=\(record.sentBytes)", record.operation,
            record.path + (record.query.isEmpty ? "" : "?" + record.query),
        ]
        guard verbose else { return [fields.joined(separator: " ")] }
        return [fields.joined(separator: " ")]
            + record.requestHeaders.map { "  > \($0): \($1)" }.sorted()
            + record.responseHeaders.map { "  < \($0): \($1)" }.sorted()
    }
}
