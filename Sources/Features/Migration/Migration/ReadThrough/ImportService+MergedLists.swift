import Core
import Foundation
import Messages
import ObjectStore

// The range's listings, as clients see them during and after a migration.
extension ImportService {
    func mergedObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoObjectList? {
        guard
            let merged = try await MergedListing.page(
                ProtoListVersions(query), withVersions: false, of: migrating(bucket))
        else { return nil }
        var list = ProtoObjectList()
        list.objects = merged.versions.map { version in
            var object = ProtoListedObject()
            (object.key, object.size, object.etag) = (version.key, version.size, version.etag)
            (object.modifiedMs, object.storageClass) = (version.modifiedMs, version.storageClass)
            object.checksumAlgorithm = version.checksumAlgorithm
            object.checksumIsComposite = version.checksumIsComposite
            if query.withOwners { object.owner = version.owner }
            return object
        }
        list.commonPrefixes = merged.commonPrefixes
        (list.isTruncated, list.nextAfter) = (merged.isTruncated, merged.nextKey)
        return list
    }

    func mergedVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoVersionList {
        if bucket.readsThrough, query.limit > 0,
            let merged = try await MergedListing.page(
                query, withVersions: true, of: migrating(bucket))
        {
            return merged
        }
        var query = query
        if let position = try await storedPosition(after: query) {
            query.afterVersion = position.data
        }
        return try await objects.checkedQuery(.listVersions(query), bucket: bucket.id).versions
    }

    /// Translates the marker of a page that was listed before the migration ended.
    private func storedPosition(
        after query: ProtoListVersions
    ) async throws(ObjectStoreError) -> VersionID? {
        guard let marker = VersionID(nativeBytes: query.afterVersion),
            VersionMarker.isInSource(marker)
        else { return nil }
        var query = query
        query.limit = UInt32(ObjectStoreLimits.pageEntriesMax)
        let bucket = BucketID(rawValue: query.bucket)
        for _ in 0..<ReadThroughLimits.historyPagesMax {
            let list = try await objects.checkedQuery(.listVersions(query), bucket: bucket).versions
            let found = list.versions.first {
                $0.key == query.afterKey && VersionMarker.isPosition(marker, of: $0)
            }
            if let found { return .marker(ofNullAt: found.origin.sequence) }
            guard list.isTruncated, list.nextKey == query.afterKey else { break }
            query.afterVersion = list.nextVersion
        }
        return nil
    }
}

extension ProtoListVersions {
    fileprivate init(_ query: ProtoListObjects) {
        self.init()
        bucket = query.bucket
        prefix = query.prefix
        delimiter = query.delimiter
        afterKey = query.after
        limit = query.limit
    }
}
