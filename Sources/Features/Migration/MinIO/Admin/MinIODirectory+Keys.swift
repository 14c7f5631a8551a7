import Core
import IAM
import Messages
import S3

/// Changes to access keys.
extension MinIODirectory {
    /// - Parameters:
    ///   - caller: The parent, if the caller asks for a key of its own.
    ///   - isSelfService: The caller is no administrator.
    /// - Returns: The response.
    package mutating func addServiceAccount(
        _ body: ServiceAccountBody, caller: IAMEntity?, isSelfService: Bool
    ) throws -> String {
        guard let id = body.accessKey else {
            throw MinIOError(400, "XMinioAdminNoAccessKey", "No access key was provided.")
        }
        guard let secret = body.secret else {
            throw MinIOError(400, "XMinioAdminNoSecretKey", "No secret key was provided.")
        }
        let parent =
            try caller
            ?? (body.parent ?? rootName == rootName ? rootKeyOwner() : user(body.parent ?? ""))
        guard id != rootName else {
            throw MinIOError(
                403, "XMinioInvalidIAMCredentials", "The root user has this access key.")
        }
        guard id != parent.minIOName else {
            throw MinIOError.notAllowed("that is the parent's access key")
        }
        guard isFree(keyID: id, for: nil) else {
            throw MinIOError(
                400, "XMinioIAMServiceAccountNotAllowed",
                "Specified service account action is not allowed: the service account access key "
                    + "already taken")
        }
        try checkNewKey(id)
        if isSelfService {
            // Gateways would confuse two Unicode spellings of an id that are created at once.
            guard id.allSatisfy(\.isASCII) else {
                throw MinIOError.invalidArgument("The access key must be ASCII.")
            }
            try IAMSyntax.check(
                count: keys.values.count { $0.iamUser == parent.id } + 1, of: "keys of the user",
                atMost: MinIOLimits.selfServiceKeysMax)
            try IAMSyntax.check(
                count: keys.count + 1, of: "keys in the cluster",
                atMost: IAMLimits.selfServiceKeysMax)
        }
        var key = newKey(id, of: parent, label: "service account")
        key.isSelfNamed = isSelfService
        try apply(body, to: key)
        let credentials = JSONText.object([
            ("accessKey", JSONText.string(id)), ("secretKey", JSONText.string(secret)),
            ("expiration", JSONText.time(body.expiresMilliseconds ?? 0)),
        ])
        return JSONText.object([("credentials", credentials)])
    }

    /// - Parameter stored: The key's policy.
    package mutating func updateServiceAccount(
        _ id: String, _ body: ServiceAccountBody, stored: [UInt8]?
    ) throws {
        try apply(body, to: try existingServiceAccount(id), stored: stored)
    }

    package mutating func removeServiceAccount(_ id: String) throws {
        keysToDelete = [try existingServiceAccount(id).id]
    }

    package func existingServiceAccount(_ id: String) throws -> ProtoAccessKey {
        guard let key = serviceAccount(id) else { throw MinIOError.noSuchServiceAccount }
        return key
    }

    private mutating func apply(
        _ body: ServiceAccountBody, to key: ProtoAccessKey, stored: [UInt8]? = nil
    ) throws {
        var key = key
        try body.secret.map(Self.check)
        if let expiry = body.expiresMilliseconds {
            guard expiry == 0 || expiry > now.milliseconds else {
                throw MinIOError.invalidArgument("The expiration must be in the future.")
            }
            key.expiresMs = expiry
        }
        (key.name, key.summary) = (body.name ?? key.name, body.summary ?? key.summary)
        key.isEnabled = body.isEnabled ?? key.isEnabled
        if body.removesPolicy { key.policyRevision = 0 }
        guard let written = body.policy else { return write(key, secret: body.secret) }
        let old = stored.map { String(decoding: $0, as: UTF8.self) }
        let source = stored.map { Self.text(ofKeyPolicy: $0) }
        // A policy that is written back keeps its meaning, whichever API or release has stored it.
        if let stored, let source, SourcePolicy.isSame(written, as: source) {
            let corrected = StoredTranslation.corrected(
                keyPolicy: stored, of: account[id: key.iamUser], rootName: rootName)
            let isAccepted = SourcePolicy(acceptedAsMinIOs: written, isOfKey: true) != nil
            return write(key, secret: body.secret, policy: isAccepted ? corrected ?? [] : [])
        }
        var policy = try SourcePolicy(validating: written, isOfKey: true)
        // An edit of one statement must not widen the others by reading them as MinIO's.
        let isMinIOs = ["mc admin ", ImportKey.labelPrefix].contains(where: key.label.hasPrefix)
        if let old, old == source || !isMinIOs && StoredTranslation.isForeign([old]) {
            policy.isForeign = true
        }
        let isRoots = parentName(ofUser: key.iamUser) == rootName
        var translation = PolicyTranslation(policy, for: isRoots ? .renamed(rootName) : .user)
        translation.addOtherActions(of: policy, in: account.name)
        guard let document = translation.keyDocument(source: policy.text) else {
            throw MinIOError.malformedPolicy(
                "it needs more than \(PolicyLimits.keyBytesMax) bytes here")
        }
        try accept(translation)
        _ = try Policy(document, kind: .key)
        write(key, secret: body.secret, policy: document)
    }

    /// The user that holds the root user's service accounts. An import has one of its own, which
    /// it may restrict or remove.
    private mutating func rootKeyOwner() throws -> IAMEntity {
        let digest = account.importedID(.user, named: rootName).digest
        var user = try newEntity(.user, "minio", variant: "-root-" + digest.prefix(10))
        if let existing = account[id: user.id] { return existing }
        (user.minio.name, user.minio.isRoot) = (rootName, true)
        user.inlinePolicies = try documents(of: .rootAccess).map { document in
            .with { ($0.name, $0.document) = ("minio-root", document) }
        }
        put(user)
        return user
    }

    /// A policy that names a user also matches a key with that id.
    func isFree(keyID id: String, for user: IAMEntity?) -> Bool {
        let namesake = account.entity(.user, named: id).flatMap { $0.name == id ? $0 : nil }
        return id != rootName && keys[id] == nil
            && [namesake, find(.user, id)].allSatisfy { $0 == nil || $0?.id == user?.id }
    }

    func checkNewKey(_ id: String) throws {
        let bytes = MinIOLimits.accessKeyBytes
        guard bytes.contains(id.utf8.count), id == id.printable,
            !id.utf8.contains(where: " ,=".utf8.contains)
        else {
            throw MinIOError(
                400, "XMinioAdminInvalidAccessKey",
                "The access key is invalid. Use \(bytes.lowerBound) to \(bytes.upperBound) bytes "
                    + "without spaces, commas, = and control characters.")
        }
        try IAMSyntax.check(
            count: keys.count + 1, of: "access keys in the cluster",
            atMost: MinIOLimits.accessKeysMax)
    }

    static func check(secret: String) throws {
        let bytes = MinIOLimits.secretBytes
        guard !bytes.contains(secret.utf8.count) else { return }
        throw MinIOError(
            400, "XMinioAdminInvalidSecretKey",
            "The secret key is invalid. Use \(bytes.lowerBound) to \(bytes.upperBound) bytes.")
    }

    func newKey(_ id: String, of user: IAMEntity, label: String) -> ProtoAccessKey {
        .with {
            ($0.id, $0.iamUser, $0.isEnabled, $0.label) = (id, user.id, true, "mc admin " + label)
            // A key that is created again must not revive temporary credentials.
            $0.sessionGeneration = UInt32(truncatingIfNeeded: now.milliseconds)
        }
    }

    func hasExpired(_ key: ProtoAccessKey) -> Bool {
        key.expiresMs != 0 && key.expiresMs <= now.milliseconds
    }

    mutating func write(_ key: ProtoAccessKey, secret: String? = nil, policy: [UInt8] = []) {
        var write = KeyWrite(secret: secret)
        (write.command.key, write.command.policy) = (key, .init(policy))
        if let old = keys[key.id] {
            let isRevoked =
                secret != nil || !policy.isEmpty || key.policyRevision != old.policyRevision
            guard isRevoked || old != key else { return }
            write.command.replaces = old
            if isRevoked || hasExpired(old) || !key.isEnabled {
                write.command.key.sessionGeneration &+= 1
            }
        }
        keyWrite = write
    }
}
