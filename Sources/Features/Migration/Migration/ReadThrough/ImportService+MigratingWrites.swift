import Core
import Foundation
import Messages
import ObjectStore

// The range judges a command by what it stores. So a write that depends on a version imports it
// first, and commits only on that version.
extension ImportService {
    /// What a request needs in the range before its command.
    enum ImportNeed { case nothing, version, versionAndMetadata }

    /// - Parameter check: Sees each state before it is imported, and the one that is returned.
    @discardableResult
    func importVisible(
        _ key: ObjectKey, version: VersionID? = nil, withTags: Bool = false, in bucket: BucketInfo,
        check: (VisibleVersion, ProtoGetObject) throws(ObjectStoreError) -> ImportNeed
    ) async throws(ObjectStoreError) -> VisibleVersion {
        var query = ProtoGetObject()
        (query.bucket, query.key, query.withTags) = (bucket.id.rawValue, key.data, withTags)
        if let version { query.version = version.data }
        for attempt in 0..<ObjectStoreLimits.conflictAttemptsMax {
            let visible = try await visibleVersion(query, in: bucket, allowsStale: false)
            let need = try check(visible, query)
            let stored = visible.stored
            let mayBeOutdated =
                need == .versionAndMetadata && attempt == 0 && stored.isImported && !stored.isEdited
            guard need != .nothing, !visible.isStored || mayBeOutdated else { return visible }
            let both = MigratingBucket(
                service: objects, bucket: bucket, migration: stored.migration)
            try await both.unlessEnded { () throws(ObjectStoreError) in
                try await both.importNow(key, version: version)
            }
        }
        throw .source("the object kept changing while it was copied")
    }
}

extension MigratingBucket {
    fileprivate func importNow(_ key: ObjectKey, version: VersionID?) async throws(ObjectStoreError)
    {
        let from = BucketImport(
            bucket: bucket, migration: migration, source: try await source())
        do {
            try await ImportService(service).importNow(key, version: version, from: from)
        } catch .damaged(let why) {
            throw .source(why)
        }
    }
}
