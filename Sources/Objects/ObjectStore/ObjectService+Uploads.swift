import Core
import Foundation
import Messages

// Looks up and lists open multipart uploads and their parts.
extension ObjectService {
    /// Returns an open upload. Its initiator never changes, so an authorization based on it stays
    /// valid.
    package func upload(_ address: UploadAddress) async throws(ObjectStoreError) -> UploadInfo {
        try UploadInfo(try await find(address).1)
    }

    package func listParts(_ request: ListPartsRequest) async throws(ObjectStoreError) -> PartPage {
        let limit = max(0, min(request.limit, ObjectStoreLimits.pageEntriesMax))
        let address = request.address
        return try await withBucket(address.object.reference) { bucket throws(ObjectStoreError) in
            let list = try await parts(
                of: address, bucket, after: max(0, request.after), limit: max(1, limit))
            let head = list.upload.head
            let needsKey = head.checksum.algorithm != .none
            let keys = RequestKeys(
                customer: request.customerKey, kms: needsKey ? request.kmsKeys : nil)
            let encryption = try await keys.encryption(
                of: head, at: address.object, needsKey: needsKey)
            let shown = list.parts.prefix(limit)
            return PartPage(
                upload: try UploadInfo(list.upload), parts: shown.map { PartInfo($0, encryption) },
                isTruncated: list.isTruncated && limit > 0,
                nextAfter: shown.last.map { Int($0.number) } ?? 0)
        }
    }

    package func parts(
        of address: UploadAddress, _ bucket: BucketInfo, after: Int, limit: Int
    ) async throws(ObjectStoreError) -> ProtoPartList {
        var query = ProtoListParts()
        query.bucket = bucket.id.rawValue
        query.key = address.object.key.data
        query.upload = address.upload.data
        query.afterNumber = UInt32(min(after, Limits.partCountMax))
        query.limit = UInt32(limit)
        let parts = try await checkedQuery(.listParts(query), bucket: bucket.id).parts
        // A completed upload keeps its part rows for readers, but is no longer open.
        guard parts.hasUpload else { throw .noSuchUpload }
        // Hide the uploads through which a migration copies objects from another store.
        if parts.upload.isImport, bucket.readsThrough { throw .noSuchUpload }
        return parts
    }

    package func listUploads(
        _ request: ListUploadsRequest
    ) async throws(ObjectStoreError) -> UploadPage {
        let limit = max(0, min(request.limit, ObjectStoreLimits.pageEntriesMax))
        return try await withBucket(request.reference) { bucket throws(ObjectStoreError) in
            var query = ProtoListUploads()
            query.bucket = bucket.id.rawValue
            query.prefix = Data(request.prefix)
            query.delimiter = Data(request.delimiter)
            query.afterKey = Data(request.keyMarker)
            if !request.keyMarker.isEmpty {
                query.afterUpload = request.uploadMarker?.data ?? Data()
            }
            query.limit = UInt32(limit)
            let list = try await checkedQuery(.listUploads(query), bucket: bucket.id).uploads
            var uploads: [UploadInfo] = []
            for upload in list.uploads { uploads.append(try UploadInfo(upload)) }
            let isTruncated = list.isTruncated && limit > 0
            return UploadPage(
                uploads: uploads, commonPrefixes: list.commonPrefixes.map { Array($0) },
                isTruncated: isTruncated,
                nextKeyMarker: isTruncated ? Array(list.nextAfterKey) : [],
                nextUploadMarker: isTruncated ? UploadID(bytes: list.nextAfterUpload) : nil)
        }
    }
}

extension UploadInfo {
    init(_ proto: ProtoUpload) throws(ObjectStoreError) {
        guard let id = UploadID(bytes: proto.id) else {
            throw .damaged("an upload without an id")
        }
        let algorithm = ObjectChecksum.Algorithm(proto.head.checksum.algorithm)
        let type: ChecksumType = proto.head.checksum.isComposite ? .composite : .fullObject
        self.init(
            upload: id, key: ObjectKey(stored: proto.key),
            initiated: WallTime(milliseconds: proto.initiatedMs), owner: proto.owner,
            checksum: algorithm, checksumType: algorithm == nil ? nil : type,
            initiator: UserName.user(ofOwner: proto.initiator),
            access: ObjectInfo(proto.head).access, policyHeaders: proto.policyHeaders,
            tags: proto.tags.tags, storageClass: proto.head.headers.storageClass)
    }
}
