import ClusterView
import Core
import Messages
import Metrics
import NIOCore
import ObjectStore
import Synchronization
import Wire

/// Applies the accounts' limits in the cluster's state to this gateway. Thread-safe.
final class AccountLimiter: Sendable {
    let reporter: ConsumptionReporter
    private let node: NodeID?
    private let requestsMax: Int
    private let objects: ObjectService
    private let clocks: any Clocks
    private let refusals: [AccountLimit: Counter]
    /// One for each account with a rate or bandwidth limit.
    private let throttles = Mutex<[String: AccountThrottle]>([:])
    private let hasThrottles = Atomic(false)
    private let applied = Mutex<(revision: UInt64, peers: [NodeID])>((0, []))

    init(
        _ configuration: Gateway.Configuration, _ dependencies: Gateway.Dependencies,
        follower: ClusterFollower, objects: ObjectService
    ) {
        self.objects = objects
        node = NodeID(bytes: configuration.node.id)
        requestsMax = configuration.requestsInFlightMax
        clocks = dependencies.clocks
        reporter = ConsumptionReporter(dependencies)
        refusals = AccountLimit.allCases.reduce(into: [:]) { counters, limit in
            counters[limit] = Counter(
                label: "dst_account_limit_refusals", dimensions: [("limit", limit.rawValue)],
                factory: dependencies.metrics)
        }
        follower.observe { [weak self] in self?.update($0) }
    }

    func throttle(of account: String) -> AccountThrottle? {
        hasThrottles.load(ordering: .relaxed) ? throttles.withLock { $0[account] } : nil
    }

    func countRefusal(by limit: AccountLimit) { refusals[limit]?.increment() }

    /// Handles the other gateways' reports of what accounts have consumed there.
    func addRoute(to routes: inout WireRoutes) {
        routes.on(.consumption) { [self] call in
            guard let report = call.message.decoded(as: ProtoConsumptionReport.self) else {
                return call.fail(WireFailure(.badRequest, "the report cannot be decoded"))
            }
            for entry in report.accounts {
                let consumption = AccountAllowance.Consumption(
                    requests: Int(clamping: entry.requests), bytes: Int(clamping: entry.bytes))
                throttle(of: entry.account)?.change { $0.chargeRemote(consumption, at: $1) }
            }
            call.reply(ByteBuffer())
        }
    }

    private func update(_ state: ClusterState) {
        let peers = state.liveGateways.map(\.id).filter { $0 != node }
        guard applied.withLock({ $0 != (state.revision, peers) }) else { return }
        applied.withLock { $0 = (state.revision, peers) }
        objects.accountQuotas.update(state.accountLimits, buckets: state.bucketsByName.values)
        reporter.setPeers(peers)
        var all = throttles.withLock { $0 }
        let limited = state.accountLimits.filter { $1.requestRate != nil || $1.bandwidth != nil }
        for account in limited.keys where all[account] == nil {
            all[account] = AccountThrottle(
                account: account, gatewayRequestsMax: requestsMax,
                gatewayMemoryBytes: objects.memoryUsage.limitBytes, clocks: clocks,
                needsReport: { [reporter] in reporter.schedule($0) })
        }
        // Includes the throttles dropped below, so that their transfers in flight are no longer
        // paced.
        for (account, throttle) in all {
            throttle.change { allowance, _ in
                allowance.configure(
                    requestRate: limited[account]?.requestRate.map { Int($0) },
                    bytesPerSecond: limited[account]?.bandwidth.map { Int($0) },
                    gateways: peers.count + 1)
            }
        }
        let kept = all.filter { limited[$0.key] != nil }
        throttles.withLock { $0 = kept }
        hasThrottles.store(!kept.isEmpty, ordering: .relaxed)
    }
}
