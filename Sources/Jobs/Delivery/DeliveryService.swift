import Access
import ClusterClient
import ClusterView
import Delivery
import Messages

/// Notifications and bucket replication on one gateway.
package final class DeliveryService: Sendable {
    package let log: ChangeLog
    package let targets: TargetDirectory
    private let handlers: ChangeHandlers

    init(_ context: any JobContext, keys: AccessKeys) {
        let follower = context.follower
        log = ChangeLog(catalogue: context.catalogue, clocks: context.clocks) {
            follower.state.ranges.map(\.startBucket)
        }
        targets = TargetDirectory(system: context.system, follower: follower, keys: keys)
        handlers = ChangeHandlers(context: context, log: log)
    }

    /// By target name.
    package var counters: [String: DeliveryCounters] { [:] }

    /// Validates the definition, without I/O. The caller closes the handler.
    package func handler(for target: TargetDefinition) throws(InvalidTarget) -> any ChangeHandler {
        try handlers.make(for: target)
    }
}
