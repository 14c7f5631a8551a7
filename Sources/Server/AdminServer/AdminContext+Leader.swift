import Access
import ClusterClient
import ClusterView
import Core
import Messages
import NIOCore
import S3

/// Requests to the system leader that do not depend on this gateway's watch.
extension AdminContext {
    /// Allows for one leader election, and for raising the feature version of every range.
    private static let controlDeadline = TimeAmount.seconds(20)
    private static let surveyPause = Duration.milliseconds(200)

    /// Takes a survey whose state includes everything committed before the call. It waits for an
    /// election, but only while this gateway stays in contact with the cluster.
    ///
    /// - Throws: 503 if no system leader responds, or this gateway does not catch up with it.
    func surveyWithLeader() async throws -> ClusterSurvey {
        let end: UInt64 = clocks.monotonic.milliseconds + ClusterViewLimits.staleAfterMilliseconds
        var survey: ClusterSurvey = await ClusterSurvey.take(pool, follower)
        while !survey.isCurrent, survey.isFresh, clocks.monotonic.milliseconds < end {
            try await clocks.sleep(for: Self.surveyPause)
            survey = await ClusterSurvey.take(pool, follower)
        }
        guard survey.leader != nil else {
            throw S3Error(
                .serviceUnavailable,
                "No leader of the system range answers this gateway. See `dstnode status`.")
        }
        guard survey.isCurrent else { throw S3Error.noContact }
        return survey
    }

    /// Sends an operator's action to the system leader.
    ///
    /// - Returns: The system range's revision afterwards.
    func control(_ action: ProtoControlRequest.Action) async throws(S3Error) -> UInt64 {
        let reply: ProtoControlReply
        do {
            reply = try await follower.client().call(
                .control, ProtoControlRequest.with { $0.action = action }, leaderOf: .system,
                deadline: pool.now + Self.controlDeadline)
        } catch {
            throw S3Error(.serviceUnavailable, "The leader did not confirm the request: \(error).")
        }
        guard reply.refusal.isEmpty else {
            throw S3Error(.invalidRequest, "The leader refused: \(reply.refusal).")
        }
        return reply.revision
    }

    /// Returns once this gateway has applied a committed revision, and no gateway serves requests
    /// from an older one.
    func waitUntilInEffect(_ revision: UInt64) async throws {
        try await follower.waitForGateways(toApply: revision)
        let isApplied = await follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.revision >= revision
        }
        guard isApplied else {
            throw S3Error(
                .serviceUnavailable,
                "The change is committed, but this gateway has not received it yet. See "
                    + "`dstnode status`.")
        }
    }
}
