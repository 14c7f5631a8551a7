import ClusterView
import Core
import Jobs
import Logging
import Messages
import Synchronization

/// Takes one target's lease when there is work, and runs a ``TargetSession`` while it holds it.
struct TargetController: LeaseCandidate, Sendable {
    let name: String
    let timeline: UInt64
    let context: DeliveryContext
    let feed: ConsumerFeed
    /// Signalled after each listing of the targets, and each change of this one's consumers.
    let wakeup = Wakeup()
    private var claim: LeaseClaim
    /// The target as it was listed when the attempt became due.
    private var due = ProtoTargetState()

    init(name: String, timeline: UInt64, context: DeliveryContext, feed: ConsumerFeed) {
        self.name = name
        self.timeline = timeline
        self.context = context
        self.feed = feed
        claim = LeaseClaim(gateway: context.gateway)
    }

    /// Returns when the target is gone, or the task is cancelled.
    func run() async {
        standBy()
        defer { feed.observe(name, nil) }
        // It throws only if the task is cancelled.
        try? await JobRunner(clocks: context.clocks).compete(self)
    }

    mutating func waitForAttempt() async -> Bool {
        for await _ in wakeup.signals {
            let listing = context.listing
            guard let state = listing.targets[name], !Task.isCancelled else { return false }
            // Only a lease holder can clear what a former one has left: its name, or a failure.
            let hasWork =
                !state.lease.owner.isEmpty || !state.health.failure.isEmpty
                || feed.hasWork(for: name)
            let mayWork = !state.target.isPaused && context.canWork && context.follower.isFresh
            let isDue = claim.isDue(
                state.lease, hasWork: hasWork && mayWork,
                isPreferred: listing.preferred[name] == context.gateway, at: context.clocks.now)
            guard isDue else { continue }
            due = state
            return true
        }
        return false
    }

    func acquire() async throws -> TargetSession? {
        var command = ProtoAcquireTarget()
        (command.name, command.lease) = (name, due.lease)
        command.lease.owner = context.gateway.data
        command.lease.token = max(1, Randomness.system.next())
        let requestedAt = context.clocks.now
        guard try await context.system.changeLease(.acquireTarget(command)) else { return nil }
        context.counters.withLock { $0[name]?.ownsLease = true }
        let session = TargetSession(self, due, token: command.lease.token, acquiredAt: requestedAt)
        feed.observe(name) { session.update($0, $1) }
        return session
    }

    /// A session never throws, so each one arrives here as finished.
    mutating func record(_ attempt: LeaseAttempt<TargetSession>) async {
        switch attempt {
        case .notAcquired: break
        case .failed(_, let error):
            context.logger.debug(
                "cannot take a target's lease",
                metadata: ["target": "\(name)", "error": "\(error)"])
            await context.clocks.pause(DeliveryLimits.renewalPause)
        case .finished(_, let end):
            standBy()
            context.counters.withLock { [name] in $0[name]?.ownsLease = false }
            context.logger.log(
                level: end == .idle ? .debug : .info, "this gateway stopped delivering to a target",
                metadata: ["target": "\(name)", "reason": "\(end.rawValue)"])
            claim = LeaseClaim(gateway: context.gateway, hasStalled: end == .stalled)
        }
        context.relist.signal()
        await context.clocks.pause(DeliveryLimits.pollPause)
    }

    private func standBy() { feed.observe(name) { [wakeup] _, _ in wakeup.signal() } }
}
