import Access
import AdminAPI
import ClusterClient
import Core
import IAM
import Messages
import S3

/// Builds the caller and the condition keys that a `dstnode policy explain` request describes.
extension AdminPolicy {
    struct Caller {
        var requester = Requester(user: nil)
        var principal = PolicyPrincipal.anonymous
        /// A long-term key without a policy and without an expiry.
        var isUnrestrictedKey = false
        /// Why its requests fail before they are authorized.
        var refusal: String?

        var iam: IAMPrincipal? {
            if case .iam(let iam, _) = principal { iam } else { nil }
        }

        /// - Parameter resourcePolicy: Listed after the caller's own policies.
        func explanation(
            of action: String, on resource: String, _ decision: AccessDecision,
            with resourcePolicy: (String, Policy?)? = nil, outcomes: (Policy) -> [StatementOutcome]
        ) -> PolicyExplanation {
            var explanation = PolicyExplanation(
                action: action, resource: resource, user: requester.user,
                isAllowed: refusal == nil && decision.isAllowed,
                reason: refusal ?? decision.description)
            explanation.principal = iam?.arn
            var policies = [("key", requester.keyPolicy), ("session", requester.sessionPolicy)]
            for (source, policy) in requester.identityPolicies?.entries ?? [] {
                policies.append((source, policy))
            }
            if let resourcePolicy { policies.append(resourcePolicy) }
            for case (let source, let policy?) in policies {
                explanation.statements += outcomes(policy).map {
                    PolicyExplanation.Statement(
                        policy: source, statement: $0.statement.description,
                        effect: $0.isDeny ? "Deny" : "Allow", mismatch: $0.mismatch)
                }
            }
            return explanation
        }
    }

    func authorizer(of caller: Caller, _ facts: PolicyContext) -> Authorizer {
        Authorizer(
            requester: caller.requester, context: facts,
            blocksPublicAccess: context.access.blocksPublicAccess)
    }

    func caller(of query: PolicyExplainRequest) async throws -> Caller {
        guard query.role == nil ? query.sessionName == nil : query.iamUser == nil else {
            throw S3Error(
                .invalidRequest, "Give either an IAM user or a role; a session name needs a role.")
        }
        var caller: Caller
        switch (query.user ?? query.iamUser ?? query.role, query.accessKey) {
        case (nil, nil):
            guard query.sessionPolicy == nil else {
                throw S3Error(.invalidRequest, "An anonymous request has no session policy.")
            }
            return Caller()
        case (_, nil): caller = try await namedCaller(of: query)
        case (nil, let id?): caller = try await self.caller(withKey: id)
        default: throw S3Error(.invalidRequest, "Give either a user or an access key.")
        }
        if let text = query.sessionPolicy {
            caller.requester.sessionPolicy = try Policy(Array(text.utf8), kind: .session)
            (caller.requester.isRoot, caller.isUnrestrictedKey) = (false, false)
        }
        caller.requester.managesAccount =
            caller.requester.isRoot
            || caller.isUnrestrictedKey && caller.iam == nil
                && caller.requester.user != UserName.builtIn
        return caller
    }

    private func namedCaller(of query: PolicyExplainRequest) async throws -> Caller {
        guard let account = context.access.account(nameOrID: query.user ?? UserName.builtIn)
        else { throw S3Error(.noSuchUser) }
        var subject: IAMSubject?
        if let name = query.iamUser ?? query.role {
            let kind: ProtoEntityKind = query.role == nil ? .user : .role
            guard
                let entity = try await context.access.directory()[account: account].entity(
                    kind, named: name)
            else {
                throw S3Error(
                    .noSuchEntity,
                    "The account \(account) has no IAM \(kind.arnType) \(name.prefix(100).printable)."
                )
            }
            let session = ProtoRoleSession.with {
                ($0.account, $0.role, $0.name) = (
                    account, entity.id, query.sessionName ?? "explain"
                )
            }
            guard (1...64).contains(session.name.utf8.count) else {
                throw S3Error(.invalidRequest, "A session name has 1 to 64 bytes.")
            }
            subject = kind == .user ? .user(account: account, id: entity.id) : .session(session)
        }
        var caller = try await caller(in: account, subject, keyID: "")
        caller.isUnrestrictedKey = query.role == nil
        if !context.access.isEnabled(account: account) {
            caller.refusal = "denied: the user is disabled"
        }
        return caller
    }

    private func caller(withKey id: String) async throws -> Caller {
        guard let entry = keys.entry(id) else { throw S3Error(.noSuchAccessKey) }
        var caller = try await caller(
            in: entry.user, entry.iamUser.map { .user(account: entry.user, id: $0) }, keyID: id)
        caller.requester.isRoot = entry.isRoot
        caller.requester.keyPolicy = try await context.access.policy(
            ofKey: id, revision: entry.policyRevision)?.policy
        let expiry = entry.expiresMilliseconds
        caller.isUnrestrictedKey = entry.policyRevision == 0 && expiry == 0
        if !entry.isEnabled {
            caller.refusal = "denied: the \(entry.isUserDisabled ? "user" : "key") is disabled"
        } else if expiry != 0, context.clocks.wall.milliseconds >= expiry {
            caller.refusal = "denied: the key has expired"
        }
        return caller
    }

    private func caller(in account: String, _ subject: IAMSubject?, keyID: String) async throws
        -> Caller
    {
        var caller = Caller(
            requester: Requester(user: account), principal: .user(name: account, accessKeyID: keyID)
        )
        guard let subject else { return caller }
        let rights = try await context.access.rights(of: subject)
        var principal = rights.principal
        principal.isKeySelfNamed = context.follower.state.accessKeys[keyID]?.isSelfNamed == true
        caller.principal = .iam(principal, accessKeyID: keyID)
        caller.requester.identityPolicies = rights.policies
        return caller
    }

    /// - Parameter action: `nil` for one of another service.
    func facts(of query: PolicyExplainRequest, _ action: PolicyAction?, by caller: Caller)
        throws(S3Error) -> PolicyContext
    {
        var facts = PolicyContext(principal: caller.principal, now: context.clocks.wall)
        (facts.region, facts.resourceOwner) = (context.region, caller.requester.user)
        if caller.principal != .anonymous {
            facts.signature = .init(place: .header, isVersion4: true, signedAt: facts.requestTime)
        }
        if (query.sessionPolicy ?? query.role) != nil {
            facts.tokenIssueTime = facts.requestTime
        }
        if action == .putObject { facts.isObjectCreation = true }
        for (name, value) in query.conditions ?? [:] {
            if query.role != nil, let (provider, claim) = Self.claim(in: name),
                case .iam(var session, let key) = facts.principal
            {
                session.providerName = provider == "jwt" ? session.providerName ?? "" : provider
                session.claims[claim] = [value]
                facts.principal = .iam(session, accessKeyID: key)
            } else if action == nil, ConditionKey.isOfService(name) {
                facts.serviceKeys[name] = [value]
            } else if case (let key, let tag?)? = ConditionKey.parse(name),
                key != .existingObjectTag
            {
                let tags = (facts.requestTags?.tags ?? []) + [TagSet.Tag(key: tag, value: value)]
                facts.requestTags = try TagSet(tags, of: .object)
            } else if let key = ConditionKey(name: name), !key.namesCaller {
                guard key.accepts(value) else {
                    throw S3Error(
                        .invalidRequest, "The value of \(key.rawValue) has the wrong type.")
                }
                facts.overrides[key] = value
            } else {
                throw S3Error(
                    .invalidRequest,
                    "\(name.prefix(100).printable) is not a condition key that can be set.")
            }
        }
        return facts
    }

    /// The parts of `jwt:CLAIM` or `PROVIDER:CLAIM`.
    private static func claim(in key: String) -> (provider: String, name: String)? {
        let service = key.prefix { $0 != ":" }.lowercased()
        guard !["aws", "s3", "iam", "sts", "kms"].contains(service), ConditionKey.isOfService(key),
            let colon = service == "jwt" ? key.firstIndex(of: ":") : key.lastIndex(of: ":")
        else { return nil }
        return (key[..<colon].lowercased(), String(key[colon...].dropFirst()))
    }
}
