import Core
import Messages

// The receiving side of bucket replication. A *replica* is a version that another site sends to
// this one. Every operation is idempotent, so the sender can retry.
extension ObjectService {
    /// Stores a version that has no parts.
    package func putReplica(_ request: ReplicaRequest, body: sending some ByteSource) async throws {
        let bucket = request.bucket
        let head = request.replica.head
        guard request.size <= Limits.partBytesMax else {
            throw ObjectStoreError.entityTooLarge(bytesMax: Limits.partBytesMax)
        }
        guard head.partCount == 0, !head.checksum.isComposite else {
            throw ObjectStoreError.invalidRequest("A replica with parts needs an upload.")
        }
        try await prepareBucket(for: request)
        try await checkQuota(forBytes: request.size, request.key, in: bucket)
        let encryption = try await RequestKeys(kms: request.kmsKeys)
            .newEncryption(request.kms, at: request.address, random: random)
        let reservation = try await reserveForWrite(of: request.size, in: bucket.id)
        defer { withExtendedLifetime(reservation) {} }
        let stored = try await writer.store(
            body, length: request.size,
            owner: BodyOwner(
                bucket: bucket, key: request.key, headers: head.headers, encryption: encryption),
            claims: BodyClaims(contentMD5: Array(request.replica.md5), declared: request.checksum))
        var command = request.command(.put)
        command.version.head = encryption.encrypt(command.version.head)
        command.version.body = stored.body
        command.version.missing = stored.missing
        do {
            _ = try await commitBody(stored, in: bucket, by: .storeReplica(command))
        } catch {
            // `versionChanged` means that the version is already stored: only merge its metadata.
            guard error == .versionChanged else { throw error }
            try await updateReplica(request)
        }
    }

    /// Stores a delete marker.
    package func putReplicaMarker(_ request: ReplicaRequest) async throws(ObjectStoreError) {
        try await prepareBucket(for: request)
        do {
            _ = try await commit(.storeReplica(request.command(.marker)), bucket: request.bucket.id)
        } catch .versionChanged {
            // An earlier attempt has stored it.
        }
    }

    /// Merges the sender's tags, retention and legal hold into a version that is already stored.
    ///
    /// - Throws: `noSuchVersion`.
    package func updateReplica(_ request: ReplicaRequest) async throws(ObjectStoreError) {
        _ = try await commit(.storeReplica(request.command(.update)), bucket: request.bucket.id)
    }

    package func deleteReplica(_ request: ReplicaRequest) async throws(ObjectStoreError) {
        _ = try await commit(.storeReplica(request.command(.remove)), bucket: request.bucket.id)
    }

    /// If the version id comes from another kind of store, enables such ids in the bucket, so that
    /// clients can request the version.
    func prepareBucket(for request: ReplicaRequest) async throws(ObjectStoreError) {
        guard request.version.isForeign, !request.bucket.allowsForeignVersions else { return }
        var command = ProtoChangeBucketDocuments()
        command.bucket = request.bucket.id.rawValue
        command.allowsForeignVersions = true
        let result = try await commit(system: .changeBucketDocuments(command))
        if let error = ObjectStoreError(result.failure, detail: result.detail) { throw error }
    }
}
