import Core
import Messages

// Reads and changes a bucket's versioning and object lock settings. They are stored in the bucket's
// range, and gateways never cache them.
extension ObjectService {
    package func settings(
        of bucket: some BucketReferring
    ) async throws(ObjectStoreError) -> BucketSettings {
        try await withBucket(bucket.bucketReference) { bucket throws(ObjectStoreError) in
            let query = ProtoGetBucketSettings.with { $0.bucket = bucket.id.rawValue }
            let stored = try await checkedQuery(.getBucketSettings(query), bucket: bucket.id)
                .settings
            var settings = BucketSettings(isLockEnabled: stored.isLockEnabled)
            if stored.hasDefaultRetention { settings.defaultRetention = stored.defaultRetention }
            switch stored.versioning {
            case .never: settings.versioning = .unversioned
            case .enabled: settings.versioning = .enabled
            case .suspended: settings.versioning = .suspended
            case .UNRECOGNIZED(let code): throw .damaged("unknown versioning state \(code)")
            }
            return settings
        }
    }

    /// PutBucketVersioning. `enabled: false` suspends versioning, which a bucket with object lock
    /// refuses.
    package func setVersioning(
        enabled: Bool, of bucket: some BucketReferring
    ) async throws(ObjectStoreError) {
        try await withBucket(bucket.bucketReference) { bucket throws(ObjectStoreError) in
            var command = ProtoSetVersioning()
            command.bucket = bucket.id.rawValue
            command.versioning = enabled ? .enabled : .suspended
            do throws(ObjectStoreError) {
                _ = try await commit(.setVersioning(command), bucket: bucket.id)
            } catch .invalidBucketState(let reason) {
                guard try await settings(of: BucketReference.pinned(bucket)).isLockEnabled else {
                    throw .invalidBucketState(reason)
                }
                throw .invalidBucketState(
                    "An Object Lock configuration is present on this bucket, so the versioning "
                        + "state cannot be changed.")
            }
        }
    }

    /// PutObjectLockConfiguration. Object lock cannot be disabled again; only the default retention
    /// can change. Versioning must be enabled.
    package func enableObjectLock(
        defaultRetention: ProtoDefaultRetention?, of bucket: some BucketReferring
    ) async throws(ObjectStoreError) {
        try await withBucket(bucket.bucketReference) { bucket throws(ObjectStoreError) in
            var command = ProtoSetObjectLock()
            command.bucket = bucket.id.rawValue
            if let defaultRetention { command.defaultRetention = defaultRetention }
            do throws(ObjectStoreError) {
                _ = try await commit(.setObjectLock(command), bucket: bucket.id)
            } catch .invalidBucketState {
                throw .invalidBucketState(
                    "Versioning must be 'Enabled' on the bucket to apply a Object Lock "
                        + "configuration")
            }
        }
    }

    /// Rejects a large write that needs object lock in a bucket without it, before the body is
    /// stored. The commit checks again.
    func checkLock(
        forBytes length: Int?, _ protection: ObjectProtection, in bucket: BucketInfo
    ) async throws(ObjectStoreError) {
        guard protection.needsLock, (length ?? .max) >= ObjectStoreLimits.earlyQuotaBytesMin
        else { return }
        guard try await settings(of: bucket).isLockEnabled else { throw .objectLockNotEnabled }
    }

    /// Sets the requested retention and legal hold in a new version's head (its metadata record).
    func protect(_ head: inout ProtoObjectHead, by protection: ObjectProtection) {
        if let retention = protection.retention { head.retention = retention }
        if let isOn = protection.legalHold { head.legalHold = isOn ? .on : .off }
    }
}
