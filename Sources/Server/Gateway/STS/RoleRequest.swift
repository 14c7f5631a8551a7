import Audit
import Core
import Foundation
import IAM
import Messages
import S3

/// A request for a session of an existing role, by a key or by a web identity.
struct RoleRequest {
    let role: IAMEntity
    let request: STSRequest
    let tags: [(key: String, value: String)]

    /// Without details: a trust policy is not for the caller to see.
    static let untrusted = S3Error(
        .accessDenied, "The role does not exist, or its trust policy does not allow this request.")

    /// The session, if the trust policy allows it.
    ///
    /// - Parameter decide: Evaluates an action against the trust policy, with these condition keys.
    func authorize(
        now: WallTime, isChained: Bool = false, audit: RequestAudit?,
        decide: (_ action: String, Policy, [String: [String]]) -> AccessDecision
    ) throws(S3Error) -> ProtoRoleSession {
        var session = ProtoRoleSession(account: role.account, seconds: request.seconds, now: now)
        (session.role, session.name) = (role.id, request.sessionName)
        session.policy = Data(request.policy)
        session.tags = tags.map { tag in .with { ($0.key, $0.value) = tag } }
        try IAMSyntax.check(tags: session.tags)
        let trust = try Policy(Array(role.trustPolicy.utf8), kind: .trust)
        for action in (tags.isEmpty ? [] : ["sts:TagSession"]) + ["sts:\(request.action.rawValue)"]
        {
            let decision = decide(action, trust, conditionKeys)
            audit?.decided(action, decision)
            switch decision {
            case .notAllowed(.trustPolicy), .denied(.trustPolicy, _): throw Self.untrusted
            default: if !decision.isAllowed { throw decision.error(forAction: action) }
            }
        }
        let limit = isChained ? STSLimits.chainedSecondsMax : Int(role.maxSessionSeconds)
        guard request.seconds <= limit else {
            throw S3Error(
                .validationError,
                "DurationSeconds is \(request.seconds), and the limit is \(limit): "
                    + (isChained ? "that of role chaining." : "the role's MaxSessionDuration."))
        }
        return session
    }

    private var conditionKeys: [String: [String]] {
        var keys = ["sts:RoleSessionName": [request.sessionName], "aws:TagKeys": tags.map(\.key)]
        keys["sts:DurationSeconds"] = [String(request.seconds)]
        keys["sts:ExternalId"] = request.externalID.map { [$0] }
        for tag in tags { keys["aws:RequestTag/" + tag.key] = [tag.value] }
        for tag in role.tags {
            keys["aws:ResourceTag/" + tag.key] = [tag.value]
            keys["iam:ResourceTag/" + tag.key] = [tag.value]
        }
        return keys
    }
}

extension ProtoRoleSession {
    /// It ends on a whole second, as its response says.
    init(account: String, seconds: Int, now: WallTime) {
        self.init()
        self.account = account
        expiresMs = (now.milliseconds / 1000 + Int64(seconds)) * 1000
    }
}
