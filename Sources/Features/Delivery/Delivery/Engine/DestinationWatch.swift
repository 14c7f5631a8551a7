import Core
import Logging
import Messages

/// Has the destinations of one replication target checked while nothing is sent to them, so that
/// their loss does not go unnoticed. The target's preferred gateway does that, without the lease.
struct DestinationWatch {
    let target: String
    let context: DeliveryContext
    let feed: ConsumerFeed

    /// Runs until cancelled.
    func run() async {
        var (revision, dueAt): (UInt64, UInt64) = (0, 0)
        while await context.clocks.pause(DeliveryLimits.directoryPause) {
            guard let current = activeTarget,
                current.revision != revision || context.clocks.now >= dueAt
            else { continue }
            await check(current)
            revision = current.revision
            dueAt = context.clocks.now + DeliveryLimits.watchPause
        }
    }

    private var activeTarget: ProtoTarget? {
        let listing = context.listing
        let state = context.follower.state
        guard let current = listing.targets[target]?.target, current.type == .s3, !current.isPaused,
            listing.preferred[target] == context.gateway, listing.isCurrent(in: state),
            context.canWork, context.follower.isFresh
        else { return nil }
        return current
    }

    private func check(_ current: ProtoTarget) async {
        // A delivery reports an invalid definition.
        guard let handler = try? context.makeHandler(current) else { return }
        for (_, consumer) in feed.consumers(of: target)
        where !consumer.hasWork && !consumer.progress.isClosed
            && current.allows(account: UserName.user(ofOwner: consumer.spec.bucketOwner))
        {
            guard activeTarget?.revision == current.revision, !Task.isCancelled else { break }
            guard let reason = await handler.watch(consumer) else { continue }
            context.logger.debug(
                "cannot check a replication destination",
                metadata: ["target": "\(target)", "reason": "\(reason)"])
        }
        await handler.close()
    }
}
