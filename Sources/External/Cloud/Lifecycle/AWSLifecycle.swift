import Core
import Foundation
import HTTPTransport
import Synchronization

/// Polls AWS for termination notices: Auto Scaling's target lifecycle state, and Spot interruptions
/// (Amazon EC2 Auto Scaling User Guide, "Retrieve the target lifecycle state through instance
/// metadata"; Amazon EC2 User Guide, "Spot Instance interruption notices").
package final class AWSLifecycle: LifecycleWatch {
    /// The name of the termination hook in the deployment templates.
    package static let hookName = "dst-terminating"

    private let client: AWSClient
    private let hookName: String
    private let hookTimeout: Duration
    private let hook = Mutex<AWSAutoScaling.Hook?>(nil)

    /// - Parameter hookTimeout: The hook's heartbeat timeout.
    package init(
        client: AWSClient, hookTimeout: Duration, hookName: String = AWSLifecycle.hookName
    ) {
        self.client = client
        self.hookTimeout = hookTimeout
        self.hookName = hookName
    }

    package var pollInterval: Duration { .seconds(5) }
    /// Short enough that two consecutive heartbeats may be lost.
    package var heartbeatPause: Duration? { min(.seconds(240), hookTimeout / 4) }

    /// Heartbeats extend a hook to 100 timeouts or 48 hours, whichever is shorter. One timeout is
    /// held back, because the hook began before this process saw the notice.
    var drainTimeMax: Duration { min(hookTimeout * 100, .seconds(48 * 3600)) - hookTimeout }

    package func poll() async throws(CloudError) -> LifecycleNotice? {
        let deadline = client.shell.round()
        let host = client.metadataHost
        let state = try await client.metadata(AWSMetadata.lifecyclePath, deadline)
        let spot = try await client.metadata(AWSMetadata.spotPath, deadline)
        if let notice = try Self.notice(spot: spot, host) { return notice }
        var notice = try Self.notice(state: state, host)
        notice?.deadline = WallTime(
            milliseconds: client.shell.clocks.wall.milliseconds
                + Int64(drainTimeMax.wholeMilliseconds))
        return notice
    }

    /// 404: the instance is in no group, or its state is not known yet.
    static func notice(
        state reply: OutboundResponse, _ host: String
    ) throws(CloudError) -> LifecycleNotice? {
        if reply.status == 404 { return nil }
        guard reply.isSuccess, let word = reply.textLine(max: 100) else {
            throw .unavailable(host, status: reply.status, detail: "", after: reply.retryAfter)
        }
        guard word == "Terminated" else { return nil }
        return LifecycleNotice(kind: .groupTermination, detail: "the target state is Terminated")
    }

    private struct SpotAction: Decodable {
        let action: String
        let time: String
    }

    /// 404: no interruption is planned.
    static func notice(
        spot reply: OutboundResponse, _ host: String
    ) throws(CloudError) -> LifecycleNotice? {
        if reply.status == 404 { return nil }
        guard reply.isSuccess else {
            throw .unavailable(host, status: reply.status, detail: "", after: reply.retryAfter)
        }
        let action = try JSONReply.decode(SpotAction.self, reply, from: host)
        // A hibernated or stopped instance keeps its disks, but its processes stop running.
        return LifecycleNotice(
            kind: .interruption, detail: "Spot: \(ErrorText.sanitized(action.action))",
            deadline: JSONReply.seconds(action.time).map { WallTime(milliseconds: $0 * 1000) })
    }

    package func heartbeat(_ notice: LifecycleNotice) async throws(CloudError) {
        guard notice.kind == .groupTermination else { return }
        let deadline = client.shell.round()
        try await client.heartbeat(try await knownHook(deadline), deadline)
    }

    package func acknowledge(
        _ notice: LifecycleNotice, _ result: LifecycleResult
    ) async throws(CloudError) {
        // A Spot interruption takes no acknowledgement.
        guard notice.kind == .groupTermination else { return }
        let deadline = client.shell.round()
        try await client.complete(try await knownHook(deadline), result, deadline)
    }

    private func knownHook(
        _ deadline: CloudDeadline
    ) async throws(CloudError) -> AWSAutoScaling.Hook {
        if let known = hook.withLock({ $0 }) { return known }
        let found = try await client.hook(hookName, deadline)
        hook.withLock { $0 = found }
        return found
    }
}
