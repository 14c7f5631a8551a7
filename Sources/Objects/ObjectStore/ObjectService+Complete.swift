import Core
import Foundation
import Messages
import S3

extension CompleteUploadRequest {
    /// As in S3, the key for SSE-C is required only where checksums are involved.
    ///
    /// - Parameter hasAlgorithm: Whether the upload is known to have a checksum algorithm.
    fileprivate func encryption(
        of head: ProtoObjectHead, hasAlgorithm: Bool
    ) async throws(ObjectStoreError) -> BodyEncryption {
        let hasChecksums =
            declaredChecksum != nil || declaredType != nil || parts.contains { $0.checksum != nil }
        return try await RequestKeys(customer: customerKey, kms: kmsKeys).encryption(
            of: head, at: address.object, needsKey: hasAlgorithm || hasChecksums, isWrite: true)
    }
}

extension ObjectService {
    /// CompleteMultipartUpload. It is idempotent: a client that missed the response and retries
    /// gets the same result, as long as the object has not been replaced.
    package func completeUpload(
        _ request: CompleteUploadRequest
    ) async throws(ObjectStoreError) -> ObjectInfo {
        try await withBucket(request.address.object.reference) { bucket throws(ObjectStoreError) in
            try await completeOrFind(request, bucket)
        }
    }

    private func completeOrFind(
        _ request: CompleteUploadRequest, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ObjectInfo {
        do {
            return try await complete(request, bucket)
        } catch .noSuchUpload {
            guard let info = try await alreadyCompletedObject(request, bucket) else {
                throw .noSuchUpload
            }
            try Self.check(request, size: info.size, checksum: info.checksum)
            return info
        }
    }

    private func complete(
        _ request: CompleteUploadRequest, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ObjectInfo {
        let address = request.address
        let limit = ObjectStoreLimits.partsPerPage
        var page = try await parts(of: address, bucket, after: 0, limit: limit)
        let upload = page.upload
        if request.blocksCustomerKeys, ObjectInfo(upload.head).hasCustomerKey {
            throw .accessDenied
        }
        let algorithm = upload.head.checksum.algorithm
        let encryption = try await request.encryption(
            of: upload.head, hasAlgorithm: algorithm != .none)
        var plan = try CompletionPlan(request.parts, upload: UploadInfo(upload))
        while true {
            try plan.add(page.parts.lazy.map { PartInfo($0, encryption) })
            guard page.isTruncated, !plan.isComplete, let last = page.parts.last else { break }
            page = try await parts(of: address, bucket, after: Int(last.number), limit: limit)
        }
        try plan.finish()
        let checksum = plan.objectChecksum
        try Self.check(request, size: plan.size, checksum: checksum)
        guard let etag = plan.etag else {
            throw .damaged("the ETag of a stored part is not an MD5")
        }
        var command = ProtoCompleteUpload()
        command.bucket = bucket.id.rawValue
        command.key = address.object.key.data
        command.upload = address.upload.data
        command.parts = request.parts.map { part in
            .with {
                $0.number = UInt32(part.number)
                $0.etag = part.etag
                // The catalogue compares it with the stored checksum, which a default CRC is not.
                if algorithm != .none {
                    $0.checksum = encryption.pad(
                        Data(part.checksum?.value ?? []), algorithm, etag: part.etag)
                }
            }
        }
        command.head = upload.head
        if upload.hasTags { command.tags = upload.tags }
        command.head.size = UInt64(plan.size)
        command.head.etag = etag
        command.head.modifiedMs = clocks.wall.milliseconds
        command.head.partCount = UInt32(request.parts.count)
        command.head.checksum = checksum?.proto ?? ProtoObjectChecksum()
        command.head = encryption.encrypt(command.head)
        command.precondition = request.conditions.proto
        let head = command.head
        let result = try await commit(
            write: .completeUpload(command), in: bucket, conditions: request.conditions)
        return encryption.decrypt(try ObjectInfo(written: head, tags: upload.tags.tags, result))
    }

    /// Compares the size and checksum that the client declared with those of the assembled object.
    private static func check(
        _ request: CompleteUploadRequest, size: Int, checksum: ObjectChecksum?
    ) throws(ObjectStoreError) {
        if let declared = request.declaredSize, declared != size {
            throw .invalidRequest(
                "The provided 'x-amz-mp-object-size' header value \(declared) does not match "
                    + "what was computed: \(size)")
        }
        if let type = request.declaredType, (type == .composite) != (checksum?.isComposite ?? false)
        {
            throw .badDigest(declared: "x-amz-checksum-type")
        }
        guard let declared = request.declaredChecksum else { return }
        guard let checksum else {
            throw .invalidRequest(
                "The checksum cannot be verified: the upload names no checksum algorithm, and some "
                    + "parts were stored by an older version. Complete it without a checksum.")
        }
        guard declared.algorithm == checksum.algorithm, declared.value == checksum.value else {
            throw .badDigest(declared: declared.algorithm.rawValue)
        }
    }

    /// Returns the current object if an earlier attempt of this request has created it.
    private func alreadyCompletedObject(
        _ request: CompleteUploadRequest, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ObjectInfo? {
        guard let etag = MultipartETag.of(request.parts.map(\.etag)) else { return nil }
        do throws(ObjectStoreError) {
            let found = try await find(
                request.address.object, bucket.local, withBody: true, withTags: true)
            guard case .multipart(let body) = found.body.kind,
                body.upload == request.address.upload.data,
                found.info.etag == etag
            else { return nil }
            return try await request.encryption(of: found.info.head, hasAlgorithm: false)
                .decrypt(found.info)
        } catch {
            guard error.isAbsence else { throw error }
            return nil
        }
    }
}
