import ObjectStore
import S3
import Synchronization

/// Decides and records the permissions of one request. Its key or its permissions may be revoked
/// while it is in flight, so they are checked again as its bytes are transferred.
package final class AccessGrant: Sendable {
    /// One action on one bucket or key.
    package struct AccessRequest: Sendable {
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
        var allowed: [AccessRequest] = []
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
    package func decide(_ accessRequest: AccessRequest) throws(S3Error) -> AccessDecision? {
        var authorizer = authorizer
        if let decision = authorizer.overridingDecision(for: accessRequest.action) {
            return decision
        }
        authorizer.context.resourceOwner = accessRequest.bucket?.owner ?? identity?.user
        authorizer.context.overrides = accessRequest.overrides
        if let tags = accessRequest.tags { authorizer.context.requestTags = tags }
        return authorizer.decide(
            accessRequest.action, on: accessRequest.resource,
            in: try accessRequest.bucket.map(BucketRules.init),
            object: accessRequest.object)
    }

    /// - Throws: `AccessDenied`.
    package func require(_ accessRequest: AccessRequest) throws(S3Error) {
        try enforce(try decide(accessRequest) ?? .noGrant, on: accessRequest)
    }

    /// Records the decision. A granted permission is rechecked by every later ``check()``.
    ///
    /// - Throws: `AccessDenied`.
    package func enforce(_ decision: AccessDecision, on accessRequest: AccessRequest)
        throws(S3Error)
    {
        record(decision, on: accessRequest)
        guard decision.isAllowed else { throw decision.error(for: accessRequest.action) }
    }

    package func record(_ decision: AccessDecision, on accessRequest: AccessRequest) {
        state.withLock { state in
            if decision.isAllowed { state.allowed.append(accessRequest) }
            if state.outcome == nil || !decision.isAllowed {
                state.outcome = Outcome(action: accessRequest.action, decision: decision)
            }
        }
    }

    /// Whether the requester may learn that the key does not exist: only if it could list it.
    package func mayList(_ key: [UInt8], in bucket: BucketAccess) throws(S3Error) -> AccessDecision
    {
        var accessRequest = AccessRequest(.listBucket, on: bucket)
        accessRequest.overrides = [.prefix: String(decoding: key, as: UTF8.self)]
        return try decide(accessRequest) ?? .noGrant
    }

    /// Whether the requester may also do this to the object that it has been allowed to read.
    package func alsoAllows(_ action: PolicyAction) -> Bool {
        guard var accessRequest = state.withLock({ $0.allowed.first }) else { return false }
        accessRequest.action =
            accessRequest.overrides[.versionID] == nil ? action : action.withVersion
        return (try? decide(accessRequest))?.isAllowed == true
    }

    /// Records the permission if it is given. A denial does not end the request.
    package func allows(_ accessRequest: AccessRequest) throws(S3Error) -> Bool {
        guard let decision = try decide(accessRequest), decision.isAllowed else { return false }
        record(decision, on: accessRequest)
        return true
    }

    /// Returns the check that the object store runs on the object head that it is about to use.
    ///
    /// - Parameters:
    ///   - undecided: The permissions that could not be decided without the object.
    ///   - revealsAbsence: Whether a missing key is reported even without `s3:ListBucket`.
    ///   - ifTagged: The permissions needed only if the object has tags, which a copy inherits.
    package func objectCheck(
        _ undecided: [AccessRequest], key: [UInt8], in bucket: BucketAccess, revealsAbsence: Bool,
        ifTagged: [AccessRequest]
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
                    for var accessRequest in undecided {
                        accessRequest.object = ObjectFacts(object)
                        try require(accessRequest)
                    }
                    if object.tagCount > 0 { try require(ifTagged, copying: ObjectFacts(object)) }
                } else if !revealsAbsence, !undecided.isEmpty || !isMinIOUser {
                    let decision = try mayList(key, in: bucket)
                    if !decision.isAllowed {
                        try enforce(decision, on: AccessRequest(.listBucket, on: bucket))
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
    private func require(_ accessRequests: [AccessRequest], copying source: ObjectFacts)
        throws(S3Error)
    {
        for var accessRequest in accessRequests {
            guard case .stored(_, let tags?) = source else {
                return try enforce(.noGrant, on: accessRequest)
            }
            if accessRequest.object == .unknown {
                accessRequest.object = source
            } else {
                accessRequest.tags = tags
            }
            try require(accessRequest)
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
        var renewed: [AccessRequest] = []
        for var accessRequest in allowed {
            if isOutdated(accessRequest), let known = accessRequest.bucket,
                let current = try await gate.access.bucket(named: known.info.name),
                current.info.id == known.info.id
            {
                accessRequest.bucket = current
            }
            renewed.append(accessRequest)
        }
        state.withLock { [renewed] in
            $0.authorizer.blocksPublicAccess = blocks
            $0.allowed = renewed
        }
        for accessRequest in renewed { try confirm(accessRequest) }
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
        for var accessRequest in state.withLock({ $0.allowed }) {
            accessRequest.bucket = current
            try confirm(accessRequest)
        }
    }

    private func confirm(_ accessRequest: AccessRequest) throws(S3Error) {
        let decision = try decide(accessRequest) ?? .noGrant
        if !decision.isAllowed { try enforce(decision, on: accessRequest) }
    }

    private func isOutdated(_ accessRequest: AccessRequest) -> Bool {
        guard let bucket = accessRequest.bucket else { return false }
        return gate.access.watchedRevision(of: bucket.info) ?? 0 > bucket.revision
    }
}

extension AccessGrant.AccessRequest {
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
