import Core
import IAM
import Messages
import S3

/// Verifies a request's signature and identifies its sender. No operation runs before that.
package struct Authenticator: Sendable {
    package let keys: AccessKeys
    /// The region that clients must sign for; `nil` accepts any.
    let region: String?
    let clocks: any Clocks
    /// Whether Signature Version 2 is accepted in headers (`S3_ALLOW_SIGV2`).
    private let allowsVersion2Headers: Bool
    private let cache = SigningKeyCache()
    private let sessions = SessionCache()

    package init(
        keys: AccessKeys, region: String?, clocks: any Clocks, allowsVersion2Headers: Bool = false
    ) {
        self.allowsVersion2Headers = allowsVersion2Headers
        self.keys = keys
        self.region = region
        self.clocks = clocks
    }

    /// The authenticated sender of a request. It is a class because every layer passes it on.
    package final class Identity: Sendable {
        /// The session of temporary credentials.
        package struct Session: Sendable {
            package let policy: Policy?
            package let issued: WallTime
            let expires: WallTime
            /// See ``AccessKeys/Entry/sessionGeneration``.
            let generation: UInt64
            /// Set for a role or a federated user, whose rights are not those of a parent key.
            var subject: IAMSubject?

            package var role: ProtoRoleSession? {
                if case .session(let session) = subject { session } else { nil }
            }
        }

        package let proof: SigV4Proof
        /// The long-term key: the one that signed, or the parent of temporary credentials. Empty
        /// for a web identity.
        package let keyID: String
        /// The account.
        package let user: String
        /// `nil` for an account key and its temporary credentials.
        package let subject: IAMSubject?
        /// The revision of the key's policy; 0 if it has none.
        package let policyRevision: UInt64
        package let signature: PolicyContext.Signature
        package let session: Session?
        /// The root key itself, not temporary credentials derived from it.
        package let isRoot: Bool
        /// A long-term key with neither a policy nor an expiry, so creating a new key gains it
        /// nothing.
        package let isUnrestrictedKey: Bool
        private let isKeySelfNamed: Bool
        /// It rises with a new secret or policy, and differs for a later key with the same id.
        fileprivate let keyGeneration: UInt64?

        /// Whether this account key may use IAM. In the built-in account, whose IAM principals can
        /// have cluster rights, only the root key may.
        package var managesAccount: Bool {
            isRoot || isUnrestrictedKey && subject == nil && user != UserName.builtIn
        }

        init(
            proof: SigV4Proof, keyID: String, entry: AccessKeys.Entry?,
            signature: PolicyContext.Signature, session: Session? = nil
        ) {
            self.proof = proof
            self.keyID = keyID
            self.signature = signature
            self.session = session
            keyGeneration = entry?.sessionGeneration
            if let role = session?.subject {
                user = role.account
                subject = role
                policyRevision = 0
                isRoot = false
                isUnrestrictedKey = false
                isKeySelfNamed = false
                return
            }
            guard let entry else { preconditionFailure("only a web identity has no key") }
            user = entry.user
            subject = entry.iamUser.map { .user(account: entry.user, id: $0) }
            isUnrestrictedKey =
                session == nil && entry.policyRevision == 0 && entry.expiresMilliseconds == 0
            policyRevision = entry.policyRevision
            isRoot = entry.isRoot && session == nil
            isKeySelfNamed = entry.isSelfNamed
        }

        package func principal(with rights: IAMRights) -> PolicyPrincipal {
            var principal = rights.principal
            principal.isKeySelfNamed = isKeySelfNamed
            return .iam(principal, accessKeyID: session?.subject == nil ? keyID : proof.accessKey)
        }

        /// The sender's name in fair queues. It is the same for all keys and sessions of a user,
        /// because a user can create any number of them.
        package var queueName: String {
            switch subject {
            case .user(_, let id): id
            case .session(let role): role.role.isEmpty ? role.provider + role.subject : role.role
            case nil: user == UserName.builtIn ? keyID : user
            }
        }

        /// Whether the request has a Version 2 signature, which covers little of it. False for a
        /// form.
        package var isVersion2: Bool {
            signature == Self.version2 || signature == Self.version2Header
        }

        static let version2 = PolicyContext.Signature(
            place: .query, isVersion4: false, signedAt: nil)
        static let version2Header = PolicyContext.Signature(
            place: .header, isVersion4: false, signedAt: nil)
    }

    /// - Parameter bucketOfHost: The bucket that the request names by its host.
    /// - Returns: `nil` for an anonymous request.
    package func authenticate(
        _ head: S3RequestHead, query: S3Query, bucketOfHost: String?
    ) throws(S3Error) -> Identity? {
        let isInHeader = SigV2Claim.isInHeader(head)
        if isInHeader {
            guard allowsVersion2Headers else { throw SigV2Claim.headerRefusal }
        } else if let claim = try SigV4Claim.parse(head, query: query) {
            return try authenticate(claim, head, query, region: region)
        }
        guard let claim = SigV2Claim.parse(head, query: query) else {
            guard isInHeader else { return nil }
            throw S3Error(
                .invalidArgument,
                "The Authorization header must be AWS KEY:SIGNATURE, and the only signature.")
        }
        let head = SigV2Claim.head(head, completedBy: query)
        let signer = try signer(claim.accessKey, token: SessionToken.text(in: head, query: query))
        let proof = try claim.verify(
            head, bucketOfHost: bucketOfHost, secret: signer.secret, now: clocks.wall)
        return try identity(
            of: signer, proof, isInHeader ? Identity.version2Header : Identity.version2)
    }

    package func authenticate(_ claim: FormClaim) throws(S3Error) -> Identity {
        let signer = try signer(claim.accessKey, token: claim.sessionToken)
        let proof = try claim.verify(secret: signer.secret, region: region, now: clocks.wall)
        return try identity(of: signer, proof, claim.facts)
    }

    /// For any region: clients treat the service as global, and some sign for an empty one.
    package func authenticateSTS(
        _ head: S3RequestHead, query: S3Query, body: [UInt8]
    ) throws(S3Error) -> Identity {
        guard let claim = try SigV4Claim.parse(head, query: query, service: .sts(body: body)) else {
            throw S3Error(.missingAuthenticationToken)
        }
        return try authenticate(claim, head, query, region: nil)
    }

    /// For any region, like ``authenticateSTS(_:query:body:)``.
    package func authenticateIAM(
        _ head: S3RequestHead, query: S3Query, body: [UInt8]
    ) throws(S3Error) -> Identity {
        guard let claim = try SigV4Claim.parse(head, query: query, service: .iam(body: body)) else {
            throw S3Error(.missingAuthenticationToken)
        }
        return try authenticate(claim, head, query, region: nil)
    }

    /// For any region, since MinIO's admin clients sign for an empty one.
    ///
    /// - Returns: Also the secret that signed, under which bodies are encrypted.
    package func authenticateMinIOAdmin(
        _ head: S3RequestHead, query: S3Query
    ) throws(S3Error) -> (identity: Identity, secret: String) {
        guard let claim = try SigV4Claim.parse(head, query: query), !claim.isPresigned else {
            throw S3Error(.accessDenied)
        }
        let signer = try signer(claim.accessKey, token: SessionToken.text(in: head, query: query))
        let proof = try claim.verify(
            head, secret: signer.secret, region: nil, now: clocks.wall, keys: cache)
        return (try identity(of: signer, proof, .init(claim)), signer.secret)
    }

    /// Rechecks the key and account of a request in flight. Like a presigned URL, a session need
    /// only be unexpired when the request starts.
    package func checkStillValid(_ identity: Identity) throws(S3Error) {
        let entry = identity.keyID.isEmpty ? nil : try entry(identity.keyID)
        try check(entry, identity.session)
        if entry?.sessionGeneration != identity.keyGeneration {
            throw S3Error(
                .accessDenied, "This access key has changed. Retry the request.")
        }
    }

    /// Temporary credentials for a long-term key, which they do not outlast.
    package func issue(
        _ request: STSRequest, to identity: Identity
    ) throws(S3Error) -> (token: SessionToken, secret: String, expires: WallTime) {
        precondition(identity.session == nil, "temporary credentials do not extend themselves")
        let parent = try entry(identity.keyID)
        try check(parent, nil)
        let now = clocks.wall
        var expires = (now.milliseconds / 1000 + Int64(request.seconds)) * 1000
        if parent.expiresMilliseconds != 0 { expires = min(expires, parent.expiresMilliseconds) }
        let content = SessionContent(
            issued: now, expires: WallTime(milliseconds: expires),
            generation: parent.sessionGeneration, policy: request.policy)
        let token = SessionToken(
            content, parentKey: identity.keyID, parentSecret: parent.secret,
            salt: Randomness.system.bytes(SessionToken.saltBytes))
        return (token, token.secret(parentSecret: parent.secret), content.expires)
    }

    /// The credentials that a request claims, with the secret that must have signed it.
    private struct Signer {
        let secret: String
        /// The long-term key, and its entry.
        let keyID: String
        let entry: AccessKeys.Entry?
        var session: Identity.Session?
    }

    private func signer(_ accessKey: String, token: String?) throws(S3Error) -> Signer {
        guard let token else {
            let entry = try entry(accessKey)
            return Signer(secret: entry.secret, keyID: accessKey, entry: entry)
        }
        let (temporary, parent) = try sessions.resolve(token, accessKey: accessKey, in: keys)
        return Signer(
            secret: temporary.secret, keyID: temporary.parentKey, entry: parent,
            session: temporary.session)
    }

    private func authenticate(
        _ claim: SigV4Claim, _ head: S3RequestHead, _ query: S3Query, region: String?
    ) throws(S3Error) -> Identity {
        let signer = try signer(claim.accessKey, token: SessionToken.text(in: head, query: query))
        let proof = try claim.verify(
            head, secret: signer.secret, region: region, now: clocks.wall, keys: cache)
        return try identity(of: signer, proof, .init(claim))
    }

    private func identity(
        of signer: Signer, _ proof: SigV4Proof, _ signature: PolicyContext.Signature
    ) throws(S3Error) -> Identity {
        let now = clocks.wall.milliseconds
        try check(signer.entry, signer.session)
        if let session = signer.session, now >= session.expires.milliseconds {
            throw S3Error(.expiredToken)
        }
        signer.entry?.lastUse?.milliseconds.store(now, ordering: .relaxed)
        return Identity(
            proof: proof, keyID: signer.keyID, entry: signer.entry, signature: signature,
            session: signer.session)
    }

    func entry(_ accessKey: String) throws(S3Error) -> AccessKeys.Entry {
        guard let entry = keys.entry(accessKey) else {
            throw S3Error(.invalidAccessKeyID, details: [("AWSAccessKeyId", accessKey)])
        }
        return entry
    }

    /// Call it after verifying the signature, so that only a client with the secret learns that the
    /// key is disabled.
    private func check(_ entry: AccessKeys.Entry?, _ session: Identity.Session?) throws(S3Error) {
        if let role = session?.role { try checkAccounts(of: role) }
        guard let entry else { return }
        guard entry.isEnabled else {
            let subject = entry.isUserDisabled ? "The user of this access key" : "This access key"
            throw S3Error(
                .accessDenied, "\(subject) is disabled.",
                reason: entry.isUserDisabled ? .userDisabled : .accessKeyDisabled)
        }
        if entry.expiresMilliseconds != 0, clocks.wall.milliseconds >= entry.expiresMilliseconds {
            throw S3Error(.accessDenied, "This access key has expired.", reason: .accessKeyExpired)
        }
        if let session, session.generation != entry.sessionGeneration {
            throw S3Error(
                .accessDenied,
                "These temporary credentials ended when their access key was disabled or expired.",
                reason: .sessionRevoked)
        }
    }
}
