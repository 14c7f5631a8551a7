import Core
import Foundation
import Messages

extension ObjectService {
    /// ListObjectVersions. One page is one catalogue query. During a migration from another store,
    /// that store's listing is merged in.
    package func listVersions(
        _ request: ListVersionsRequest
    ) async throws(ObjectStoreError) -> VersionPage {
        let limit = max(0, min(request.limit, ObjectStoreLimits.pageEntriesMax))
        return try await withBucket(request.reference) { bucket throws(ObjectStoreError) in
            var query = ProtoListVersions()
            query.bucket = bucket.id.rawValue
            query.prefix = Data(request.prefix)
            query.delimiter = Data(request.delimiter)
            query.afterKey = Data(request.keyMarker)
            if !request.keyMarker.isEmpty, let marker = request.versionMarker {
                query.afterVersion = marker.data
            }
            query.limit = UInt32(limit)
            let list = try await visibleVersions(query, in: bucket)
            var versions: [ListedVersion] = []
            for version in list.versions { versions.append(try ListedVersion(version)) }
            // As in S3, a page with a limit of 0 is never truncated.
            let isTruncated = list.isTruncated && limit > 0
            return VersionPage(
                versions: versions, commonPrefixes: list.commonPrefixes.map { Array($0) },
                isTruncated: isTruncated, nextKeyMarker: isTruncated ? Array(list.nextKey) : [],
                nextVersionMarker: isTruncated && list.hasNextVersion
                    ? try VersionID(stored: list.nextVersion) : nil)
        }
    }
}

extension ListedVersion {
    fileprivate init(_ proto: ProtoListedVersion) throws(ObjectStoreError) {
        let object = ListedObject(
            key: ObjectKey(stored: proto.key), size: Int(proto.size), etag: proto.etag,
            modified: WallTime(milliseconds: proto.modifiedMs),
            checksumAlgorithm: ObjectChecksum.Algorithm(proto.checksumAlgorithm),
            isChecksumComposite: proto.checksumIsComposite,
            owner: proto.owner.isEmpty ? nil : proto.owner,
            storageClass: proto.storageClass.isEmpty ? nil : proto.storageClass)
        self.init(
            object: object, version: try VersionID(stored: proto.version),
            isLatest: proto.isLatest, isDeleteMarker: proto.isMarker)
    }
}
