import ClusterClient
import ClusterView
import Delivery
import EventSinks
import Jobs
import Messages
import Notifications
import Replication

/// Creates the handler for each type of target.
struct ChangeHandlers: Sendable {
    let context: any JobContext
    let log: ChangeLog

    func make(for target: TargetDefinition) throws(InvalidTarget) -> any ChangeHandler {
        switch target.record.type {
        case .webhook, .nats, .redis, .kafka:
            return NotificationHandler(
                sink: try EventSinkFactory.make(target), region: context.region)
        case .s3: return try replication(to: target)
        case .unknown, .UNRECOGNIZED:
            throw InvalidTarget("This gateway does not know the target's type. Upgrade it.")
        }
    }

    func replication(to target: TargetDefinition) throws(InvalidTarget) -> ReplicationHandler {
        let follower = context.follower
        return try ReplicationHandler(target, objects: context.objects, log: log) {
            follower.state.timeline
        }
    }
}
