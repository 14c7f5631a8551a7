/// The sender of a request, with the policies that give and narrow its rights.
package struct Requester: Sendable {
    /// The account, also for an IAM principal. `nil`: anonymous.
    package var user: String?
    /// The root key itself, not temporary credentials derived from it.
    package var isRoot = false
    /// An account key that may call IAM, and assume the roles that trust its account.
    package var managesAccount = false
    /// `nil` unless it is an IAM principal.
    package var identityPolicies: IdentityPolicies?
    package var keyPolicy: Policy?
    package var sessionPolicy: Policy?

    package init(user: String?) { self.user = user }
}

/// The settings of a bucket that decide access.
package struct BucketRules: Sendable {
    package var owner: String
    package var policy: Policy?
    /// `nil`: private.
    package var acl: ACL?
    package var ownership: ObjectOwnership?
    package var blocks: PublicAccessBlock?

    package init(owner: String) { self.owner = owner }
}

/// What is known of the object or upload that an action is performed on.
package enum ObjectFacts: Equatable, Sendable {
    case unknown
    /// The request creates, replaces or deletes it, whatever is there.
    case new
    /// Without an ACL, it is private and belongs to the bucket's owner. Its tags are `nil` if it
    /// has some that were not read.
    case stored(ACL?, tags: TagSet? = .empty)
    case upload(initiator: String)
}

/// Decides the actions of one request. Pure. docs/access/policies.md states the rules in order.
package struct Authorizer: Sendable {
    package var requester: Requester
    package var context: PolicyContext
    /// The cluster's setting: no anonymous request, and every bucket's public access is blocked.
    package var blocksPublicAccess: Bool

    package init(requester: Requester, context: PolicyContext, blocksPublicAccess: Bool) {
        self.requester = requester
        self.context = context
        self.blocksPublicAccess = blocksPublicAccess
    }

    /// The decisions that need none of the bucket's settings, which may be unreadable.
    package func overridingDecision(for action: PolicyAction) -> AccessDecision? {
        if requester.isRoot, action.repairsAccess { return .rootRepair }
        if action.repairsAccess, isAdministrator { return .administratorRepair }
        if requester.user == nil, blocksPublicAccess { return .anonymousAccessBlocked }
        return nil
    }

    /// - Parameter bucket: `nil` for `s3:ListAllMyBuckets` and `s3:CreateBucket`.
    /// - Returns: `nil` if the decision depends on an object that is ``ObjectFacts/unknown``.
    package func decide(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules?,
        object: ObjectFacts
    ) -> AccessDecision? {
        if let decision = overridingDecision(for: action) { return decision }
        switch object {
        case .stored(_, let tags?) where !tags.isEmpty:
            var tagged = self
            tagged.context.existingTags = tags
            return tagged.decideByPolicies(action, on: resource, in: bucket, object: object)
        case .unknown, .stored(_, nil):
            if dependsOnTags(action, on: resource, in: bucket) { return nil }
        case .stored, .new, .upload: break
        }
        return decideByPolicies(action, on: resource, in: bucket, object: object)
    }

    private func decideByPolicies(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules?,
        object: ObjectFacts
    ) -> AccessDecision? {
        if let denial = denial(by: requester.keyPolicy, .keyPolicy, action, resource)
            ?? denial(by: requester.sessionPolicy, .sessionPolicy, action, resource)
        {
            return denial
        }
        guard let policies = identityPolicies else {
            return decideForAccount(action, on: resource, in: bucket, object: object)
        }
        let own = permission(by: policies, action, on: resource, in: bucket)
        guard own.isAllowed else { return own }
        switch decideForAccount(action, on: resource, in: bucket, object: object) {
        case .bucketOwner, .anyUser: return own
        case let decision: return decision
        }
    }

    /// An IAM principal never has its account's rights, even if its policies were left out.
    var identityPolicies: IdentityPolicies? {
        if let policies = requester.identityPolicies { return policies }
        if case .iam = context.principal { return .empty }
        return nil
    }

    /// Whether an IAM principal's own account lets it act: by an identity policy, or by the policy
    /// of one of the account's buckets.
    private func permission(
        by policies: IdentityPolicies, _ action: PolicyAction, on resource: PolicyResource,
        in bucket: BucketRules?
    ) -> AccessDecision {
        if let plain = plainAction(of: action),
            let decision = policies.decide(plain, on: resource, in: context), !decision.isAllowed
        {
            return decision
        }
        if let decision = policies.decide(action, on: resource, in: context) { return decision }
        guard let bucket, bucket.owner == requester.user, let policy = bucket.policy else {
            return .notAllowed(by: .identityPolicies)
        }
        // In MinIO, a statement for everyone gives a signed request nothing.
        let isImported = IAMPrincipal.isImported(id: context.principal.iamPrincipal?.id ?? "")
        var budget = MatchBudget()
        switch policy.evaluate(
            action, on: resource, in: context, naming: isImported ? .itself : .everyone,
            budget: &budget)
        {
        case .allow(let statement):
            return ignoresAllows(of: policy, in: bucket)
                ? .publicPolicyIgnored(statement) : .allowedByPolicy(statement)
        case .deny(let statement): return .denied(by: .bucketPolicy, statement)
        case .noMatch: return .notAllowed(by: .identityPolicies)
        }
    }

    /// The bucket's side: its ownership, its policy and the ACLs.
    private func decideForAccount(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules?,
        object: ObjectFacts
    ) -> AccessDecision? {
        guard let bucket else { return requester.user == nil ? .noGrant : .anyUser }
        var standing: AccessDecision = requester.user == bucket.owner ? .bucketOwner : .noGrant
        if let policy = bucket.policy {
            switch verdict(of: policy, action, resource) {
            case .deny(let statement): return .denied(by: .bucketPolicy, statement)
            case .allow(let statement) where requester.user != bucket.owner:
                standing =
                    ignoresAllows(of: policy, in: bucket)
                    ? .publicPolicyIgnored(statement) : .allowedByPolicy(statement)
            case .allow, .noMatch: break
            }
        }
        return decide(action, on: resource, in: bucket, object: object, standing: standing)
    }

    /// ``decide(_:on:in:object:)`` for facts that are complete.
    package func decision(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules?,
        object: ObjectFacts = .new
    ) -> AccessDecision {
        decide(action, on: resource, in: bucket, object: object) ?? .noGrant
    }

    /// False if the requester can delete no key of the bucket, so that the body of its
    /// DeleteObjects need not be read. Other users are told key by key, as in S3, once the bucket
    /// has a policy or an ACL.
    package func mayDeleteAnyKey(in bucket: BucketRules) -> Bool {
        if let user = requester.user {
            return user == bucket.owner || bucket.policy != nil || bucket.acl != nil
        }
        guard !blocksPublicAccess else { return false }
        if grant(of: .write, in: bucket, standing: .noGrant).isAllowed { return true }
        guard let policy = bucket.policy, !ignoresAllows(of: policy, in: bucket) else {
            return false
        }
        return [PolicyAction.deleteObject, .deleteObjectVersion].contains {
            policy.mayAllow($0, to: .anonymous)
        }
    }

    // MARK: Policies

    /// Whether a condition of any policy that applies in the bucket names the key.
    package func usesCondition(_ key: ConditionKey, in bucket: BucketRules) -> Bool {
        requester.identityPolicies?.conditionKeys.contains(key) == true
            || anyPolicy(in: bucket) { $0.conditionKeys.contains(key) }
    }

    /// Apart from the identity policies.
    private func anyPolicy(in bucket: BucketRules?, _ test: (Policy) -> Bool) -> Bool {
        requester.keyPolicy.map(test) == true || requester.sessionPolicy.map(test) == true
            || bucket?.policy.map(test) == true
    }

    private func dependsOnTags(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules?
    ) -> Bool {
        func depends(_ policy: Policy) -> Bool {
            policy.dependsOnTags(action, on: resource, in: context)
                || plainAction(of: action).map {
                    policy.dependsOnTags($0, on: resource, in: context)
                } == true
        }
        if let policies = requester.identityPolicies,
            policies.conditionKeys.contains(.existingObjectTag),
            policies.entries.contains(where: { depends($0.policy) })
        {
            return true
        }
        return anyPolicy(in: bucket, depends)
    }

    /// The version `null` of an unversioned object is the object, so naming it evades no `Deny`.
    /// Neither does listening for events, which reveals keys and which `s3:List*` allows.
    private func plainAction(of action: PolicyAction) -> PolicyAction? {
        if action == .listenBucketNotification { return .listBucket }
        guard let plain = action.withoutVersion else { return nil }
        return context.value(of: .versionID, for: action) ?? "null" == "null" ? plain : nil
    }

    private func denial(
        by policy: Policy?, _ source: AccessDecision.Source, _ action: PolicyAction,
        _ resource: PolicyResource
    ) -> AccessDecision? {
        guard let policy else { return nil }
        switch verdict(of: policy, action, resource) {
        case .allow: return nil
        case .deny(let statement): return .denied(by: source, statement)
        case .noMatch: return .notAllowed(by: source)
        }
    }

    private func verdict(
        of policy: Policy, _ action: PolicyAction, _ resource: PolicyResource
    ) -> PolicyVerdict {
        if let plain = plainAction(of: action),
            case .deny(let statement) = policy.evaluate(plain, on: resource, in: context)
        {
            return .deny(statement)
        }
        return policy.evaluate(action, on: resource, in: context)
    }

    private func ignoresAllows(of policy: Policy, in bucket: BucketRules) -> Bool {
        policy.isPublic && (blocksPublicAccess || bucket.blocks?.restrictPublicBuckets == true)
    }

    // MARK: Ownership and ACLs

    /// - Parameter standing: The decision by the bucket's ownership and policy alone, before ACLs.
    private func decide(
        _ action: PolicyAction, on resource: PolicyResource, in bucket: BucketRules,
        object: ObjectFacts, standing: AccessDecision
    ) -> AccessDecision? {
        switch (action.aclRule, object) {
        case (.none, _): return standing
        case (.bucket(let permission), .upload(let initiator)):
            // A part becomes content of an object that has the initiator's ownership and grants.
            let decision = grant(of: permission, in: bucket, standing: standing)
            let isOwn = requester.user == bucket.owner || isRequester(initiator)
            return decision.isAllowed && !isOwn ? .initiatedByAnother(initiator) : decision
        case (.bucket(let permission), _):
            return grant(of: permission, in: bucket, standing: standing)
        case (.object(.writeACP), .new), (.writer, .new):
            return grant(of: .write, in: bucket, standing: standing)
        case (.writer, _): return standing
        case (.object(let permission), _):
            return grant(of: permission, on: object, at: resource, in: bucket, standing: standing)
        case (.initiator, _) where standing.isAllowed: return standing
        case (.initiator, .unknown): return nil
        case (.initiator, .upload(let initiator)) where isRequester(initiator):
            return mayWrite(resource, in: bucket) ? .uploadInitiator : .notAWriter
        case (.initiator, _): return standing
        }
    }

    private func isRequester(_ initiator: String) -> Bool {
        initiator == requester.user ?? Self.anonymousInitiator
    }

    /// Recorded for the uploads of anonymous clients. No user can have this name.
    package static let anonymousInitiator = "anonymous"

    private func grant(
        of permission: ACL.Permission, in bucket: BucketRules, standing: AccessDecision
    ) -> AccessDecision {
        guard !standing.isAllowed, bucket.ownership != .bucketOwnerEnforced else { return standing }
        return grant(of: permission, by: bucket.acl, in: bucket, AccessDecision.allowedByBucketACL)
            ?? standing
    }

    private func grant(
        of permission: ACL.Permission, on object: ObjectFacts, at resource: PolicyResource,
        in bucket: BucketRules, standing: AccessDecision
    ) -> AccessDecision? {
        if bucket.ownership == .bucketOwnerEnforced { return standing }
        // Without ownership controls, all data is the bucket owner's to read and to share.
        if bucket.ownership == nil, permission == .read, standing.isAllowed { return standing }
        guard object != .unknown else { return nil }
        guard case .stored(let acl?, _) = object else { return standing }
        let granted = grant(of: permission, by: acl, in: bucket, AccessDecision.allowedByObjectACL)
        if acl.owner == bucket.owner { return standing.isAllowed ? standing : granted ?? standing }
        // The bucket's owner can always see how another user's object is shared, and end that.
        if standing == .bucketOwner, permission != .read,
            permission == .writeACP || !acl.grantsNothing(beyond: acl.owner)
        {
            return standing
        }
        if acl.owner == requester.user {
            if standing.isAllowed || mayWrite(resource, in: bucket) { return .objectOwner }
            // A former writer may read what every user may, but its grants to itself are void.
            let rest = ACL(owner: acl.owner, grants: acl.grants.filter(\.grantee.isPublic))
            guard permission != .writeACP else { return .notAWriter }
            return grant(of: permission, by: rest, in: bucket, AccessDecision.allowedByObjectACL)
                ?? .notAWriter
        }
        guard let granted else { return standing.isAllowed ? .ownedByAnother(acl.owner) : standing }
        // Otherwise a writer could keep control through another user or an anonymous request.
        let needsWrite = permission == .writeACP && granted.isAllowed && !standing.isAllowed
        return needsWrite && !mayWrite(resource, in: bucket) ? .notAWriter : granted
    }

    /// Whether the bucket's policy or ACL would let the requester upload this key now, given
    /// suitable headers. The rights of an object's owner and an upload's initiator last that long.
    private func mayWrite(_ resource: PolicyResource, in bucket: BucketRules) -> Bool {
        if let policy = bucket.policy {
            var upload = context
            upload.unknownKeys = ConditionKey.chosenByUploader
            switch policy.evaluate(.putObject, on: resource, in: upload) {
            case .deny: return false
            case .allow where !ignoresAllows(of: policy, in: bucket): return true
            case .allow, .noMatch: break
            }
        }
        return grant(of: .write, in: bucket, standing: .noGrant).isAllowed
    }

    private func grant(
        of permission: ACL.Permission, by acl: ACL?, in bucket: BucketRules,
        _ allowed: (ACL.Grant) -> AccessDecision
    ) -> AccessDecision? {
        guard let acl else { return nil }
        let user = requester.user
        let isBlocked = blocksPublicAccess || bucket.blocks?.ignorePublicACLs == true
        if let grant = acl.grant(of: permission, to: user, ignoringPublic: isBlocked) {
            return allowed(grant)
        }
        return acl.grant(of: permission, to: user, ignoringPublic: false)
            .map(AccessDecision.publicGrantIgnored)
    }
}
