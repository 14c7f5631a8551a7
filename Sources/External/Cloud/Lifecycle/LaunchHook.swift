import Synchronization

/// A cloud hook that keeps a new instance out of service until its node completes the hook.
package protocol LaunchHook: Sendable {
    func state() async throws(CloudError) -> LaunchState
    /// Restarts the hook's timeout.
    func heartbeat() async throws(CloudError)
    /// Puts the instance into service.
    func complete() async throws(CloudError)
}

package enum LaunchState: Sendable, Equatable {
    /// The hook has not begun yet.
    case pending
    case waiting
    /// The launch was completed or abandoned, with the cloud's name for the instance's state.
    case over(String)
}

/// A lifecycle hook on `autoscaling:EC2_INSTANCE_LAUNCHING`.
///
/// The metadata service reports `InService` both during the hook and after it, so the state comes
/// from Auto Scaling.
package final class AWSLaunchHook: LaunchHook {
    private let client: AWSClient
    private let name: String
    private let known = Mutex<AWSAutoScaling.Hook?>(nil)

    package init(client: AWSClient, name: String) {
        self.client = client
        self.name = name
    }

    package func state() async throws(CloudError) -> LaunchState {
        Self.state(of: try await lookUp().lifecycleState)
    }

    static func state(of lifecycleState: String) -> LaunchState {
        switch lifecycleState {
        case "Pending": .pending
        case "Pending:Wait": .waiting
        default: .over(lifecycleState)
        }
    }

    package func heartbeat() async throws(CloudError) {
        try await client.heartbeat(try await hook(), client.shell.round())
    }

    package func complete() async throws(CloudError) {
        try await client.complete(try await hook(), .safe, client.shell.round())
    }

    private func hook() async throws(CloudError) -> AWSAutoScaling.Hook {
        if let hook = known.withLock({ $0 }) { return hook }
        return try await lookUp().hook
    }

    private func lookUp() async throws(CloudError) -> (
        hook: AWSAutoScaling.Hook, lifecycleState: String
    ) {
        let deadline = client.shell.round()
        let identity = try await client.identity(deadline)
        guard let member = try await client.groupMember(identity, deadline) else {
            throw .notFound("an Auto Scaling group of this instance")
        }
        let hook = AWSAutoScaling.Hook(
            name: name, group: member.group, instanceID: identity.instanceID)
        known.withLock { $0 = hook }
        return (hook, member.lifecycleState)
    }
}
