import ArgumentParser
import Core
import Discovery
import Foundation
import Logging
import NodeAssembly
import NodeConfiguration

/// `dstnode discover`: what the configured plugins find now.
struct DiscoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "discover", abstract: "Run discovery once and print the peers that it finds.",
        discussion: """
            Reads the node's discovery settings and starts nothing. Peers go to standard output, \
            in JSON as an array; skipped entries and errors go to standard error. Exits with \
            code 0 if every source responded, otherwise 1.
            """)

    enum Output: String, ExpressibleByArgument, CaseIterable { case text, json }

    @Option(help: "text or json.")
    var output = Output.text
    @OptionGroup var flags: SettingFlags

    private struct PeerJSON: Encodable {
        let address: String
        let role: String?
        let zone: String?
        let source: String
    }

    func run() async throws {
        let plan = try flags.loadDiscovery()
        let environment = SettingText.environment
        let plugins: [any DiscoveryPlugin]
        do {
            plugins = DiscoveryAssembly.plugins(
                plan,
                clouds: try DiscoveryAssembly.clouds(plan.discovery, environment: environment),
                clocks: SystemClocks())
        } catch {
            Terminal.printError("\(error)")
            throw ExitCode(EX_CONFIG)
        }
        let notice = Task {
            try await Task.sleep(for: EndpointConnection.unreachableAfter)
            Terminal.printError(
                "a discovery source is slow or unreachable; waiting for its timeout")
        }
        let outcomes = await CombinedDiscovery.query(plugins)
        notice.cancel()
        let peers = Self.peers(outcomes)
        switch output {
        case .json:
            try Terminal.printJSON(
                peers.map {
                    PeerJSON(
                        address: "\($0.address)", role: $0.role?.rawValue, zone: $0.zone,
                        source: $0.source)
                })
        case .text: Terminal.print(Self.text(peers))
        }
        for line in Self.remarks(outcomes) { Terminal.printError(line) }
        let hasFailed = outcomes.contains { outcome in
            if case .failure = outcome.result { true } else { false }
        }
        if hasFailed { throw ExitCode(1) }
    }

    /// In order of source and address.
    static func peers(_ outcomes: [DiscoveryOutcome]) -> [Peer] {
        outcomes.flatMap { outcome in
            guard case .success(let found) = outcome.result else { return [Peer]() }
            return found.peers.sorted { "\($0.address)" < "\($1.address)" }
        }
    }

    static func text(_ peers: [Peer]) -> String {
        var table = TextTable(["ADDRESS", "ROLE", "ZONE", "SOURCE"])
        for peer in peers {
            table.append([
                "\(peer.address)", peer.role?.rawValue ?? "-", peer.zone ?? "-", peer.source,
            ])
        }
        return peers.isEmpty ? "no peers" : table.text
    }

    /// Notes on the sources that failed, and on what they omitted and why.
    static func remarks(_ outcomes: [DiscoveryOutcome]) -> [String] {
        outcomes.flatMap { outcome -> [String] in
            switch outcome.result {
            case .failure(let error): return ["\(outcome.name): \(error)"]
            case .success(let found):
                var lines = found.notCandidates.map {
                    "\(outcome.name): skipped \($0.what): \($0.reason)"
                }
                if found.peers.isEmpty { lines.append("\(outcome.name): no peers found") }
                if found.isPartial { lines.append("\(outcome.name): the list is incomplete") }
                return lines
            }
        }
    }
}
