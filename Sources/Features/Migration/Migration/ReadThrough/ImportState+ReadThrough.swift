import Core
import Messages
import ObjectStore

extension ImportState: ReadThrough {
    func lookUp(
        _ query: ProtoGetObject, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> (
        response: ProtoRangeResponse, remote: (any RemoteObject)?, headETag: String?
    ) {
        let visible = try await ImportService(service).visibleVersion(
            query, in: bucket, allowsStale: true)
        return (visible.response, visible.remote, visible.headETag)
    }

    func listObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoObjectList? {
        try await ImportService(service).mergedObjects(query, in: bucket)
    }

    func listVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoVersionList {
        try await ImportService(service).mergedVersions(query, in: bucket)
    }

    func delete(
        _ entries: [DeleteEntry], owner: String?, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> [DeleteOutcome]? {
        try await ImportService(service).deleteMigrating(entries, in: bucket, owner: owner)
    }

    func importForChange(
        _ address: ObjectAddress, withTags: Bool, needsLock: Bool, in bucket: BucketInfo,
        of service: ObjectService,
        check: (ProtoRangeResponse, ProtoGetObject) throws(ObjectStoreError) -> Void
    ) async throws(ObjectStoreError) {
        try await ImportService(service).importVisible(
            address.key, version: address.version, withTags: withTags, in: bucket
        ) { visible, query throws(ObjectStoreError) in
            guard visible.info != nil, !needsLock || visible.response.isLockEnabled else {
                return .nothing
            }
            try check(visible.response, query)
            return .versionAndMetadata
        }
    }

    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo,
        of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion {
        try await ImportService(service).importVisible(key, in: bucket) {
            visible, _ throws(ObjectStoreError) in
            if let info = visible.info {
                try conditions.check(info)
            } else if conditions.ifMatch != nil {
                throw .noSuchKey
            }
            return .version
        }.expected
    }

    func stopCopies(in bucket: BucketID?) async { await background.stop(in: bucket) }
}
