import Core
import Messages
import ObjectStore

// A bucket's range as a migration checks and prepares it. The bucket need not have its name yet.
extension ImportService {
    private static let samplePagesMax = 100

    /// Whether it has no version, delete marker or multipart upload.
    package func isEmpty(_ bucket: BucketID) async throws(ObjectStoreError) -> Bool {
        let versions = ProtoListVersions.with { ($0.bucket, $0.limit) = (bucket.rawValue, 1) }
        let uploads = ProtoListUploads.with { ($0.bucket, $0.limit) = (bucket.rawValue, 1) }
        guard
            try await objects.checkedQuery(.listVersions(versions), bucket: bucket).versions
                .versions.isEmpty
        else { return false }
        return try await objects.checkedQuery(.listUploads(uploads), bucket: bucket).uploads.uploads
            .isEmpty
    }

    /// - Returns: 0 unless the bucket is open for imports.
    package func importingMigration(of bucket: BucketID) async throws(ObjectStoreError) -> UInt64 {
        try await importSettings(of: bucket).migration
    }

    /// Empty for a deleted bucket.
    package func importSettings(
        of bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoBucketSettings {
        let query = ProtoGetBucketSettings.with { $0.bucket = bucket.rawValue }
        do {
            return try await objects.checkedQuery(.getBucketSettings(query), bucket: bucket)
                .settings
        } catch .noSuchBucket {
            return ProtoBucketSettings()
        }
    }

    /// Call before the bucket gets its name, so that it never accepts a write without these.
    package func presetBucket(
        _ bucket: BucketID, versioning: BucketVersioning, isLockEnabled: Bool,
        defaultRetention: ProtoDefaultRetention?
    ) async throws(ObjectStoreError) {
        if isLockEnabled {
            var command = ProtoSetObjectLock()
            (command.bucket, command.enablesVersioning) = (bucket.rawValue, true)
            if let defaultRetention { command.defaultRetention = defaultRetention }
            _ = try await objects.commit(.setObjectLock(command), bucket: bucket)
        } else if versioning != .unversioned {
            var command = ProtoSetVersioning()
            command.bucket = bucket.rawValue
            command.versioning = versioning == .enabled ? .enabled : .suspended
            _ = try await objects.commit(.setVersioning(command), bucket: bucket)
        }
    }

    /// Up to `count` imported objects, spread over the first page of the listing that has any.
    package func sampleImportedVersions(
        in bucket: BucketID, count: Int
    ) async throws(ObjectStoreError) -> [ProtoListedVersion] {
        var query = ProtoListVersions.with { ($0.bucket, $0.limit) = (bucket.rawValue, 1000) }
        for _ in 0..<Self.samplePagesMax {
            let page = try await objects.checkedQuery(.listVersions(query), bucket: bucket).versions
            let found = page.versions.filter { $0.hasOrigin && !$0.isMarker }
            if !found.isEmpty || !page.isTruncated {
                return stride(from: 0, to: found.count, by: found.count / count + 1)
                    .map { found[$0] }
            }
            query.afterKey = page.nextKey
        }
        return []
    }
}
