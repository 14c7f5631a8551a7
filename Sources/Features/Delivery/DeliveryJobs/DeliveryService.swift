import Access
import ClusterClient
import ClusterView
import Delivery
import Jobs
import Messages
import Replication

/// Notifications and bucket replication on one gateway.
package final class DeliveryService: Worker {
    package let log: ChangeLog
    package let targets: TargetDirectory
    private let handlers: ChangeHandlers
    private let engine: DeliveryEngine

    package init(_ context: any JobContext, keys: AccessKeys, keyCheck: EncryptionKeyCheck) {
        let follower = context.follower
        log = ChangeLog(catalogue: context.catalogue, follower: follower)
        targets = TargetDirectory(system: context.system, follower: follower, keys: keys)
        handlers = ChangeHandlers(context: context, log: log)
        engine = DeliveryEngine(
            gateway: context.pool.identity.node, follower: follower, catalogue: context.catalogue,
            logger: context.logger, isReady: { keyCheck.refusal == nil },
            makeHandler: { [targets, handlers] target throws(InvalidTarget) in
                try handlers.make(for: try targets.decrypt(target))
            })
    }

    package func run() async { await engine.run() }

    /// Hands this gateway's targets over to the others.
    package func stop() async { await engine.stop() }

    /// By target name.
    package var counters: [String: DeliveryCounters] { engine.counters }

    /// Validates the definition, without I/O. The caller closes the handler.
    package func handler(for target: TargetDefinition) throws(InvalidTarget) -> any ChangeHandler {
        try handlers.make(for: target)
    }

    /// For the checks that an operator asks for.
    package func replication(to target: ProtoTarget) throws(InvalidTarget) -> ReplicationHandler {
        try handlers.replication(to: try targets.decrypt(target))
    }
}
