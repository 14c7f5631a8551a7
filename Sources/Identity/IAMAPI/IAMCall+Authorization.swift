import Core
import IAM
import Messages
import S3

/// Whether a request may run, and what the audit log records about it.
package struct IAMAuthorization {
    package let resource: String
    /// The policy, user or key that is tied to the resource, or its new ARN.
    package let related: String?
    /// The last one that was checked.
    package var action: String
    package var decision: AccessDecision
    /// `nil` if the request is allowed. The cluster's rules may refuse what policies allow.
    package var refusal: S3Error?
}

extension IAMCall {
    package func authorize() -> IAMAuthorization {
        let entity = existingTarget
        let resource = entity?.arn ?? requestedResource
        let keys = conditionKeys(of: entity)
        var result = IAMAuthorization(
            resource: resource, related: related(to: entity), action: action.policyName,
            decision: decide(action.policyName, on: resource, keys: keys))
        if result.decision.isAllowed, let entity, renamed(entity).arn != resource {
            result.decision = decide(result.action, on: renamed(entity).arn, keys: keys)
        }
        if result.decision.isAllowed, action.verb == .create, !request.tags.isEmpty {
            let tagging = "iam:Tag\(action.kind.noun)"
            let decision = decide(tagging, on: resource, keys: keys)
            if !decision.isAllowed { (result.action, result.decision) = (tagging, decision) }
        }
        if account.name != caller.account, !caller.clusterRight(for: action).isAllowed {
            let others = action.isRead ? " or \(AdminAction.listIdentities.name)" : ""
            result.refusal = S3Error(
                .accessDenied, "Acting in another account needs a cluster administrator\(others).")
        } else if !result.decision.isAllowed {
            result.refusal = S3Error(.accessDenied, "\(result.action) is \(result.decision).")
        } else if caller.needsAdministrator(for: action, on: entity, in: account.name),
            !caller.authorizer.isAdministrator
        {
            result.refusal = S3Error(
                .accessDenied,
                "\(action.policyName) in the built-in account needs a cluster administrator, "
                    + "because it could grant cluster rights.")
        }
        return result
    }

    private func decide(_ name: String, on arn: String, keys: [String: [String]]) -> AccessDecision
    {
        caller.decide(name, for: action, on: arn, in: account.name, keys: keys)
    }

    /// `nil` if the target does not exist. Only an authorized caller is told why.
    private var existingTarget: IAMEntity? {
        guard action.kind != .unknown, action.verb != .create, action.verb != .list else {
            return nil
        }
        if action.kind == .user { return try? userOrAccount() }
        return try? selected(action.kind)
    }

    private var requestedResource: String {
        let kind = action.kind
        if kind == .unknown { return "*" }
        if action.verb == .list { return arn(kind.arnType + (request["PathPrefix"] ?? "/")) }
        if action.verb == .create {
            return arn("\(kind.arnType)\(request["Path"] ?? "/")\((try? newName()) ?? "")")
        }
        guard let text = request[kind.selector] else { return arn("root") }
        guard kind.isSelectedByARN else { return arn("\(kind.arnType)/\(text)") }
        return arn(kind.arnType + (EntityARN(text).map { $0.path + $0.name } ?? "/"))
    }

    private var attachedPolicyARN: String? {
        guard action.verb == .attach || action.verb == .detach else { return nil }
        return (try? selected(.policy))?.arn ?? request["PolicyArn"]
    }

    private func conditionKeys(of entity: IAMEntity?) -> [String: [String]] {
        var keys: [String: [String]] = [:]
        let stored = entity?.tags ?? []
        for tag in stored {
            keys["aws:ResourceTag/\(tag.key)"] = [tag.value]
            keys["iam:ResourceTag/\(tag.key)"] = [tag.value]
        }
        for tag in request.tags { keys["aws:RequestTag/\(tag.key)"] = [tag.value] }
        // A request also replaces or removes the tags whose keys differ from its own only in case.
        let affected = stored.filter(isNamed).map(\.key)
        let names = Set(namedTagKeys + affected)
        if !names.isEmpty { keys["aws:TagKeys"] = names.sorted() }
        keys["iam:PolicyARN"] = attachedPolicyARN.map { [$0] }
        return keys
    }

    private func related(to entity: IAMEntity?) -> String? {
        switch action.verb {
        case .attach, .detach: attachedPolicyARN
        case .addMember, .removeMember: (try? selected(.user))?.arn ?? request["UserName"]
        case .putInline, .getInline, .deleteInline: request["PolicyName"]
        // An unknown id may be a secret that was pasted into the wrong place.
        case .updateKey, .deleteKey, .getLastUse: keys[request.text("AccessKeyId")]?.id
        case .update: entity.flatMap { renamed($0).arn == $0.arn ? nil : renamed($0).arn }
        default: request["VersionId"] ?? request["ClientID"]
        }
    }
}
