import S3

package enum AdminRights {
    /// Decides an admin action. `administer` needs all of an administrator's actions, so the result
    /// names the first one that the caller lacks.
    package static func decide(
        _ action: AdminAction, by authorizer: Authorizer
    ) -> (action: AdminAction, decision: AccessDecision) {
        let decision = authorizer.decide(action)
        guard action == .administer, decision.isAllowed else { return (action, decision) }
        let all = AdminAction.ofAdministrator.map { (action: $0, decision: authorizer.decide($0)) }
        return all.first { !$0.decision.isAllowed } ?? (action, decision)
    }
}
