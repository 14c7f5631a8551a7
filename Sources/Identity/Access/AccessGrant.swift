import ObjectStore
import S3
import Synchronization

/// Decides and records the permissions of one request. Its key or its permissions may be revoked
/// while it is in flight, so they are checked again as its bytes are transferred.
package final class AccessGrant: Sendable {
    /// One action on one bucket or key.
    package struct Question: Sendable {
        package var action: PolicyAction
        /// `nil` for an action on the requester's own account.
        var bucket: BucketAccess?
        var resource: PolicyResource
        package var object = ObjectFacts.new
        /// Values of condition keys that differ from the request's own.
        package var overrides: [ConditionKey: String] = [:]
        /// The tags that the action sets, if they are not in the request itself.
        var tags: TagSet?

        package init(
            action: PolicyAction, bucket: BucketAccess? = nil, resource: PolicyResource,
            object: ObjectFacts = .new
        ) {
            self.action = action
            self.bucket = bucket
            self.resource = resource
            self.object = object
        }
    }

    /// A decision, as the audit log records it.
    package struct Outcome: Sendable {
        package let action: PolicyAction
        package let decision: AccessDecision

        package init(action: PolicyAction, decision: AccessDecision) {
            self.action = action
            self.decision = decision
        }
    }

    private struct State {
        var authorizer: Authorizer
        /// The permissions granted. At most two for each key of a DeleteObjects, which may be
        /// authorized twice.
        var allowed: [Question] = []
        var outcome: Outcome?
        var hasCheckedObject = false
    }

    package let identity: Authenticator.Identity?
    private let gate: AccessGate
    private let state: Mutex<State>

    package init(_ authorizer: Authorizer, identity: Authenticator.Identity?, gate: AccessGate) {
        self.identity = identity
        self.gate = gate
        state = Mutex(State(authorizer: authorizer))
    }

    /// The denial that ended the request, or else the first permission that it was given.
    package var outcome: Outcome? { state.withLock { $0.outcome } }

    /// Whether an ``objectCheck(_:key:in:revealsAbsence:ifTagged:)`` has been called.
    package var hasCheckedObject: Bool { state.withLock { $0.hasCheckedObject } }

    package var authorizer: Authorizer { state.withLock { $0.authorizer } }

    /// The bucket of the first permission, with its settings as of the last ``check()``.
    package var currentBucket: BucketAccess? { state.withLock { $0.allowed.first?.bucket } }

    package func changeContext(_ change: (inout PolicyContext) -> Void) {
        state.withLock { change(&$0.authorizer.context) }
    }

    // MARK: Decisions

    /// Evaluates the policies without recording the decision.
    ///
    /// - Returns: `nil` if the decision depends on an object that has not been read yet.
    package func decide(_ question: Question) throws(S3Error) -> AccessDecision? {
        var authorizer = authorizer
        if let decision = authorizer.overridingDecision(for: question.action) { return decision }
        authorizer.context.resourceOwner = question.bucket?.owner ?? identity?.user
        authorizer.context.overrides = question.overrides
        if let tags = question.tags { authorizer.context.requestTags = tags }
        return authorizer.decide(
            question.action, on: question.resource, in: try question.bucket.map(BucketRules.init),
            object: question.object)
    }

    /// - Throws: `AccessDenied`.
    package func require(_ question: Question) throws(S3Error) {
        try enforce(try decide(question) ?? .noGrant, on: question)
    }

    /// Records the decision. A granted permission is rechecked by every later ``check()``.
    ///
    /// - Throws: `AccessDenied`.
    package func enforce(_ decision: AccessDecision, on question: Question) throws(S3Error) {
        record(decision, on: question)
        guard decision.isAllowed else { throw decision.error(for: question.action) }
    }

    package func record(_ decision: AccessDecision, on question: Question) {
        state.withLock { state in
            if decision.isAllowed { state.allowed.append(question) }
            if state.outcome == nil || !decision.isAllowed {
                state.outcome = Outcome(action: question.action, decision: decision)
            }
        }
    }

    /// Whether the requester may learn that the key does not exist: only if it could list it.
    package func mayList(_ key: [UInt8], in bucket: BucketAccess) throws(S3Error) -> AccessDecision
    {
        var question = Question(.listBucket, on: bucket)
        question.overrides = [.prefix: String(decoding: key, as: UTF8.self)]
        return try decide(question) ?? .noGrant
    }

    /// Whether the requester may also do this to the object that it has been allowed to read.
    package func mayAlso(_ action: PolicyAction) -> Bool {
        guard var question = state.withLock({ $0.allowed.first }) else { return false }
        question.action = question.overrides[.versionID] == nil ? action : action.withVersion
        return (try? decide(question))?.isAllowed == true
    }

    /// Records the permission if it is given. A denial does not end the request.
    package func allows(_ question: Question) throws(S3Error) -> Bool {
        guard let decision = try decide(question), decision.isAllowed else { return false }
        record(decision, on: question)
        return true
    }

    /// Returns the check that the object store runs on the object head that it is about to use.
    ///
    /// - Parameters:
    ///   - open: The permissions that could not be decided without the object.
    ///   - revealsAbsence: Whether a missing key is reported even without `s3:ListBucket`.
    ///   - ifTagged: The permissions needed only if the object has tags, which a copy inherits.
    package func objectCheck(
        _ open: [Question], key: [UInt8], in bucket: BucketAccess, revealsAbsence: Bool,
        ifTagged: [Question]
    ) -> ObjectAuthorizer {
        { [self] object in
            state.withLock { state in
                state.hasCheckedObject = true
                guard let object else { return }
                for index in state.allowed.indices where state.allowed[index].object == .unknown {
                    state.allowed[index].object = ObjectFacts(object)
                }
            }
            // The documents were parsed for the first decision, so any error here is a denial.
            do throws(S3Error) {
                if let object {
                    for var question in open {
                        question.object = ObjectFacts(object)
                        try require(question)
                    }
                    if object.tagCount > 0 { try require(ifTagged, copying: ObjectFacts(object)) }
                } else if !revealsAbsence, !open.isEmpty || !isMinIOUser {
                    let decision = try mayList(key, in: bucket)
                    if !decision.isAllowed {
                        try enforce(decision, on: Question(.listBucket, on: bucket))
                    }
                }
                return true
            } catch { return false }
        }
    }

    /// MinIO reports a missing key to every user that could read it.
    private var isMinIOUser: Bool {
        guard case .user(_, let id)? = identity?.subject else { return false }
        return IAMPrincipal.isImported(id: id)
    }

    /// The copy's conditions see the source's tags as those that the request sets.
    private func require(_ questions: [Question], copying source: ObjectFacts) throws(S3Error) {
        for var question in questions {
            guard case .stored(_, let tags?) = source else {
                return try enforce(.noGrant, on: question)
            }
            if question.object == .unknown {
                question.object = source
            } else {
                question.tags = tags
            }
            try require(question)
        }
    }

    // MARK: Revocation

    /// Rechecks the credentials, and the granted permissions if the settings behind them have
    /// changed.
    package func check() async throws(S3Error) {
        if let identity { try gate.authenticator.checkStillValid(identity) }
        let hasNewRights = try await refreshRights()
        let blocks = gate.access.blocksPublicAccess
        let (allowed, didBlock) = state.withLock { ($0.allowed, $0.authorizer.blocksPublicAccess) }
        guard hasNewRights || blocks != didBlock || allowed.contains(where: isOutdated) else {
            return
        }
        var renewed: [Question] = []
        for var question in allowed {
            if isOutdated(question), let known = question.bucket,
                let current = try await gate.access.bucket(named: known.info.name),
                current.info.id == known.info.id
            {
                question.bucket = current
            }
            renewed.append(question)
        }
        state.withLock { [renewed] in
            $0.authorizer.blocksPublicAccess = blocks
            $0.allowed = renewed
        }
        for question in renewed { try confirm(question) }
    }

    /// - Returns: Whether the policies of the IAM principal may have changed.
    private func refreshRights() async throws(S3Error) -> Bool {
        guard let identity, let subject = identity.subject else { return false }
        let rights = try await gate.access.rights(of: subject)
        return state.withLock { state in
            if state.authorizer.requester.identityPolicies === rights.policies { return false }
            state.authorizer.requester.identityPolicies = rights.policies
            state.authorizer.context.principal = identity.principal(with: rights)
            return true
        }
    }

    /// Call it before a write takes effect. A gateway without contact with the coordinators may
    /// have missed a revocation, so it refuses all keys but the root key, which could undo any.
    package func checkBeforeCommit() async throws(S3Error) {
        guard identity?.isRoot == true || gate.isFresh() else { throw .noContact }
        try await check()
    }

    /// Rechecks the granted permissions against the bucket settings that a change is about to
    /// replace.
    package func check(against current: BucketAccess) throws(S3Error) {
        for var question in state.withLock({ $0.allowed }) {
            question.bucket = current
            try confirm(question)
        }
    }

    private func confirm(_ question: Question) throws(S3Error) {
        let decision = try decide(question) ?? .noGrant
        if !decision.isAllowed { try enforce(decision, on: question) }
    }

    private func isOutdated(_ question: Question) -> Bool {
        guard let bucket = question.bucket else { return false }
        return gate.access.watchedRevision(of: bucket.info) ?? 0 > bucket.revision
    }
}

extension AccessGrant.Question {
    package init(_ action: PolicyAction, on bucket: BucketAccess) {
        self.init(action: action, bucket: bucket, resource: .init(bucket: bucket.info.name))
    }

    /// - Parameter version: The id that the request names, as sent.
    package init(
        _ action: PolicyAction, on key: [UInt8], version: String? = nil, in bucket: BucketAccess,
        _ object: ObjectFacts
    ) {
        self.init(
            action: version == nil ? action : action.withVersion, bucket: bucket,
            resource: .init(bucket: bucket.info.name, key: key), object: object)
        if let version { overrides[.versionID] = version }
    }
}

/// A gateway's copy of keys, users and buckets, and whether that copy is current.
package final class AccessGate: Sendable {
    package let authenticator: Authenticator
    package let access: AccessStore
    package let isFresh: @Sendable () -> Bool

    package init(
        authenticator: Authenticator, access: AccessStore, isFresh: @escaping @Sendable () -> Bool
    ) {
        self.authenticator = authenticator
        self.access = access
        self.isFresh = isFresh
    }
}

extension S3Error {
    package static let noContact = S3Error(
        .serviceUnavailable,
        "The gateway has lost contact with the coordinators. Retry the request.")
}
