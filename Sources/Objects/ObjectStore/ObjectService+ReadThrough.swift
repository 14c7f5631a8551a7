import Core
import Foundation
import Messages
import Synchronization

// Where operations turn to ``ReadThrough``. Without a migration, each costs one comparison.
extension ObjectService {
    func requireReadThrough() throws(ObjectStoreError) -> any ReadThrough {
        guard let attached = readThrough.withLock({ $0 }) else { throw .migrationNotLoaded }
        return attached
    }

    func visibleObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoObjectList {
        guard bucket.readsThrough, query.limit > 0,
            let merged = try await requireReadThrough().listObjects(query, in: bucket, of: self)
        else { return try await ask(.listObjects(query), bucket: bucket.id).objects }
        return merged
    }

    /// - Returns: `nil` before feature version 3.
    func visibleVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoVersionList? {
        guard bucket.migration != .none else {
            return try await askIfKnown(.listVersions(query), bucket: bucket.id)?.versions
        }
        return try await requireReadThrough().listVersions(query, in: bucket, of: self)
    }

    /// - Returns: In the order of `entries`; `nil` where the range alone decides.
    func deleteVisible(
        _ entries: [DeleteEntry], in bucket: BucketInfo, owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome]? {
        guard bucket.readsThrough else { return nil }
        return try await requireReadThrough().delete(entries, owner: owner, in: bucket, of: self)
    }

    /// Before a change of a version's metadata. A request that will be refused imports nothing.
    ///
    /// - Parameter check: The request's conditions.
    func importForChange(
        _ address: ObjectAddress, in bucket: BucketInfo, withTags: Bool, needsLock: Bool = false,
        _ authorize: ObjectAuthorizer?,
        check: (ObjectInfo) throws(ObjectStoreError) -> Void = { _ in }
    ) async throws(ObjectStoreError) {
        guard bucket.readsThrough else { return }
        try await requireReadThrough().importForChange(
            address, withTags: withTags, needsLock: needsLock, in: bucket, of: self
        ) { answer, query throws(ObjectStoreError) in
            let info = try FoundVersion(answer, to: query).info
            if authorize?(info) == false { throw .accessDenied }
            try check(info)
        }
    }

    /// Checks a write's conditions against what clients see, and imports that if they hold. A write
    /// does so before it reserves memory, since the import needs its own.
    ///
    /// - Returns: `nil` where the range alone decides.
    @discardableResult
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion? {
        guard bucket.readsThrough, conditions != WriteConditions() else { return nil }
        return try await requireReadThrough().importForWrite(
            key, if: conditions, in: bucket, of: self)
    }

    /// Commits a client's write, whose conditions apply to what clients see.
    func commit(
        write kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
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
