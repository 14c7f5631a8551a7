import Core
import ObjectStore

/// Clients with buckets and a model of their own, which run beside ``SimulatedClients``.
protocol Workload: AnyObject, Sendable {
    var time: SimulatedTime { get }
    var clocks: SimulatedClocks { get }
    var monitor: ClusterMonitor { get }
    var operatorClient: OperatorClient { get }
    var runningCount: Int { get set }
    /// For the report.
    var summary: String { get }

    func prepare() async
    /// - Parameter milliseconds: How long the faults last.
    func start(for milliseconds: Int)
    func stop()
    /// After the faults are healed and its tasks have ended.
    func finish() async
    /// After all nodes have restarted.
    func readAll() async
}

extension Workload {
    private static var attemptsMax: Int { 40 }

    /// Of those that accept requests now.
    var anyGateway: ObjectService? {
        operatorClient.gateways.filter { $0.follower?.isFresh == true }.compactMap(\.objects)
            .randomElement(using: &time.random)
    }

    func sleep(_ milliseconds: ClosedRange<Int>) async {
        let span = Int.random(in: milliseconds, using: &time.random)
        try? await clocks.sleep(for: .milliseconds(span))
    }

    func spawn(_ body: @escaping @Sendable () async -> Void) {
        runningCount += 1
        Task {
            await body()
            self.runningCount -= 1
        }
    }

    /// Retries a request that is safe to repeat.
    func retryUntilSuccess(_ what: String, _ request: (ObjectService) async throws -> Void) async {
        var last = "no gateway is up"
        for _ in 0..<Self.attemptsMax {
            do {
                if let gateway = anyGateway { return try await request(gateway) }
            } catch {
                last = "\(error)"
            }
            await sleep(500...1_000)
        }
        monitor.failed("liveness: \(what) keeps failing: \(last)")
    }
}
