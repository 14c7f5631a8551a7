import Core
import Delivery
import Messages
import ObjectStore

/// Reads the versions of a replicated bucket for one of its consumers.
struct SourceBucket: Sendable {
    let consumer: ProtoConsumer
    let options: DestinationOptions
    let objects: ObjectService
    let log: ChangeLog
    let shares: TransferShares

    /// Reads go by its id, so they never reach a bucket that has taken its name.
    private var info: BucketInfo {
        BucketInfo(
            id: consumer.address.bucketID, name: consumer.spec.bucketName,
            created: WallTime(milliseconds: 0), owner: consumer.spec.bucketOwner)
    }

    /// - Returns: `nil` if the version no longer exists.
    func item(_ id: VersionID, of key: ObjectKey) async throws -> ProtoReplicationItem? {
        try await log.replicationItem(key: key.data, version: id.data, of: consumer.address)
    }

    /// - Returns: `nil` if the version no longer exists.
    func version(_ id: VersionID, of key: ObjectKey, for record: ProtoChangeRecord) async throws
        -> OutgoingVersion?
    {
        guard var item = try await item(id, of: key) else { return nil }
        let kmsKeyID = try replicaKey(for: ObjectInfo(item.head))
        var content: VersionContent?
        if !item.isMarker {
            let stored = try await StoredVersion(item, key: key, in: info, of: objects)
            item.head = stored.info.head
            content = VersionContent(
                stored: stored, transfer: shares.transfer(ofBytes: stored.info.size))
        }
        if options.storageClass != nil || options.isStandard == true {
            item.head.headers.storageClass = nil
        }
        return OutgoingVersion(
            key: key, id: id, item: item, record: record, state: state(of: item), content: content,
            kmsKeyID: kmsKeyID, storageClass: options.storageClass)
    }

    /// Up to ``ReplicationLimits/history`` versions and delete markers, newest first.
    func history(of key: ObjectKey, olderThan id: VersionID?) async throws -> [ListedVersion] {
        var request = ListVersionsRequest(bucket: info)
        (request.prefix, request.limit) = (key.bytes, ReplicationLimits.history)
        if let id { (request.keyMarker, request.versionMarker) = (key.bytes, id) }
        return try await objects.listVersions(request).versions.filter { $0.object.key == key }
    }

    /// - Parameter marker: From the page before.
    func page(prefix: [UInt8], after marker: (key: [UInt8], version: VersionID?)?, limit: Int)
        async throws -> VersionPage
    {
        var request = ListVersionsRequest(bucket: info)
        (request.prefix, request.limit) = (prefix, limit)
        if let marker { (request.keyMarker, request.versionMarker) = marker }
        return try await objects.listVersions(request)
    }

    /// The rules of this consumer, as the bucket has them now.
    func rules() async throws -> (enabled: [ProtoChangeRule], hasDisabled: Bool) {
        guard let document = try await objects.consumerDocument(.replication, of: info.id) else {
            return ([], false)
        }
        return try ReplicationConfiguration(document: document) { "" }.rules(of: consumer.spec)
    }

    /// The newest in the key's history that has been replicated.
    func newestStored(of key: ObjectKey, olderThan id: VersionID?) async throws
        -> (isMarker: Bool, remoteVersion: String)?
    {
        for listed in try await history(of: key, olderThan: id) {
            if let item = try await item(listed.version, of: key), state(of: item).isStored {
                return (item.isMarker, state(of: item).remoteVersion)
            }
        }
        return nil
    }

    /// Whether a delete marker in the key's history has this id at the destination.
    func hasMarker(of key: ObjectKey, storedAs id: String) async throws -> Bool {
        for listed in try await history(of: key, olderThan: nil) where listed.isDeleteMarker {
            if try await item(listed.version, of: key).map(state)?.remoteVersion == id {
                return true
            }
        }
        return false
    }

    func state(of item: ProtoReplicationItem) -> ProtoDestinationState {
        item.head.replication.destinations.first { $0.consumer == consumer.spec.id }
            ?? ProtoDestinationState()
    }

    private func replicaKey(for version: ObjectInfo) throws(ReplicationError) -> String? {
        guard !version.hasCustomerKey else {
            throw .refused(
                "it is encrypted with a customer's key (SSE-C): copy it with a client that has "
                    + "the key")
        }
        guard version.kms != nil else { return nil }
        guard let key = options.kmsKeyID else {
            throw .refused(
                "it is encrypted with SSE-KMS: enable SseKmsEncryptedObjects in the rule, and name "
                    + "a ReplicaKmsKeyID")
        }
        return key
    }
}
