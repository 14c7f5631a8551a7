import Core
import Messages

/// A local version that bucket replication reads in order to send it to another store, with the key
/// that decrypts it. No access policy applies.
package struct StoredVersion: Sendable {
    private let service: ObjectService
    private let found: FoundVersion
    private let bucket: BucketInfo
    private let key: ObjectKey

    /// Fetches the SSE-KMS key if necessary. Throws for a version with SSE-C, which cannot be read.
    package init(
        _ item: ProtoReplicationItem, key: ObjectKey, in bucket: BucketInfo,
        of service: ObjectService
    ) async throws(ObjectStoreError) {
        var response = ProtoRangeResponse()
        response.object = .with {
            $0.head = item.head
            $0.body = item.body
        }
        response.versioning = .enabled
        let locked = try FoundVersion(response, to: ProtoGetObject())
        if locked.info.kms != nil, service.importKeys == nil { throw .kms(.kmsNotConfigured) }
        found = try await locked.unlocked(
            by: RequestKeys(kms: service.importKeys), at: ObjectAddress(bucket: bucket, key: key))
        self.service = service
        self.bucket = bucket
        self.key = key
    }

    /// The version's metadata, with the checksum decrypted.
    package var info: ObjectInfo { found.info }

    /// Returns the parts in order; empty unless the version was uploaded in parts.
    package func parts() async throws(ObjectStoreError) -> [PartInfo] {
        var parts: [PartInfo] = []
        while parts.count < info.partCount {
            let page = try await service.parts(
                of: found, bucket, after: parts.last?.number ?? 0, limit: 1000)
            guard !page.parts.isEmpty else { throw .damaged("an object lacks some of its parts") }
            parts += page.parts.map { PartInfo($0, found.encryption) }
        }
        return parts
    }

    package func open(_ range: Range<Int>, pacedBy transfer: PacedTransfer)
        async throws(ObjectStoreError) -> ObjectBody
    {
        try await service.acting(for: Caller(transfer: transfer)).open(
            found, bucket, range, key: key)
    }
}
