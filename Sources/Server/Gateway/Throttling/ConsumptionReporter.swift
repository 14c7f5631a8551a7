import Core
import Logging
import Messages
import Metrics
import NIOCore
import Synchronization
import Wire

/// Reports to the other gateways what limited accounts consume here. It has no timer while there
/// is nothing to report, and a lost report is not repeated.
final class ConsumptionReporter: Sendable {
    private let pool: WirePool
    private let clocks: any Clocks
    private let logger: Logger
    private let failures: Counter
    private let peers = Mutex<[NodeID]>([])
    /// The throttles with unreported consumption, each at most once.
    private let due = Mutex<[AccountThrottle]>([])
    private let signal = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    init(_ dependencies: Gateway.Dependencies) {
        pool = dependencies.pool
        clocks = dependencies.clocks
        logger = dependencies.logger
        failures = Counter(
            label: "dst_account_limit_report_failures", factory: dependencies.metrics)
    }

    func setPeers(_ nodes: [NodeID]) { peers.withLock { $0 = nodes } }

    func schedule(_ throttle: AccountThrottle) {
        due.withLock { $0.append(throttle) }
        signal.continuation.yield()
    }

    /// Runs until cancelled.
    func run() async throws {
        for await _ in signal.stream {
            let entries = due.withLock { exchange(&$0, with: []) }.map(Self.takeConsumption)
            let size = ThrottleLimits.accountsPerReportMax
            for start in stride(from: 0, to: entries.count, by: size) {
                send(.with { $0.accounts = Array(entries[start...].prefix(size)) })
            }
            try await clocks.sleep(for: .milliseconds(ThrottleLimits.reportMilliseconds))
        }
    }

    private static func takeConsumption(of throttle: AccountThrottle) -> ProtoAccountConsumption {
        let consumption = throttle.change { allowance, _ in allowance.takeUnreported() }
        return .with {
            $0.account = throttle.account
            ($0.requests, $0.bytes) = (UInt64(consumption.requests), UInt64(consumption.bytes))
        }
    }

    /// Does not wait, so that an unresponsive gateway delays no other.
    private func send(_ report: ProtoConsumptionReport) {
        let message = ByteBuffer(message: report)
        let deadline = pool.now + ThrottleLimits.reportTimeout
        for peer in peers.withLock({ $0 }) {
            pool.call(.consumption, to: peer, message, deadline: deadline) { [self] result in
                guard case .failure(let error) = result else { return }
                failures.increment()
                logger.debug(
                    "cannot report the consumption of accounts to a gateway",
                    metadata: ["gateway": "\(peer)", "error": "\(error)"])
            }
        }
    }
}
