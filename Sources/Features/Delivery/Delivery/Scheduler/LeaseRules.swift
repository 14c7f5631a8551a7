import Core
import Messages

/// Decides when a gateway takes a target's lease. Pure.
struct LeaseClaim {
    private let gateway: NodeID
    /// This gateway could not deliver, so it waits longer than any other.
    private let hasStalled: Bool
    private var watch = LeaseExpiryTracker(termMilliseconds: DeliveryLimits.leaseTerm)
    private var unclaimedSince: UInt64?

    init(gateway: NodeID, hasStalled: Bool = false) {
        self.gateway = gateway
        self.hasStalled = hasStalled
    }

    /// By rendezvous hashing, so that a gateway that comes or goes moves only its own targets.
    static func preferred(for target: String, among gateways: [NodeID]) -> NodeID? {
        gateways.map { (id: $0, score: Digest.of($0.bytes + target.utf8, .sha256)) }
            .min { $0.score.lexicographicallyPrecedes($1.score) }?.id
    }

    mutating func isDue(
        _ lease: ProtoTargetLease, hasWork: Bool, isPreferred: Bool, at now: UInt64
    ) -> Bool {
        let isAvailable = watch.isAvailable(
            owner: NodeID(bytes: lease.owner), renewals: lease.renewals, to: gateway,
            at: MonotonicTime(milliseconds: now))
        unclaimedSince = isAvailable && hasWork ? unclaimedSince ?? now : nil
        guard let unclaimedSince else { return false }
        let turns: UInt64 = hasStalled ? 3 : isPreferred ? 0 : 1
        return now >= unclaimedSince + turns * DeliveryLimits.standbyDelay
    }
}

/// Why a gateway stops delivering to a target.
enum LeaseEnd: String {
    case idle = "no changes to deliver"
    case changed = "the target was changed"
    case unavailable = "this gateway is stopping or cannot serve requests"
    case handedOver = "another gateway is preferred"
    case stalled = "deliveries keep failing"
    case lost = "the lease could not be renewed"
}

/// Decides when a gateway releases a lease that it could keep, and what health it reports. Pure.
struct LeaseTenure {
    private let gateway: NodeID
    private let startedAt: UInt64
    private var busyAt: UInt64
    private var preferred: NodeID?
    /// A gateway that was preferred from the start has had its turn.
    private var preferredChangedAt: UInt64?
    private(set) var health: ProtoTargetHealth

    init(gateway: NodeID, preferred: NodeID?, health: ProtoTargetHealth, at now: UInt64) {
        self.gateway = gateway
        self.preferred = preferred
        self.health = health
        startedAt = now
        busyAt = now
    }

    /// - Parameter mayYield: Whether another gateway could succeed where this one fails.
    mutating func end(
        _ scheduler: DeliveryScheduler, preferred current: NodeID?, mayYield: Bool, at now: UInt64
    ) -> LeaseEnd? {
        if current != preferred { (preferred, preferredChangedAt) = (current, now) }
        if !scheduler.isIdle { busyAt = now }
        if now >= busyAt + DeliveryLimits.idleRelease { return .idle }
        guard !scheduler.isSendingLarge else { return nil }
        if let changedAt = preferredChangedAt, current != nil, current != gateway,
            now >= changedAt + DeliveryLimits.handOverDelay
        {
            return .handedOver
        }
        let isStalled = now >= (scheduler.respondedAt ?? startedAt) + DeliveryLimits.stallRelease
        return mayYield && isStalled && !health.failure.isEmpty ? .stalled : nil
    }

    /// The failure that a former lease holder reported stands until this one has a result of its
    /// own.
    mutating func updateHealth(_ scheduler: DeliveryScheduler, at now: UInt64, wall: WallTime) {
        if let failure = scheduler.failure, now >= failure.since + DeliveryLimits.failureGrace {
            if health.failure.isEmpty {
                health.failingSinceMs = wall.milliseconds - Int64(now - failure.since)
            }
            health.failure = failure.reason.asReason(bytesMax: ChangeLogLimits.failureBytesMax)
        } else if scheduler.isIdle || scheduler.respondedAt != nil {
            health = ProtoTargetHealth()
        }
    }
}
