import Core
import HTTPTransport
import S3Base

/// Builds the requests that complete and extend lifecycle hooks (Amazon EC2 Auto Scaling API
/// Reference, 2011-01-01).
enum AWSAutoScaling {
    static let groupTag = "aws:autoscaling:groupName"

    /// Identifies one lifecycle hook of an Auto Scaling group, and the instance that it holds.
    package struct Hook: Sendable, Equatable {
        package var name: String
        package var group: String
        package var instanceID: String

        package init(name: String, group: String, instanceID: String) {
            self.name = name
            self.group = group
            self.instanceID = instanceID
        }
    }

    static func complete(
        _ endpoint: HTTPEndpoint, _ hook: Hook, _ result: LifecycleResult
    ) -> OutboundRequest {
        request(
            endpoint, "CompleteLifecycleAction", hook,
            [("LifecycleActionResult", result == .safe ? "CONTINUE" : "ABANDON")])
    }

    static func heartbeat(_ endpoint: HTTPEndpoint, _ hook: Hook) -> OutboundRequest {
        request(endpoint, "RecordLifecycleActionHeartbeat", hook, [])
    }

    /// An instance's membership in its Auto Scaling group.
    struct Member: Equatable {
        var group: String
        /// `Pending:Wait`, `InService` and so on.
        var lifecycleState: String
    }

    static func describe(_ endpoint: HTTPEndpoint, instanceID: String) -> OutboundRequest {
        let parameters = [
            ("Action", "DescribeAutoScalingInstances"), ("Version", "2011-01-01"),
            ("InstanceIds.member.1", instanceID),
        ]
        return AWSSigning.query(endpoint, parameters, replyBytesMax: CloudLimits.metadataBytesMax)
    }

    /// - Returns: `nil` if no group lists the instance.
    static func member(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> Member? {
        guard let root = try? XMLReader.read(reply.body),
            let result = root.child("DescribeAutoScalingInstancesResult")
        else { throw .malformed(host, what: "no DescribeAutoScalingInstancesResult") }
        guard let item = result.child("AutoScalingInstances")?.child("member") else { return nil }
        guard let group = item.text(of: "AutoScalingGroupName"),
            let state = item.text(of: "LifecycleState")
        else { throw .malformed(host, what: "no group or lifecycle state") }
        return Member(group: group, lifecycleState: ErrorText.sanitized(state))
    }

    private static func request(
        _ endpoint: HTTPEndpoint, _ action: String, _ hook: Hook, _ more: [(String, String)]
    ) -> OutboundRequest {
        let parameters = [
            ("Action", action), ("Version", "2011-01-01"), ("LifecycleHookName", hook.name),
            ("AutoScalingGroupName", hook.group), ("InstanceId", hook.instanceID),
        ]
        return AWSSigning.query(
            endpoint, parameters + more, replyBytesMax: CloudLimits.metadataBytesMax)
    }
}

extension AWSClient {
    /// Looks up the hook that holds this instance. The group's name comes from the tag that Auto
    /// Scaling sets.
    ///
    /// - Throws: ``CloudError/notFound(_:)`` if the instance is in no group.
    func hook(_ name: String, _ deadline: CloudDeadline) async throws(CloudError)
        -> AWSAutoScaling.Hook
    {
        guard let own = try await ownInstance(deadline),
            let group = own.tags[AWSAutoScaling.groupTag]
        else { throw .notFound("an Auto Scaling group of this instance") }
        return AWSAutoScaling.Hook(name: name, group: group, instanceID: own.id)
    }

    func groupMember(
        _ identity: CloudIdentity, _ deadline: CloudDeadline
    ) async throws(CloudError) -> AWSAutoScaling.Member? {
        let endpoint = shell.endpoints.autoScaling(identity.region)
        let (reply, _) = try await signed(
            AWSAutoScaling.describe(endpoint, instanceID: identity.instanceID),
            service: "autoscaling", region: identity.region,
            permission: "autoscaling:DescribeAutoScalingInstances", deadline)
        return try AWSAutoScaling.member(reply, endpoint.authority)
    }

    func complete(
        _ hook: AWSAutoScaling.Hook, _ result: LifecycleResult, _ deadline: CloudDeadline
    ) async throws(CloudError) {
        let region = try await identity(deadline).region
        _ = try await signed(
            AWSAutoScaling.complete(shell.endpoints.autoScaling(region), hook, result),
            service: "autoscaling", region: region,
            permission: "autoscaling:CompleteLifecycleAction", deadline)
    }

    func heartbeat(
        _ hook: AWSAutoScaling.Hook, _ deadline: CloudDeadline
    ) async throws(CloudError) {
        let region = try await identity(deadline).region
        _ = try await signed(
            AWSAutoScaling.heartbeat(shell.endpoints.autoScaling(region), hook),
            service: "autoscaling", region: region,
            permission: "autoscaling:RecordLifecycleActionHeartbeat", deadline)
    }
}
