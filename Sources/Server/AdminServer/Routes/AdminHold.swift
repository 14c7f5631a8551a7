import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import S3

/// Shows, sets and releases the hold, the cluster-wide pause of all background deletion.
struct AdminHold: AdminHandlers {
    /// The longest text that the catalogue stores.
    static let reasonBytesMax = 255

    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.hold.show) { _ in try await status() }
        router.on(adminAPI.hold.set) { try await set($0.body()) }
        router.on(adminAPI.hold.release) { _ in try await release() }
        router.on(adminAPI.hold.acceptRollback) { _ in try await accept() }
    }

    private func status() async throws -> HoldStatus {
        if context.follower.isFresh { return watched }
        let survey = await ClusterSurvey.take(context.pool, context.follower)
        guard survey.state.cluster != nil else { throw S3Error.noContact }
        var status = HoldStatus(
            hold: HoldReport(survey.state.hold), unresolvedRollback: survey.unresolvedRollback)
        status.isStale = survey.isStale ? true : nil
        return status
    }

    private var watched: HoldStatus { HoldStatus(hold: HoldReport(context.follower.state.hold)) }

    static func reason(in request: NewHold) throws(S3Error) -> String {
        let reason = request.reason ?? ""
        guard reason.utf8.count <= reasonBytesMax, reason.printable == reason else {
            throw S3Error(
                .invalidRequest,
                "A reason has at most \(reasonBytesMax) bytes of UTF-8, and no control or "
                    + "invisible characters.")
        }
        return reason
    }

    private func set(_ request: NewHold) async throws -> HoldStatus {
        let reason = try Self.reason(in: request)
        let revision = try await context.system.propose(.setHold(.with { $0.reason = reason }))
        context.logger.notice("hold set by an operator", metadata: ["reason": "\(reason)"])
        try await context.waitUntilInEffect(revision)
        return watched
    }

    private func release() async throws -> ReleasedHold {
        let seen = context.follower.state
        let revision = try await context.system.propose(
            .releaseHold(.with { $0.timeline = seen.timeline }))
        context.logger.notice(
            "hold released by an operator", metadata: ["was.set": "\(seen.hold.isSet)"])
        try await context.waitUntilInEffect(revision)
        return ReleasedHold(released: HoldReport(seen.hold))
    }

    private func accept() async throws -> HoldStatus {
        let survey = try await context.surveyWithLeader()
        guard survey.unresolvedRollback != nil else {
            let hold = survey.state.hold
            // A repeated request.
            if hold.isSet, hold.cause == .rollback { return HoldStatus(hold: HoldReport(hold)) }
            throw S3Error(
                .invalidRequest,
                "There is no rollback to accept: the cluster is not waiting for a decision about "
                    + "an older catalogue.")
        }
        let revision = try await context.control(.acceptRollback)
        context.logger.warning("catalogue rollback accepted by an operator")
        try await context.waitUntilInEffect(revision)
        return watched
    }
}

extension HoldReport {
    /// - Returns: `nil` unless the hold is set.
    init?(_ hold: ProtoHold) {
        guard hold.isSet else { return nil }
        let cause =
            switch hold.cause {
            case .operator: "operator"
            case .rollback: "rollback"
            case .restore: "restore"
            case .recover: "recover"
            case .UNRECOGNIZED: "unknown"
            }
        self.init(cause: cause, reason: hold.reason, setMilliseconds: hold.setMs)
    }
}
