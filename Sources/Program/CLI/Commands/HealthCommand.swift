import ArgumentParser
import Core
import Foundation
import HTTPTransport
import NodeConfiguration

/// `dstnode health`: queries the health of nodes, for container health checks and for scripts.
struct HealthCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "health", abstract: "Check the health or readiness of nodes.",
        discussion: """
            Without --endpoint it checks the local node at LISTEN_ADDRESS, read from the \
            environment or the file in DST_CONFIG. /health covers the process and its disk; \
            /ready tells whether the node can serve its role. Exits with code 0 if all nodes \
            pass, otherwise 1. It uses plain HTTP, which every node answers, unless an address \
            starts with https:// or --tls-ca-file is given.
            """)

    private static let pause = Duration.milliseconds(200)

    @Option(parsing: .upToNextOption, help: "host:port or https://host:port of the nodes.")
    var endpoint: [String] = []
    @Flag(help: "Check /ready instead of /health.")
    var ready = false
    @Flag(help: "Like --ready, and the node has caught up since its start: for rolling restarts.")
    var redundant = false
    @Option(help: "Directory of a dev cluster: checks all its nodes.")
    var home: String?
    @Option(help: "Timeout of each request.")
    var timeout: DurationOption = "4s"
    @Option(help: "How long to retry nodes that fail the check, such as 60s.")
    var wait: DurationOption = "0s"
    @Option(name: .customLong("tls-ca-file"), help: "\(ClientTLS.flagHelp)")
    var caFile: String?

    private struct Node: Sendable {
        let name: String
        let address: HostPort
        /// `nil` for plain HTTP.
        let tls: ClientTLS?
    }

    private struct CheckResult: Sendable {
        let index: Int
        let isHealthy: Bool
        let text: String
    }

    func run() async throws {
        let limit = try timeout.value(of: "--timeout")
        let timeout = try wait.value(of: "--wait")
        let nodes = try nodes()
        var results = [CheckResult?](repeating: nil, count: nodes.count)
        let deadline = ContinuousClock.now + timeout
        while true {
            // A node that has passed is not checked again, so nodes may come up one after another.
            let pending = nodes.indices.filter { results[$0]?.isHealthy != true }
            for response in await check(nodes, pending, within: limit) {
                results[response.index] = response
            }
            if results.allSatisfy({ $0?.isHealthy == true }) || ContinuousClock.now >= deadline {
                break
            }
            try await Task.sleep(for: Self.pause)
        }
        for (node, response) in zip(nodes, results) {
            Terminal.print("\(node.name) \(node.address): \(response?.text ?? "not checked")")
        }
        guard !nodes.isEmpty, results.allSatisfy({ $0?.isHealthy == true }) else {
            throw ExitCode(1)
        }
    }

    private func nodes() throws -> [Node] {
        let environment = SettingText.environment
        let given = try caFile.map { try ClientTLS(caFile: $0, environment: environment) }
        if let home {
            return try DevHome(path: home).addresses().map { name, address in
                Node(name: name, address: address, tls: name.hasPrefix("gateway") ? given : nil)
            }
        }
        if endpoint.isEmpty {
            let tls = try given?.forLocalGateway(environment)
            return [Node(name: "node", address: LocalNode.address(), tls: tls)]
        }
        return try endpoint.map { text in
            let tls =
                text.contains("://")
                ? try ClientTLS(for: text.trimmed, caFile: caFile, environment: environment) : given
            return Node(name: "node", address: try HostPort(argument: text), tls: tls)
        }
    }

    private func check(_ nodes: [Node], _ indices: [Int], within limit: Duration) async
        -> [CheckResult]
    {
        await withTaskGroup(of: CheckResult.self, returning: [CheckResult].self) { group in
            for index in indices {
                group.addTask {
                    let (isHealthy, text) = await check(nodes[index], within: limit)
                    return CheckResult(index: index, isHealthy: isHealthy, text: text)
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private func check(_ node: Node, within limit: Duration) async -> (Bool, String) {
        let path = redundant ? "/ready?redundancy" : ready ? "/ready" : "/health"
        if let tls = node.tls {
            do {
                let response = try await EndpointConnection(
                    host: node.address.host, port: node.address.port, tls: tls
                )
                .get(path, within: limit)
                let text = response.text.prefix(PlainGet.bytesMax).trimmed.printable
                return (response.status == 200, "\(response.status) \(text)")
            } catch {
                return (false, "unreachable (\(error.reason); \(error.advice))")
            }
        }
        switch await PlainGet.getOnThread(node.address, path, within: limit) {
        case .success(let response):
            return (response.status == 200, "\(response.status) \(response.text.printable)")
        case .failure(let failure): return (false, "unreachable (\(failure))")
        }
    }
}
