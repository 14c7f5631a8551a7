import Access
import AdminAPI
import Core
import IAM
import IAMAPI
import Messages
import S3

/// Explains the actions that are not S3's.
extension AdminPolicy {
    func explainService(_ query: PolicyExplainRequest) async throws -> PolicyExplanation {
        let name = query.action.lowercased()
        let caller = try await caller(of: query)
        let facts = try facts(of: query, nil, by: caller)
        let resource = query.resource ?? "*"
        if let action = AdminAction.allCases.first(where: { $0.name.lowercased() == name }) {
            guard resource == "*" else {
                throw S3Error(.invalidRequest, "\(action.name) takes no resource.")
            }
            let (deciding, decision) = AdminRights.decide(action, by: authorizer(of: caller, facts))
            var explanation = caller.explanation(of: action.name, on: resource, decision) {
                $0.explain(.admin(deciding), in: facts)
            }
            if deciding != action {
                explanation.notes = ["An administrator also needs \(deciding.name)."]
            }
            return explanation
        }
        if let action = IAMAction(policyName: name) {
            return try await explain(action, on: resource, by: caller, facts)
        }
        if name == "sts:assumerole" {
            return try await explain(assuming: resource, by: caller, facts)
        }
        if name == RuleAuthor.useTarget.lowercased() {
            guard resource.hasPrefix("arn:dstorage:") else {
                throw S3Error(.invalidRequest, "\(RuleAuthor.useTarget) takes a target's ARN.")
            }
            let decision = authorizer(of: caller, facts).decide(usingTarget: resource)
            let request = ServiceRequest(RuleAuthor.useTarget, on: resource, caller: nil)
            var explanation = caller.explanation(of: RuleAuthor.useTarget, on: resource, decision) {
                $0.explain(request, in: facts)
            }
            explanation.notes = ["Whether the target is open to the account is not checked."]
            return explanation
        }
        guard
            let action = ["kms:Decrypt", "kms:GenerateDataKey"].first(where: {
                $0.lowercased() == name
            })
        else {
            throw S3Error(
                .invalidRequest,
                "The action is unknown. Give one such as s3:GetObject, iam:GetUser, "
                    + "sts:AssumeRole, kms:Decrypt or admin:GetStatus.")
        }
        guard resource.hasPrefix("arn:aws:kms:") else {
            throw S3Error(.invalidRequest, "\(action) takes arn:aws:kms:REGION:ACCOUNT:key/NAME.")
        }
        let denial = authorizer(of: caller, facts).explicitDenial(
            serviceAction: action, on: resource)
        let request = ServiceRequest(action, on: resource, caller: caller.requester.user)
        var explanation = caller.explanation(of: action, on: resource, denial ?? .anyUser) {
            $0.explain(request, in: facts)
        }
        explanation.notes = [
            "It needs no Allow. Whether the key exists and is usable is not checked."
        ]
        return explanation
    }

    private func explain(
        _ action: IAMAction, on resource: String, by caller: Caller, _ facts: PolicyContext
    ) async throws -> PolicyExplanation {
        var facts = facts
        let (account, arn, entity) = try await locate(resource, for: caller, &facts)
        let authorizer = authorizer(of: caller, facts)
        let signer = IAMCaller(
            account: caller.requester.user ?? account,
            user: caller.iam?.kind == .user ? caller.iam?.id : nil,
            managesAccount: caller.requester.managesAccount,
            isUnrestrictedKey: caller.isUnrestrictedKey, authorizer: authorizer)
        let decision = signer.decide(
            action.policyName, for: action, on: arn, in: account, keys: [:])
        let request = ServiceRequest(action.policyName, on: arn, caller: caller.requester.user)
        var explanation = caller.explanation(of: action.policyName, on: arn, decision) {
            $0.explain(request, in: facts)
        }
        if explanation.isAllowed, !authorizer.isAdministrator,
            signer.needsAdministrator(for: action, on: entity, in: account)
        {
            explanation.isAllowed = false
            explanation.reason =
                "denied: this change in the built-in account needs an administrator"
        }
        return explanation
    }

    private func explain(assuming resource: String, by caller: Caller, _ facts: PolicyContext)
        async throws -> PolicyExplanation
    {
        var facts = facts
        let action = "sts:AssumeRole"
        guard let role = try await locate(resource, for: caller, &facts).entity, role.kind == .role
        else {
            throw S3Error(.noSuchEntity, "\(action) takes the ARN of a role that exists.")
        }
        facts.resourceOwner = role.account
        let trust = try Policy(Array(role.trustPolicy.utf8), kind: .trust)
        let decision = authorizer(of: caller, facts).decide(
            assumingRole: role.arn, of: role.account, trust: trust)
        let request = ServiceRequest(
            action, on: role.arn, caller: caller.requester.user, owner: role.account)
        var explanation = caller.explanation(
            of: action, on: role.arn, decision, with: ("trust", trust)
        ) {
            $0.explain(request, in: facts)
        }
        explanation.notes = try await notes(on: trust, "trust", of: role.account)
        return explanation
    }

    /// What an IAM ARN names. The tags of an entity that exists become condition keys.
    private func locate(_ resource: String, for caller: Caller, _ facts: inout PolicyContext)
        async throws
        -> (account: String, arn: String, entity: IAMEntity?)
    {
        let own = caller.requester.user ?? UserName.builtIn
        if resource == "*" { return (own, resource, nil) }
        let fields = resource.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard fields.count == 6, resource.hasPrefix("arn:aws:iam::") else {
            throw S3Error(.invalidRequest, "Give an ARN such as arn:aws:iam::ACCOUNT:role/NAME.")
        }
        let accountName = ["", "aws"].contains(fields[4]) ? own : String(fields[4])
        guard let account = context.access.account(nameOrID: accountName) else {
            throw S3Error(.noSuchUser)
        }
        let entities = try await context.access.directory()[account: account]
        let entity = EntityARN(resource).flatMap(entities.entity(at:))
        for tag in entity?.tags ?? [] {
            for service in ["aws", "iam"] {
                facts.serviceKeys["\(service):ResourceTag/\(tag.key)"] = [tag.value]
            }
        }
        return (
            account, entity?.arn ?? "arn:aws:iam::\(AccountID.of(account)):\(fields[5])", entity
        )
    }
}
