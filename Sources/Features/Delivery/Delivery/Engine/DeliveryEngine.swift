import ClusterClient
import ClusterView
import Core
import Logging
import Messages
import ObjectStore
import Synchronization

/// Delivers the change log to the targets whose lease this gateway holds. Without targets it only
/// waits for the cluster state to change.
package final class DeliveryEngine: Sendable {
    package typealias HandlerFactory =
        @Sendable (ProtoTarget) throws(InvalidTarget) -> any ChangeHandler

    private let context: DeliveryContext
    private let controllers = Mutex<[String: TargetController]>([:])

    /// To be created before the follower runs.
    ///
    /// - Parameter isReady: Whether this gateway may hold leases.
    package init(
        gateway: NodeID, follower: ClusterFollower, catalogue: any CatalogueClient, logger: Logger,
        isReady: @escaping @Sendable () -> Bool, makeHandler: @escaping HandlerFactory
    ) {
        context = DeliveryContext(
            gateway: gateway, follower: follower,
            system: AdminCatalogue(catalogue: catalogue, clocks: follower.clocks),
            log: ChangeLog(catalogue: catalogue, follower: follower), logger: logger,
            isReady: isReady, makeHandler: makeHandler)
        follower.observe { [weak context] in
            if let context, !context.listing.isCurrent(in: $0) { context.relist.signal() }
        }
    }

    /// By target name.
    package var counters: [String: DeliveryCounters] { context.counters.withLock { $0 } }

    /// Runs until cancelled.
    package func run() async {
        for await _ in context.relist.signals {
            while !(await context.readTargets()) {
                guard await context.clocks.pause(DeliveryLimits.directoryPause) else { return }
            }
            while !context.listing.targets.isEmpty, !Task.isCancelled { await runTimeline() }
        }
    }

    /// Releases this gateway's leases, so that others need not wait for them to expire.
    package func stop() async {
        context.isStopping.store(true, ordering: .relaxed)
        for controller in controllers.withLock({ $0 }).values { controller.wakeup.signal() }
        let deadline = context.clocks.now + 3 * DeliveryLimits.drainGrace
        while counters.values.contains(where: \.ownsLease), context.clocks.now < deadline {
            guard await context.clocks.pause(DeliveryLimits.pollPause) else { return }
        }
    }

    /// Returns when no target is left, or the catalogue has been restored: sequences and revisions
    /// then repeat, so nothing that was read may be kept.
    private func runTimeline() async {
        let (context, timeline) = (context, context.listing.timeline)
        let feed = ConsumerFeed(context.log, logger: context.logger)
        await withDiscardingTaskGroup { group in
            defer { group.cancelAll() }
            group.addTask { await QueueMaintenance(context: context, feed: feed).run() }
            group.addTask {
                repeat {
                    context.relist.signal()
                } while await context.clocks.pause(DeliveryLimits.directoryPause)
            }
            var ranges: Set<BucketID> = []
            for await _ in context.relist.signals {
                guard await context.readTargets() else { continue }
                let listing = context.listing
                guard listing.timeline == timeline, !listing.targets.isEmpty else { return }
                for range in context.log.ranges() where ranges.insert(range).inserted {
                    group.addTask { await feed.follow(range, isOurs: context.isOurs) }
                }
                for name in listing.targets.keys where controllers.withLock({ $0[name] == nil }) {
                    let controller = TargetController(
                        name: name, timeline: timeline, context: context, feed: feed)
                    controllers.withLock { $0[name] = controller }
                    group.addTask {
                        let watch = DestinationWatch(target: name, context: context, feed: feed)
                        await withDiscardingTaskGroup { own in
                            own.addTask { await watch.run() }
                            await controller.run()
                            own.cancelAll()
                        }
                        self.controllers.withLock { $0[name] = nil }
                    }
                }
                for controller in controllers.withLock({ $0 }).values { controller.wakeup.signal() }
            }
        }
    }
}

extension ChangeLog {
    package init(catalogue: any CatalogueClient, follower: ClusterFollower) {
        self.init(catalogue: catalogue, clocks: follower.clocks) {
            follower.state.ranges.map(\.startBucket)
        }
    }
}
