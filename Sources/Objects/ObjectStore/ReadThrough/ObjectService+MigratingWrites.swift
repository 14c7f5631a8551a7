import Core
import Foundation
import Messages

// The range judges a command by what it stores. So a write that depends on a version imports it
// first, and commits only on that version.
extension ObjectService {
    /// What a request needs in the range before its command.
    enum ImportNeed { case nothing, version, versionAndMetadata }

    /// - Parameter judge: Sees each state before it is imported, and the one that is returned.
    @discardableResult
    func importVisible(
        _ key: ObjectKey, version: VersionID? = nil, withTags: Bool = false, in bucket: BucketInfo,
        judge: (VisibleVersion, ProtoGetObject) throws(ObjectStoreError) -> ImportNeed
    ) async throws(ObjectStoreError) -> VisibleVersion {
        var query = ProtoGetObject()
        (query.bucket, query.key, query.withTags) = (bucket.id.rawValue, key.data, withTags)
        if let version { query.version = version.data }
        for attempt in 0..<ObjectStoreLimits.headAttemptsMax {
            let visible = try await visibleVersion(query, in: bucket, allowsStale: false)
            let (need, stored) = (try judge(visible, query), visible.stored)
            let mayBeOutdated =
                need == .versionAndMetadata && attempt == 0 && stored.isImported && !stored.isEdited
            guard need != .nothing, !visible.isStored || mayBeOutdated else { return visible }
            let both = MigratingBucket(service: self, bucket: bucket, migration: stored.migration)
            try await both.unlessEnded { () throws(ObjectStoreError) in
                try await both.importNow(key, version: version)
            }
        }
        throw .source("the object kept changing while it was copied")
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
        try await importVisible(
            address.key, version: address.version, withTags: withTags, in: bucket
        ) { visible, query throws(ObjectStoreError) in
            guard visible.info != nil, !needsLock || visible.answer.isLockEnabled else {
                return .nothing
            }
            let info = try FoundVersion(visible.answer, to: query).info
            if authorize?(info) == false { throw .accessDenied }
            try check(info)
            return .versionAndMetadata
        }
    }

    /// Checks a write's conditions against what clients see, and imports that if they hold. A write
    /// does so before it reserves memory, since the import needs its own.
    ///
    /// - Returns: `nil` where the range alone decides.
    @discardableResult
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> VisibleVersion? {
        guard bucket.readsThrough, conditions != WriteConditions() else { return nil }
        return try await importVisible(key, in: bucket) { visible, _ throws(ObjectStoreError) in
            if let info = visible.info {
                try conditions.check(info)
            } else if conditions.ifMatch != nil {
                throw .noSuchKey
            }
            return .version
        }
    }

    /// Commits a client's write, whose conditions apply to what clients see.
    func commit(
        write kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
            guard bucket.readsThrough, conditions != WriteConditions(),
                let visible = try await importForWrite(
                    ObjectKey(stored: kind.key), if: conditions, in: bucket),
                conditions.expected == nil
            else { return try await commit(kind, bucket: bucket.id, conditions: conditions) }
            do throws(ObjectStoreError) {
                let pinned = kind.requiring(.with { $0.expected = visible.expected })
                return try await commit(pinned, bucket: bucket.id)
            } catch {
                guard error == .versionChanged else { throw error }
            }
        }
        throw .conditionalConflict
    }
}

extension MigratingBucket {
    fileprivate func importNow(_ key: ObjectKey, version: VersionID?) async throws(ObjectStoreError)
    {
        let from = BucketImport(
            bucket: bucket, migration: migration, source: try await source())
        do {
            try await service.importNow(key, version: version, from: from)
        } catch .damaged(let why) {
            throw .source(why)
        }
    }
}
