import ClusterClient
import ClusterView
import Core
import Logging
import Messages
import Synchronization

/// What the tasks of a ``DeliveryEngine`` share.
final class DeliveryContext: Sendable {
    /// The targets as they were last read.
    struct Listing {
        var timeline: UInt64 = 0
        var revision: UInt64 = 0
        var targets: [String: ProtoTargetState] = [:]
        var preferred: [String: NodeID] = [:]
        var hasOtherGateways = false

        func isCurrent(in state: ClusterState) -> Bool {
            (timeline, revision) == (state.timeline, state.targetsRevision)
        }
    }

    let gateway: NodeID
    let follower: ClusterFollower
    let system: AdminCatalogue
    let log: ChangeLog
    let logger: Logger
    let makeHandler: DeliveryEngine.HandlerFactory
    /// Makes the engine read the targets again.
    let relist = Wakeup()
    let counters = Mutex<[String: DeliveryCounters]>([:])
    let isStopping = Atomic(false)
    private let isReady: @Sendable () -> Bool
    private let latest = Mutex(Listing())

    init(
        gateway: NodeID, follower: ClusterFollower, system: AdminCatalogue, log: ChangeLog,
        logger: Logger, isReady: @escaping @Sendable () -> Bool,
        makeHandler: @escaping DeliveryEngine.HandlerFactory
    ) {
        self.gateway = gateway
        self.follower = follower
        self.system = system
        self.log = log
        self.logger = logger
        self.isReady = isReady
        self.makeHandler = makeHandler
    }

    var clocks: any Clocks { log.clocks }
    var listing: Listing { latest.withLock { $0 } }
    var canWork: Bool { !isStopping.load(ordering: .relaxed) && isReady() }

    func isOurs(_ target: String) -> Bool {
        listing.preferred[target] == gateway || counters.withLock { $0[target]?.ownsLease == true }
    }

    /// - Returns: `false` if the system range does not respond.
    func readTargets() async -> Bool {
        let state = follower.state
        var listing = Listing(timeline: state.timeline, revision: state.targetsRevision)
        if state.targetsRevision != 0 {
            do {
                for entry in try await system.query(.listTargets(.init())).targets.targets {
                    listing.targets[entry.target.name] = entry
                }
            } catch {
                logger.debug("cannot list the targets", metadata: ["error": "\(error)"])
                return false
            }
        }
        let gateways = state.liveGateways.map(\.id).filter { state.liveness[$0]?.state == .up }
        listing.hasOtherGateways = gateways.contains { $0 != gateway }
        for name in listing.targets.keys {
            listing.preferred[name] = LeaseClaim.preferred(for: name, among: gateways)
        }
        counters.withLock { old in
            old = listing.targets.mapValues { old[$0.target.name] ?? DeliveryCounters() }
        }
        latest.withLock { $0 = listing }
        return true
    }
}
