import Core
import Foundation
import Messages
import Synchronization

// The hooks by which operations delegate to ``ReadThrough`` while a bucket is being migrated from
// another store. Clients then see the source's objects merged with the local ones ("visible"
// objects). Without a migration, each hook costs one comparison.
extension ObjectService {
    func requireReadThrough() throws(ObjectStoreError) -> any ReadThrough {
        guard let attached = shared.readThrough.withLock({ $0 }) else { throw .migrationNotLoaded }
        return attached
    }

    func visibleObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoObjectList {
        guard bucket.readsThrough, query.limit > 0,
            let merged = try await requireReadThrough().listObjects(query, in: bucket, of: self)
        else { return try await checkedQuery(.listObjects(query), bucket: bucket.id).objects }
        return merged
    }

    func visibleVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoVersionList {
        // Wider than `readsThrough`, which covers only an active migration: after one has ended,
        // the bucket may still have the source's version ids, and the query may resume from one.
        guard bucket.migration != .none else {
            return try await checkedQuery(.listVersions(query), bucket: bucket.id).versions
        }
        return try await requireReadThrough().listVersions(query, in: bucket, of: self)
    }

    /// - Returns: One outcome for each entry; `nil` if the caller should do a normal local delete.
    func deleteVisible(
        _ entries: [DeleteEntry], in bucket: BucketInfo, owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome]? {
        guard bucket.readsThrough else { return nil }
        return try await requireReadThrough().delete(entries, owner: owner, in: bucket, of: self)
    }

    /// Copies a version from the source before its metadata is changed. A request that will be
    /// rejected imports nothing.
    ///
    /// - Parameters:
    ///   - withTags: Whether `authorize` and `check` see the version's tags.
    ///   - needsLock: The change needs a bucket with S3 Object Lock.
    ///   - check: Evaluates the request's conditions.
    func importForChange(
        _ address: ObjectAddress, in bucket: BucketInfo, withTags: Bool, needsLock: Bool = false,
        _ authorize: ObjectAuthorizer?,
        check: (ObjectInfo) throws(ObjectStoreError) -> Void = { _ in }
    ) async throws(ObjectStoreError) {
        guard bucket.readsThrough else { return }
        try await requireReadThrough().importForChange(
            address, withTags: withTags, needsLock: needsLock, in: bucket, of: self
        ) { response, query throws(ObjectStoreError) in
            let info = try FoundVersion(response, to: query).info
            if authorize?(info) == false { throw .accessDenied }
            try check(info)
        }
    }

    /// Evaluates a write's conditions against the visible object, and imports that object if they
    /// hold. Call it before reserving memory for the write, because the import reserves its own.
    ///
    /// - Returns: The version that the commit must require; `nil` without a migration or without
    ///   conditions, when the write can be committed as it is.
    @discardableResult
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion? {
        guard bucket.readsThrough, conditions != WriteConditions() else { return nil }
        return try await requireReadThrough().importForWrite(
            key, if: conditions, in: bucket, of: self)
    }

    /// Commits a client's write. During a migration, its conditions apply to the visible object:
    /// that object is imported, and the commit requires that it is still current. If it is not,
    /// both steps are repeated.
    func commit(
        write kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            // If `conditions.expected` is set, the caller already requires an exact version, so the
            // write is committed with that and a mismatch is not retried here.
            guard bucket.readsThrough, conditions != WriteConditions(),
                let expected = try await importForWrite(
                    ObjectKey(stored: kind.key), if: conditions, in: bucket),
                conditions.expected == nil
            else { return try await commit(kind, bucket: bucket.id, conditions: conditions) }
            do throws(ObjectStoreError) {
                let pinned = kind.requiring(.with { $0.expected = expected })
                return try await commit(pinned, bucket: bucket.id)
            } catch {
                guard error == .versionChanged else { throw error }
            }
        }
        throw .conditionalConflict
    }
}
