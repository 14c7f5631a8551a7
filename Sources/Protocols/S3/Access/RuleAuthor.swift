import Core

/// Decides whether a caller may put a bucket rule. A rule acts later and without credentials, so
/// its author must be allowed to do what it does, for every key that it selects. Pure.
package struct RuleAuthor {
    /// The keys that a rule selects.
    package struct Keys: Hashable, Sendable {
        let prefix: [UInt8]
        let suffix: [UInt8]

        package init(prefix: some Sequence<UInt8>, suffix: some Sequence<UInt8> = [UInt8]()) {
            self.prefix = Array(prefix)
            self.suffix = Array(suffix)
        }
    }

    /// The right to name a target in a rule. Its resource is the target's ARN.
    package static let useTarget: String = "dstorage:UseTarget"
    /// What a replica takes at its destination. The last two apply only with object lock.
    package static let writes: [PolicyAction] = [
        .putObject, .putObjectTagging, .putObjectVersionTagging, .putObjectRetention,
        .putObjectLegalHold,
    ]
    /// Policy evaluations for one configuration.
    private static let decisionsMax: Int = 10_000

    private var authorizer: Authorizer
    private let bucket: String
    private let rules: BucketRules
    private let isAdministrator: Bool
    /// Whether policies of its own limit it. Otherwise it has all rights of its account.
    package let isRestricted: Bool
    private var decisionCount: Int = 0

    package init(_ authorizer: Authorizer, bucket: String, rules: BucketRules) {
        self.authorizer = authorizer
        self.bucket = bucket
        self.rules = rules
        self.authorizer.context.resourceOwner = rules.owner
        isAdministrator = authorizer.isAdministrator
        isRestricted =
            !isAdministrator
            && (authorizer.identityPolicies != nil || !authorizer.ownPolicies.isEmpty)
    }

    /// - Parameter allowsAccount: Whether the target is open to an account.
    package func requireUse(
        ofTarget arn: String, allowsAccount: (String) -> Bool
    ) throws(S3Error) {
        let decision: AccessDecision = authorizer.decide(usingTarget: arn)
        guard decision.isAllowed else {
            throw S3Error(.accessDenied, "\(Self.useTarget) on \(arn) is \(decision).")
        }
        guard authorizer.requester.user.map(allowsAccount) == true else {
            throw S3Error(.accessDenied, "The target of \(arn) is not open to your account.")
        }
    }

    /// The author must be able to list the keys, and to perform the actions on each of them.
    package mutating func requireReading(_ keys: Keys, by actions: [PolicyAction]) throws(S3Error) {
        let isOwner: Bool = authorizer.requester.user == rules.owner
        if isOwner ? !isRestricted : isAdministrator { return }
        var lister: Authorizer = authorizer
        lister.context.overrides = [.prefix: String(decoding: keys.prefix, as: UTF8.self)]
        let whole = PolicyResource(bucket: bucket)
        guard lister.decision(.listBucket, on: whole, in: rules).isAllowed else {
            throw Self.refusal(.listBucket, on: whole)
        }
        let policies: [Policy] = authorizer.ownPolicies + (rules.policy.map { [$0] } ?? [])
        for action in actions {
            for (resource, reader) in try samples(of: keys, in: bucket, for: action, policies) {
                // Without the tags, a decision that depends on them is `nil`.
                let decision: AccessDecision? = reader.decide(
                    action, on: resource, in: rules, object: .stored(nil, tags: nil))
                guard decision?.isAllowed == true else { throw Self.refusal(action, on: resource) }
            }
        }
    }

    /// No `Deny` in the author's own policies may cover one of the keys, nor one in the bucket's
    /// policy, unless the author may replace that.
    ///
    /// - Parameter other: The bucket that the rule changes, if that is not its own.
    package mutating func requireNoDenial(
        of actions: [PolicyAction], on keys: Keys, in other: String? = nil
    ) throws(S3Error) {
        guard isRestricted else { return }
        var policies: [Policy] = authorizer.ownPolicies
        let (name, whole) = (other ?? bucket, PolicyResource(bucket: bucket))
        if name == bucket, let policy = rules.policy,
            !authorizer.decision(.putBucketPolicy, on: whole, in: rules).isAllowed
        {
            policies.append(policy)
        }
        for action in actions {
            for (resource, caller) in try samples(of: keys, in: name, for: action, policies) {
                for statement in policies.lazy.flatMap(\.statements)
                where statement.mayDeny(action, on: resource, in: caller.context) {
                    throw Self.refusal(action, on: resource)
                }
            }
        }
    }

    /// For a rule that sends objects with SSE-KMS, whatever their keys and contexts.
    package func requireDecrypting() throws(S3Error) {
        let action: [UInt8] = Array("kms:decrypt".utf8)
        let denies: Bool = authorizer.ownPolicies.flatMap(\.statements).contains {
            $0.mayDeny(kmsAction: action, in: authorizer.context)
        }
        guard isRestricted, denies else { return }
        throw S3Error(
            .accessDenied,
            "A rule that sends objects with SSE-KMS needs kms:Decrypt on all keys, which a policy "
                + "of yours denies. Remove SseKmsEncryptedObjects.")
    }

    /// Keys that stand for all selected ones: a short and a long one that only an `Allow` for all
    /// of them matches, and one for each resource that a `Deny` names or an `Allow` leaves out.
    /// Each comes with the author as it would name each of ``versionIDs(for:_:budget:)``.
    private mutating func samples(
        of keys: Keys, in bucket: String, for action: PolicyAction, _ policies: [Policy]
    ) throws(S3Error) -> [(PolicyResource, Authorizer)] {
        let start: [UInt8] = PolicyResource(bucket: bucket, key: keys.prefix).path
        var paths: [[UInt8]] = [1, Limits.objectKeyBytesMax].map {
            start + [UInt8](repeating: $0 == 1 ? Wildcard.filler : 1, count: $0) + keys.suffix
        }
        var budget = MatchBudget()
        for statement in policies.flatMap(\.statements)
        where statement.isDeny != statement.isNotResource
            && (statement.actions.contains(action)
                || action.withoutVersion.map(statement.actions.contains) == true)
        {
            for pattern in statement.resources {
                let resolved = pattern.resolved(
                    for: action, in: authorizer.context, budget: &budget)
                guard let path = resolved?.example(startingWith: start, endingWith: keys.suffix)
                else { continue }
                paths.append(path)
            }
        }
        var callers: [Authorizer] = [authorizer]
        for id in versionIDs(for: action, policies, budget: &budget) {
            var caller: Authorizer = authorizer
            caller.context.overrides[.versionID] = id
            callers.append(caller)
        }
        decisionCount += paths.count * callers.count
        guard decisionCount <= Self.decisionsMax, !budget.isExhausted else {
            throw S3Error(
                .accessDenied,
                "Your policies are too large to check against these rules. Use fewer rules, or "
                    + "ask an administrator to put them.")
        }
        let keyStart: Int = bucket.utf8.count + 1
        return paths.flatMap { path in
            let resource = PolicyResource(bucket: bucket, key: Array(path.dropFirst(keyStart)))
            return callers.map { (resource, $0) }
        }
    }

    /// Ids that stand for all versions: those that conditions name, and one that they do not.
    private func versionIDs(
        for action: PolicyAction, _ policies: [Policy], budget: inout MatchBudget
    ) -> Set<String> {
        guard action.withVersion == action else { return [] }
        var ids: Set<String> = []
        for statement in policies.flatMap(\.statements) where statement.actions.contains(action) {
            for condition in statement.conditions where condition.key == .versionID {
                ids.insert("\u{1}")
                ids.formUnion(
                    condition.examples(for: action, in: authorizer.context, budget: &budget))
            }
        }
        return ids
    }

    private static func refusal(_ action: PolicyAction, on resource: PolicyResource) -> S3Error {
        S3Error(
            .accessDenied,
            "A rule needs \(action.name) on \(resource.description.excerpt(ifOver: 200).printable)"
                + ", which you are not allowed. Narrow the rule, or ask an administrator to put it."
        )
    }
}

extension PolicyStatement {
    /// Of what a rule writes, these are whatever the author gives its objects.
    private static let objectKeys: Set<ConditionKey> = [
        .requestObjectTag, .requestObjectTagKeys, .lockMode, .retainUntilDate,
        .remainingRetentionDays, .legalHold, .storageClass, .websiteRedirectLocation,
    ]

    /// Conditions on an object's tags, locks or metadata are taken to hold.
    fileprivate func mayDeny(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> Bool {
        guard isDeny, actions.contains(action) else { return false }
        let writes: Bool = RuleAuthor.writes.contains(action)
        var (wider, budget) = (self, MatchBudget())
        wider.conditions.removeAll {
            $0.key == .existingObjectTag
                ? action.seesExistingTags : writes && Self.objectKeys.contains($0.key)
        }
        return wider.mismatch(action, on: resource, in: context, budget: &budget) == nil
            || budget.isExhausted
    }

    /// Conditions on the key or its context are taken to hold.
    fileprivate func mayDeny(kmsAction action: [UInt8], in context: PolicyContext) -> Bool {
        var budget = MatchBudget()
        let isNamed: Bool = services.actions.contains { $0.matches(action, budget: &budget) }
        guard isDeny, isNamed != services.isNotAction,
            isNotResource || services.resources?.isEmpty != true
        else { return false }
        return conditions.allSatisfy {
            $0.keyName.lowercased().hasPrefix("kms:")
                || $0.holds(for: nil, in: context, budget: &budget)
        } || budget.isExhausted
    }
}
