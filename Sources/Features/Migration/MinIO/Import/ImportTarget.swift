import Core
import IAM
import Messages

/// An access key with its secret and its policy.
package struct ImportKey: Equatable, Sendable {
    static let labelPrefix = "MinIO "
    static let disabledLabelPrefix = labelPrefix + "disabled "

    /// Without the encrypted secret, for a key that is to be created.
    package var record: ProtoAccessKey
    package var secret = ""
    package var policy: [UInt8] = []

    package init(_ record: ProtoAccessKey) { self.record = record }

    /// The label records the key's state in MinIO.
    var isDisabledLocally: Bool {
        !record.isEnabled && !record.label.hasPrefix(Self.disabledLabelPrefix)
    }

    func isEquivalent(to other: Self) -> Bool {
        let left = record
        let right = other.record
        return secret.utf8.elementsEqual(other.secret.utf8) && policy == other.policy
            && (left.iamUser, left.label, left.isEnabled, left.expiresMs)
                == (right.iamUser, right.label, right.isEnabled, right.expiresMs)
            && (left.name, left.summary) == (right.name, right.summary)
    }
}

/// The state of the cluster that an import is planned on.
package struct ImportTarget: Sendable {
    let account: IAMAccount
    package let directory: IAMDirectory
    let now: WallTime
    /// All of the cluster. Only those that are ``isImported(_:)`` need their secret and policy.
    package var keys: [String: ImportKey] = [:]
    package var rootAccessKey: String?
    /// The archive comes from a volume that is taken over.
    package var isTakeover = false
    /// The description that marks the entities of such an import.
    static let takeoverSummary = "Taken over from a MinIO volume"
    /// All of the cluster.
    package var buckets: [ProtoBucket] = []

    package init(account: String, directory: IAMDirectory, now: WallTime) {
        self.account = directory[account: account]
        self.directory = directory
        self.now = now
    }

    /// Whether an earlier import into this account created it.
    package func isImported(_ key: ProtoAccessKey) -> Bool {
        key.label.hasPrefix(ImportKey.labelPrefix) && account[id: key.iamUser]?.isImported == true
    }

    var importedEntities: [IAMEntity] {
        [.user, .group, .policy].flatMap(account.all).filter(\.isFromArchive)
    }

    /// MinIO's built-in policies do not count, since every archive has them.
    var takenOverEntity: IAMEntity? {
        importedEntities.first {
            $0.summary == Self.takeoverSummary
                && ($0.kind != .policy || CannedPolicies.all[$0.minio.name] == nil)
        }
    }

    /// It has the id that the archive's would get, and its users would get other rights.
    func entityOfAdminAPI(namedIn archive: IAMArchive) -> IAMEntity? {
        let groups = account.all(.group).filter { archive.groups[$0.minio.name] != nil }
        let policies = account.all(.policy).filter { archive.policies[$0.minio.name] != nil }
        return (groups + policies).first { $0.minio.origin == .adminApi }
    }

    /// The account's buckets that no migration copied and that precede the first import. Imported
    /// users may have created later ones.
    var localBuckets: [String] {
        let first = importedEntities.map(\.createdMs).min() ?? .max
        return buckets.filter { isOwn($0) && $0.migration == .none && $0.createdMs <= first }
            .map(\.name).sorted()
    }

    func isOwn(_ bucket: ProtoBucket) -> Bool {
        UserName.user(ofOwner: bucket.owner) == account.name
    }

    /// Why the access key cannot be created; `nil` if it can.
    func refusalReason(forKey id: String, secret: String) -> String? {
        let ids = MinIOLimits.accessKeyBytes
        let secrets = MinIOLimits.secretBytes
        guard ids.contains(id.utf8.count), id == id.printable, !id.contains(","),
            secrets.contains(secret.utf8.count)
        else {
            return "an access key needs \(ids.lowerBound) to \(ids.upperBound) bytes without "
                + "commas or control characters, and its secret \(secrets.lowerBound) to "
                + "\(secrets.upperBound) bytes; create a new key"
        }
        if id == rootAccessKey { return "the cluster's root key has this id; create a new key" }
        if let key = keys[id] {
            guard !isImported(key.record) else { return nil }
            return "an access key with this id exists in account "
                + "\(UserName.user(ofOwner: key.record.user)); delete it and import again"
        }
        // Policies that name that user would also match the key.
        guard let user = account.entity(.user, named: id), !user.isFromArchive else { return nil }
        return "the IAM user \(user.name) exists already; rename or delete it and import again"
    }
}
