import Core
import Messages

/// Decides whether a request may access the exact version that is then served or copied.
///
/// It runs before conditions and byte ranges are evaluated, because their errors would leak facts
/// about the object. It gets `nil` for a missing key or version and for a delete marker, and may be
/// called more than once. Returning `false` fails the operation with
/// ``ObjectStoreError/accessDenied``.
package typealias ObjectAuthorizer = @Sendable (ObjectInfo?) -> Bool

// Reads and changes the ACL, tags and object lock of one version.
//
// A change is a compare-and-swap: it commits only if the version and ACL are still those that
// `authorize` saw, and after a conflict it reads and authorizes again. With `checksTags`, the tags
// must be unchanged too; without it, `authorize` gets no tags and concurrent tag changes do not
// conflict. Last-Modified is not updated. Each change returns the version as it was before.
extension ObjectService {
    /// Returns the version's metadata, including its tags.
    package func info(
        of address: ObjectAddress, authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            try await find(address, bucket, withTags: true, authorize).info
        }
    }

    /// As ``info(of:authorize:)``, in a bucket that must have object lock.
    package func protection(
        of address: ObjectAddress, authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            try await find(address, bucket, withTags: true, needsLock: true, authorize).info
        }
    }

    /// PutObjectAcl.
    ///
    /// - Parameter plan: Returns the new owner and grants; `nil` gives only the bucket's owner
    ///   access.
    /// - Throws: ``ObjectStoreError``, or what `plan` throws.
    @discardableResult
    package func changeAccess(
        of address: ObjectAddress, checksTags: Bool = true, authorize: ObjectAuthorizer?,
        to plan: (ObjectInfo) throws -> ProtoObjectAccess?
    ) async throws -> ObjectInfo {
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            let (bucket, info) = try await withBucket(address.reference) {
                bucket throws(ObjectStoreError) in
                try await importForChange(address, in: bucket, withTags: checksTags, authorize)
                return (
                    bucket, try await find(address, bucket, withTags: checksTags, authorize).info
                )
            }
            var command = ProtoSetObjectAccess()
            command.bucket = bucket.id.rawValue
            command.key = address.key.data
            if let version = address.version { command.version = version.data }
            command.ifEtag = info.etag
            command.ifModifiedMs = info.head.modifiedMs
            if let access = info.access { command.ifAccess = access }
            command.expected = info.expected
            if let access = try plan(info) { command.access = access }
            if try await commitUnlessChanged(.setObjectAccess(command), in: bucket) { return info }
        }
        throw ObjectStoreError.conditionalConflict
    }

    /// PutObjectTagging and, with no tags, DeleteObjectTagging.
    @discardableResult
    package func setTags(
        _ tags: [ProtoTag], of address: ObjectAddress, checksTags: Bool = true,
        authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        try await update(address, .with { $0.tags.tags = tags }, checksTags, authorize)
    }

    /// PutObjectRetention.
    ///
    /// - Parameters:
    ///   - retention: `nil` removes it.
    ///   - bypassesGovernance: Set only if the caller has authorized s3:BypassGovernanceRetention.
    @discardableResult
    package func setRetention(
        _ retention: ProtoRetention?, of address: ObjectAddress, bypassesGovernance: Bool,
        checksTags: Bool = true, authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        var command = ProtoUpdateVersion()
        command.retention = retention ?? ProtoRetention()
        command.bypassesGovernance = bypassesGovernance
        return try await update(address, command, checksTags, authorize)
    }

    /// PutObjectLegalHold.
    @discardableResult
    package func setLegalHold(
        _ isOn: Bool, of address: ObjectAddress, checksTags: Bool = true,
        authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        try await update(address, .with { $0.legalHold = isOn ? .on : .off }, checksTags, authorize)
    }

    private func update(
        _ address: ObjectAddress, _ change: ProtoUpdateVersion, _ checksTags: Bool,
        _ authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> ObjectInfo {
        let needsLock = if case .tags = change.change { false } else { true }
        return try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            var command = change
            command.bucket = bucket.id.rawValue
            command.key = address.key.data
            if let version = address.version { command.version = version.data }
            for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
                try await importForChange(
                    address, in: bucket, withTags: checksTags, needsLock: needsLock, authorize)
                let info = try await find(
                    address, bucket, withTags: checksTags, needsLock: needsLock, authorize
                ).info
                command.expected = info.expected
                if try await commitUnlessChanged(.updateVersion(command), in: bucket) {
                    return info
                }
            }
            throw .conditionalConflict
        }
    }

    /// - Returns: `false` if the version was changed or deleted after it was read.
    private func commitUnlessChanged(
        _ kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> Bool {
        do throws(ObjectStoreError) {
            _ = try await commit(kind, bucket: bucket.id)
            return true
        } catch .preconditionFailed, .noSuchKey, .noSuchVersion {
            return false
        }
    }
}
