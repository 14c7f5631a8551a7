import ClusterView
import Core
import Logging
import Messages
import Synchronization

/// Takes one target's lease when there is work, and runs a ``TargetSession`` while it holds it.
struct TargetController: Sendable {
    let name: String
    let timeline: UInt64
    let context: DeliveryContext
    let feed: ConsumerFeed
    /// Signalled after each listing of the targets, and each change of this one's consumers.
    let wakeup = Wakeup()

    /// Returns when the target is gone, or the task is cancelled.
    func run() async {
        var claim = LeaseClaim(gateway: context.gateway)
        standBy()
        defer { feed.observe(name, nil) }
        for await _ in wakeup.signals {
            let listing = context.listing
            guard let state = listing.targets[name], !Task.isCancelled else { return }
            // Only a holder can clear what a former one has left: its name, or a failure.
            let hasWork =
                !state.lease.holder.isEmpty || !state.health.failure.isEmpty
                || feed.hasWork(for: name)
            let mayWork = !state.target.isPaused && context.canWork && context.follower.isFresh
            let isDue = claim.isDue(
                state.lease, hasWork: hasWork && mayWork,
                isPreferred: listing.preferred[name] == context.gateway, at: context.clocks.now)
            guard isDue else { continue }
            if let end = await hold(state) {
                claim = LeaseClaim(gateway: context.gateway, hasStalled: end == .stalled)
            }
            context.relist.signal()
            await context.clocks.pause(DeliveryLimits.pollPause)
        }
    }

    private func standBy() { feed.observe(name) { [wakeup] _, _ in wakeup.signal() } }

    /// - Returns: `nil` if it did not get the lease.
    private func hold(_ state: ProtoTargetState) async -> LeaseEnd? {
        var command = ProtoAcquireTarget()
        (command.name, command.lease) = (name, state.lease)
        command.lease.holder = context.gateway.data
        command.lease.token = max(1, Randomness.system.next())
        let askedAt = context.clocks.now
        do {
            guard try await context.changeLease(.acquireTarget(command)) else { return nil }
        } catch {
            context.logger.debug(
                "cannot take a target's lease",
                metadata: ["target": "\(name)", "error": "\(error)"])
            await context.clocks.pause(DeliveryLimits.renewalPause)
            return nil
        }
        context.counters.withLock { $0[name]?.isHolder = true }
        let session = TargetSession(self, state, token: command.lease.token, acquiredAt: askedAt)
        feed.observe(name) { session.update($0, $1) }
        let end = await session.run()
        standBy()
        context.counters.withLock { $0[name]?.isHolder = false }
        context.logger.log(
            level: end == .idle ? .debug : .info, "this gateway stopped delivering to a target",
            metadata: ["target": "\(name)", "reason": "\(end.rawValue)"])
        return end
    }
}
