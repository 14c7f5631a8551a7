import ArgumentParser
import Benchmark
import Core
import Foundation
import NodeConfiguration

/// `dstnode bench`: measures any S3 endpoint.
struct BenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench", abstract: "Benchmark the throughput and latency of an S3 endpoint.",
        discussion: """
            Each connection has one request in flight. Bodies are random bytes; PUT and DELETE are \
            signed with an unsigned payload, GET, HEAD and LIST are presigned once for each key. \
            The mix is 45 % GET, 30 % HEAD, 15 % PUT, 10 % DELETE. Server CPU time per operation \
            is that of --pids, else of the dev cluster named by --home, else of all other dstnode \
            processes on this machine.
            """)

    @Option(help: "Object sizes, separated by commas.")
    var sizes = "1KiB,16KiB,128KiB,4MiB,64MiB"
    @Option(help: "Operations, separated by commas.")
    var operations = "put,get,head,list,mix,delete"
    @Option(help: "Connections. Default: 16; 8 for LIST, 4 from 4 MiB up.")
    var connections: Int?
    @Option(help: "How long each phase is measured.")
    var duration: DurationOption = "10s"
    @Option(help: "Warm-up time before each phase is measured.")
    var warmUp: DurationOption = "1s"
    @Option(help: "Client threads.")
    var threads = 1
    @Option(help: "Bucket to use; created if missing. The objects written are deleted afterwards.")
    var bucket = "dst-bench"
    @Option(
        help: "More gateways, as host:port separated by commas; assigned to threads round-robin.")
    var also = ""
    @Option(help: "Process IDs of the server, separated by commas.")
    var pids: String?
    @Option(help: "File for the results as JSON.")
    var json: String?
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let sizes = try parseSizes()
        let operations = try parseOperations()
        let phaseDuration = try duration.value(of: "--duration")
        let phaseWarmUp = try warmUp.value(of: "--warm-up")
        guard threads > 0, threads <= 64 else {
            throw ValidationError("--threads must be from 1 to 64")
        }
        let client = try options.client()
        let first = try HostPort(argument: client.endpoint)
        let more = try parseGateways()
        let servers = try serverPIDs()
        let made = try await client.send("PUT", "/\(bucket)")
        guard made.isSuccess || made.status == 409 else {
            throw ValidationError("cannot create the bucket: \(SignedClient.errorText(made.text))")
        }
        // Any response shows that the gateway is reachable.
        for address in more {
            _ = try await client.at(address, tls: client.tls).send("HEAD", "/\(bucket)")
        }
        let runner = try await BenchRunner(
            addresses: [first] + more, tls: client.tls, bucket: bucket, signer: client.signer,
            laneCount: threads,
            serverPIDs: servers, run: UInt64(SystemClocks().wall.milliseconds))
        var results: [BenchResult] = []
        var table = TextTable(BenchResult.tableHeader)
        for size in sizes {
            for operation in operations where operation.dependsOnSize || size == sizes[0] {
                let phase = BenchPhase(
                    operation: operation, objectBytes: size,
                    connections: connections ?? Self.connections(operation, size),
                    warmUp: operation == .delete ? .zero : phaseWarmUp, duration: phaseDuration)
                try await fill(runner, for: phase)
                let name = "\(operation.rawValue) \(ByteSize.format(size)) ×\(phase.connections)"
                let result = try await runner.run(phase, name: name)
                results.append(result)
                table.append(result.tableRow)
                if isatty(STDERR_FILENO) == 1 {
                    Terminal.printError("\(name): \(result.tableRow[3])/s")
                }
            }
            try await empty(runner, size)
        }
        try await runner.shutdown()
        Terminal.print(table.text)
        if let json {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
            try encoder.encode(results).write(to: URL(fileURLWithPath: json))
        }
        if results.contains(where: { $0.operations == 0 }) { throw ExitCode(1) }
    }

    /// The default number of connections for a phase.
    static func connections(_ operation: BenchOperation, _ size: Int) -> Int {
        if operation == .list { return 8 }
        return size >= 4 << 20 ? 4 : 16
    }

    /// Stores the objects that a phase needs before it can be measured.
    private func fill(_ runner: BenchRunner, for phase: BenchPhase) async throws {
        guard phase.operation != .put else { return }
        let wanted = max(4, min(1000, (256 << 20) / max(1, phase.objectBytes)))
        let count = try await runner.storedCount(ofSize: phase.objectBytes)
        guard count < wanted else { return }
        _ = try await runner.run(
            BenchPhase(
                operation: .put, objectBytes: phase.objectBytes, connections: phase.connections,
                warmUp: .zero, duration: .seconds(300), countMax: wanted - count),
            name: "filling")
    }

    private func empty(_ runner: BenchRunner, _ size: Int) async throws {
        guard try await runner.storedCount(ofSize: size) > 0 else { return }
        _ = try await runner.run(
            BenchPhase(
                operation: .delete, objectBytes: size, connections: 16, warmUp: .zero,
                duration: .seconds(300), countMax: Int.max),
            name: "deleting")
    }

    // MARK: Arguments

    private func parseSizes() throws -> [Int] {
        let sizes = try sizes.split(separator: ",").map { text in
            guard let size = ByteSize.parse(String(text)), size <= 1 << 30 else {
                throw ValidationError("'\(text.printable)' is not a size up to 1GiB")
            }
            return size
        }
        guard !sizes.isEmpty else { throw ValidationError("--sizes is empty") }
        return sizes
    }

    private func parseOperations() throws -> [BenchOperation] {
        let names = operations.listItems.map { $0.lowercased() }
        let known = BenchOperation.allCases.map(\.rawValue)
        if let unknown = names.first(where: { !known.contains($0) }) {
            throw ValidationError(
                "'\(unknown.printable)' is not one of \(known.joined(separator: ", "))")
        }
        // In the order of the cases, so that reads come after the writes that they need.
        return BenchOperation.allCases.filter { names.contains($0.rawValue) }
    }

    private func parseGateways() throws -> [HostPort] {
        try also.listItems.map { text in
            guard let address = HostPort(text) else {
                throw ValidationError(
                    "--also: '\(text.printable)' is not an address; use host:port")
            }
            return address
        }
    }

    private func serverPIDs() throws -> [Int32] {
        if let pids { return pids.listItems.compactMap { Int32($0) } }
        if let home = options.home,
            let text = try? String(contentsOfFile: home + "/dev.pid", encoding: .utf8),
            let pid = Int32(text.trimmingCharacters(in: .whitespacesAndNewlines))
        {
            return [pid]
        }
        return ProcessUsage.servers()
    }
}

extension BenchRunner {
    /// Shows progress on a terminal.
    func run(_ phase: BenchPhase, name: String) async throws -> BenchResult {
        defer { Terminal.endProgress() }
        return try await run(phase) { Terminal.progress("\(name): \($0)") }
    }
}
