import HTTPServer
import Wire

/// `/health`, `/ready` and `/metrics` of a process without a gateway.
struct StatusEndpoints: Sendable {
    /// How long responses in flight may take when the node stops.
    private static let stopTime = Duration.seconds(1)

    private let service: HTTPService

    init(_ host: NodeHost, checks: NodeChecks, metrics: @escaping @Sendable () -> String) {
        service = HTTPService(
            endpoints: NodeEndpoints(
                health: { NodeEndpoints.CheckResult(problem: await checks.health()) },
                readiness: { NodeEndpoints.CheckResult(problem: await checks.ready()) },
                redundancy: { NodeEndpoints.CheckResult(problem: await checks.redundant()) },
                metrics: metrics),
            options: host.httpOptions, logger: host.logger, clocks: host.clocks)
    }

    var initializer: PortListener.Initializer { service.initializer }

    func run(during body: () async throws -> Void) async throws {
        async let _: Void = service.run()
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        await service.shutdown(atMost: Self.stopTime)
        try result.get()
    }
}
