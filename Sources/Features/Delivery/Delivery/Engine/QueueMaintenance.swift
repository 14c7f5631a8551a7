import Core
import Logging
import Messages
import ObjectStore

/// Copies a changed queue limit to the ranges, and queues refused versions again. Both are safe to
/// repeat, so a target's preferred gateway does them without the lease.
struct QueueMaintenance {
    let context: DeliveryContext
    let feed: ConsumerFeed

    /// Runs until cancelled.
    func run() async {
        var schedule = RetrySchedule()
        while await context.clocks.pause(DeliveryLimits.directoryPause) {
            let listing = context.listing
            guard context.follower.isFresh, listing.isCurrent(in: context.follower.state) else {
                continue
            }
            var active: [ConsumerKey: ProtoConsumer] = [:]
            for (name, state) in listing.targets where listing.preferred[name] == context.gateway {
                let consumers = feed.consumers(of: name)
                let limit = state.target.queueLimit
                let outdated = consumers.filter { $0.value.spec.queueBytesMax != limit }
                for range in Set(outdated.map(\.key.range)) {
                    do {
                        try await context.log.setQueueLimit(limit, of: name, in: range)
                    } catch { report(error) }
                }
                guard !state.target.isPaused else { continue }
                for (key, consumer) in consumers { active[key] = consumer }
            }
            for key in schedule.due(among: active, at: context.clocks.now) {
                do { try await context.log.control(key.address, .retry) } catch { report(error) }
            }
        }
    }

    /// A later round repeats the command.
    private func report(_ error: ObjectStoreError) {
        context.logger.debug("cannot update a change queue", metadata: ["error": "\(error.reason)"])
    }
}
