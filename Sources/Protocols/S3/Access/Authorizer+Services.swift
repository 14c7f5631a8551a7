import Core

/// The actions of IAM, STS and KMS, and admin actions. `keys` are the request's own condition keys
/// by name, such as `iam:PolicyARN`.
extension Authorizer {
    /// An action on a resource that has no policy of its own.
    package func decide(
        serviceAction action: String, on arn: String, keys: [String: [String]] = [:]
    )
        -> AccessDecision
    {
        let service = action.prefix { $0 != ":" }.lowercased()
        guard let account = requester.user, service != "admin", service != "s3" else {
            return .noGrant
        }
        if requester.isRoot { return .rootKey }
        if service == "iam" {
            guard identityPolicies != nil || requester.managesAccount else {
                return .notAccountManager
            }
            let owner = ServiceRequest.fields(of: arn).dropFirst(4).first ?? ""
            guard
                ["", "aws"].contains(owner) || AccountID.matches(owner, account: account)
                    || isAdministrator
            else { return .otherAccount }
        }
        return decide(ServiceRequest(action, on: arn, caller: account), in: context(with: keys))
    }

    /// The `Deny` in the caller's own policies, for an action that needs no `Allow`.
    package func explicitDenial(
        serviceAction action: String, on arn: String, keys: [String: [String]] = [:]
    ) -> AccessDecision? {
        let request = ServiceRequest(action, on: arn, caller: requester.user)
        let context = context(with: keys)
        for denial in narrowing(request, in: context) {
            if case .denied = denial { return denial }
        }
        return identityPolicies?.decide(request, in: context).flatMap { $0.isAllowed ? nil : $0 }
    }

    package func decide(_ action: AdminAction) -> AccessDecision {
        if requester.isRoot { return .rootKey }
        guard identityPolicies != nil, requester.user == UserName.builtIn else {
            return .noClusterRights
        }
        return decide(.admin(action), in: context(with: [:], owner: UserName.builtIn))
    }

    /// ``RuleAuthor/useTarget``, by the caller's own policies.
    package func decide(usingTarget arn: String) -> AccessDecision {
        guard requester.user != nil else { return .noGrant }
        if isAdministrator { return requester.isRoot ? .rootKey : .administrator }
        // The fifth field of these ARNs is no account.
        let request = ServiceRequest(RuleAuthor.useTarget, on: arn, caller: nil)
        return decide(request, in: context(with: [:]))
    }

    /// Those of the caller's identity, key and session.
    var ownPolicies: [Policy] {
        (identityPolicies?.entries.map(\.policy) ?? [])
            + [requester.keyPolicy, requester.sessionPolicy].compactMap { $0 }
    }

    /// The root key, or a principal that is allowed every admin action in this request.
    package var isAdministrator: Bool {
        AdminAction.ofAdministrator.allSatisfy { decide($0).isAllowed }
    }

    /// Whether the caller may end the access of others. A gateway keeps capacity for such callers.
    package var mayRevoke: Bool { decide(.disableAccess).isAllowed }

    /// - Parameter account: The name of the role's account.
    package func decide(
        assumingRole arn: String, of account: String, trust: Policy, keys: [String: [String]] = [:],
        action: String = "sts:AssumeRole"
    ) -> AccessDecision {
        guard let caller = requester.user else { return .noGrant }
        let request = ServiceRequest(action, on: arn, caller: caller, owner: account)
        let context = context(with: keys, owner: account)
        let own = decide(request, in: context)
        let needed: (naming: PrincipalPattern.Match, otherwise: AccessDecision)
        switch own {
        case .accountKey where !requester.managesAccount && !requester.isRoot:
            needed = (.itself, .notAccountManager)
        case .notAllowed(.identityPolicies) where caller == account: needed = (.everyone, own)
        default:
            return own.isAllowed ? trust.trustDecision(request, context, naming: .account) : own
        }
        let decision = trust.trustDecision(request, context, naming: needed.naming)
        return decision == .notAllowed(by: .trustPolicy) ? needed.otherwise : decision
    }

    /// By the caller's own policies.
    private func decide(_ request: ServiceRequest, in context: PolicyContext) -> AccessDecision {
        if let denial = narrowing(request, in: context).first { return denial }
        guard let policies = identityPolicies else { return .accountKey }
        return policies.decide(request, in: context) ?? .notAllowed(by: .identityPolicies)
    }

    /// The denials by the key's policy and by the session policy.
    private func narrowing(_ request: ServiceRequest, in context: PolicyContext) -> [AccessDecision]
    {
        let policies: [(Policy?, AccessDecision.Source)] = [
            (requester.keyPolicy, .keyPolicy), (requester.sessionPolicy, .sessionPolicy),
        ]
        return policies.compactMap { policy, source in
            var budget = MatchBudget()
            switch policy?.evaluate(request, in: context, budget: &budget) {
            case .deny(let statement): return .denied(by: source, statement)
            case .noMatch: return .notAllowed(by: source)
            case .allow, nil: return nil
            }
        }
    }

    private func context(with keys: [String: [String]], owner: String? = nil) -> PolicyContext {
        var context = context
        context.serviceKeys.merge(keys) { $1 }
        context.resourceOwner = owner ?? context.resourceOwner ?? requester.user
        return context
    }
}
