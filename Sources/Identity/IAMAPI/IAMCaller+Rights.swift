import Core
import IAM
import S3

/// The rules that requests and `dstnode policy explain` share.
extension IAMCaller {
    /// Decides the admin right that stands in for an `Allow` of this action in every account.
    func clusterRight(for action: IAMAction) -> AccessDecision {
        if action.isRead { return authorizer.decide(AdminAction.listIdentities) }
        let missing = AdminAction.ofAdministrator.first { !authorizer.decide($0).isAllowed }
        return authorizer.decide(missing ?? .administer)
    }

    /// - Parameter name: The action's own name, or that of another permission that it needs.
    package func decide(
        _ name: String, for action: IAMAction, on arn: String, in target: String,
        keys: [String: [String]]
    ) -> AccessDecision {
        let right = clusterRight(for: action)
        if right.isAllowed {
            return authorizer.explicitDenial(serviceAction: name, on: arn, keys: keys) ?? right
        }
        guard target == account else { return .otherAccount }
        return authorizer.decide(serviceAction: name, on: arn, keys: keys)
    }

    /// A user's new key has no more rights than its unrestricted one.
    package func needsAdministrator(for action: IAMAction, on entity: IAMEntity?, in target: String)
        -> Bool
    {
        guard target == UserName.builtIn, !action.isRead else { return false }
        guard action.changesKey, isUnrestrictedKey, let entity else { return true }
        return entity.id != user
    }
}

extension IAMAction {
    /// `iam:GetUser`, in any case.
    package init?(policyName: String) {
        let name = policyName.lowercased()
        guard let action = Self.byName.values.first(where: { $0.policyName.lowercased() == name })
        else { return nil }
        self = action
    }
}
