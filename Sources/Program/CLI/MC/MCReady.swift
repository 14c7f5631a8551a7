import ArgumentParser
import Core
import HTTPTransport

/// `mc ready`: waits until a server is ready, for container health checks.
struct MCReady: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ready", abstract: "Wait until the server is ready, for up to 5 minutes.")

    private static let timeout = Duration.seconds(300)

    @OptionGroup var options: MCOptions
    @Flag(help: "Check the readiness for reads.")
    var clusterRead = false
    @Argument var alias: String

    func run() async throws {
        let server = try MCAliases.resolve(MCTarget(alias).alias, in: options.directory)
        let deadline = ContinuousClock.now + Self.timeout
        var reported: String?
        while let problem = try await problem(of: server) {
            if problem != reported {
                Terminal.print("The cluster '\(alias)' is not ready: \(problem)")
            }
            reported = problem
            guard .now < deadline else { throw ExitCode.failure }
            try await Task.sleep(for: MCSession.retryPause)
        }
        Terminal.print("The cluster '\(alias)' is ready")
    }

    private func problem(of server: MCAlias) async throws -> String? {
        let path = "/minio/health/cluster" + (clusterRead ? "/read" : "")
        let limit = EndpointConnection.unreachableAfter
        // Health checks run every few seconds, so plain HTTP does without an HTTP client.
        if let endpoint = HTTPEndpoint(server.url), !endpoint.isSecure,
            let address = HostPort(endpoint.authority, defaultPort: 80)
        {
            switch await PlainGet.getOnThread(address, path, within: limit) {
            case .success(let reply): return reply.status == 200 ? nil : reply.text.printable
            case .failure(let failure): return "\(failure)"
            }
        }
        let connection = try MCSession(server, options).connection
        do {
            let reply = try await connection.get(path, within: limit)
            return reply.isSuccess ? nil : reply.textLine() ?? "status \(reply.status)"
        } catch {
            return error.reason
        }
    }
}
