import Core
import Foundation
import Messages
import NIOCore

// Starts and aborts multipart uploads, and writes their parts.
extension ObjectService {
    /// CreateMultipartUpload. The upload is stored in the catalogue, so each part may arrive
    /// through a different gateway.
    package func createUpload(
        _ request: CreateUploadRequest
    ) async throws(ObjectStoreError) -> CreateUploadResult {
        let encryption = try await RequestKeys(customer: request.customerKey, kms: request.kmsKeys)
            .newEncryption(request.kms, at: request.address, random: random)
        return try await createUpload(request, encryption)
    }

    func createUpload(
        _ request: CreateUploadRequest, _ encryption: BodyEncryption
    ) async throws(ObjectStoreError) -> CreateUploadResult {
        let type = try Self.checksumType(request)
        try request.attributes.checkWebsiteRedirect()
        let id = nextUploadID()
        let initiated = clocks.wall
        let head = encryption.encrypt(ProtoObjectHead())
        try await withBucket(request.address.reference) { bucket throws(ObjectStoreError) in
            var command = ProtoCreateUpload()
            command.bucket = bucket.id.rawValue
            command.upload.id = id.data
            command.upload.key = request.address.key.data
            command.upload.initiatedMs = initiated.milliseconds
            command.upload.head = head
            command.upload.head.headers = request.attributes.headers
            command.upload.head.userMetadata = request.attributes.userMetadata
            if let algorithm = request.checksum {
                command.upload.head.checksum.algorithm = algorithm.proto
                command.upload.head.checksum.isComposite = type == .composite
            }
            command.upload.owner = request.owner
            command.upload.initiator = request.initiator
            command.upload.policyHeaders = request.policyHeaders
            if let access = request.access { command.upload.head.access = access }
            protect(&command.upload.head, by: request.protection)
            if !request.tags.isEmpty { command.upload.tags.tags = request.tags }
            _ = try await commit(.createUpload(command), bucket: bucket.id)
        }
        return CreateUploadResult(
            upload: id, initiated: initiated, checksum: request.checksum, checksumType: type,
            kms: KMSInfo(head))
    }

    /// The catalogue lists a key's uploads by id and S3 requires them by age, so an id begins with
    /// the time: 48 bits of milliseconds, a 16-bit counter within the millisecond, then 64 random
    /// bits.
    func nextUploadID() -> UploadID {
        let now = UInt64(clamping: clocks.wall.milliseconds) << 16
        let high = shared.lastUpload.withLock { last in
            last = max(last &+ 1, now)
            return last
        }
        return UploadID(high: high, low: random.next())
    }

    /// Validates the checksum type against the algorithm, or picks the default, as S3 does.
    private static func checksumType(
        _ request: CreateUploadRequest
    ) throws(ObjectStoreError) -> ChecksumType? {
        guard let algorithm = request.checksum else {
            guard request.checksumType == nil else {
                throw .invalidRequest(
                    "The x-amz-checksum-type header can only be used with the "
                        + "x-amz-checksum-algorithm header.")
            }
            return nil
        }
        let type = request.checksumType ?? (algorithm == .crc64nvme ? .fullObject : .composite)
        switch (algorithm, type) {
        case (.crc32, _), (.crc32c, _), (.crc64nvme, .fullObject): return type
        case (.crc64nvme, .composite), (_, .fullObject):
            throw .invalidRequest(
                "The \(type == .composite ? "COMPOSITE" : "FULL_OBJECT") checksum type cannot be "
                    + "used with the \(algorithm.rawValue) checksum algorithm.")
        case (_, .composite): return type
        }
    }

    /// UploadPart.
    package func putPart(
        _ request: PutPartRequest, body: sending some ByteSource
    ) async throws -> PartInfo {
        try await putPart(request, body: body, copying: nil)
    }

    /// - Parameter known: Set for a copy, whose source has reserved the memory for the write.
    func putPart(
        _ request: PutPartRequest, body: sending some ByteSource, copying known: KnownDigests?
    ) async throws -> PartInfo {
        try Self.check(request.number)
        guard request.length ?? 0 <= Limits.partBytesMax else {
            throw ObjectStoreError.entityTooLarge(bytesMax: Limits.partBytesMax)
        }
        let (bucket, upload) = try await find(request.address)
        let encryption = try await RequestKeys(customer: request.customerKey, kms: request.kmsKeys)
            .encryption(of: upload.head, at: request.address.object, isWrite: true)
        try encryption.requireKey()
        let expected = ObjectChecksum.Algorithm(upload.head.checksum.algorithm)
        let actual = request.checksum ?? request.declaredChecksum?.algorithm
        if let expected, let actual, expected != actual {
            throw ObjectStoreError.invalidRequest(
                "Checksum Type mismatch occurred, expected checksum Type: \(expected.rawValue), "
                    + "actual checksum Type: \(actual.rawValue)")
        }
        let key = request.address.object.key
        try await checkQuota(
            forBytes: request.length, key, part: (request.address.upload, request.number),
            in: bucket)
        let reservation =
            try await known != nil ? nil : reserveForWrite(of: request.length, in: bucket.id)
        defer { withExtendedLifetime(reservation) {} }
        let stored = try await writer.store(
            body, length: request.length,
            owner: BodyOwner(
                bucket: bucket, key: key, headers: upload.head.headers,
                upload: request.address.upload, part: request.number, encryption: encryption),
            claims: BodyClaims(
                contentMD5: request.contentMD5, checksum: actual ?? expected,
                declared: request.declaredChecksum, needsDefaultCRC: expected == nil
            ).knowing(known ?? KnownDigests()))
        var part = try await commitPart(
            stored, number: request.number, of: request.address, in: bucket, encryption)
        part.kms = KMSInfo(upload.head)
        return part
    }

    /// Commits a stored body as a part.
    package func commitPart(
        _ stored: StoredBody, number: Int, of address: UploadAddress, in bucket: BucketInfo,
        _ encryption: BodyEncryption
    ) async throws(ObjectStoreError) -> PartInfo {
        var part = ProtoPart()
        part.number = UInt32(number)
        part.size = UInt64(stored.size)
        part.etag = stored.etag
        part.modifiedMs = clocks.wall.milliseconds
        if let checksum = stored.checksum { part.checksum = checksum.proto }
        part.defaultCrc = Data(stored.defaultCRC)
        part.body = stored.body
        var command = ProtoPutPart()
        command.bucket = bucket.id.rawValue
        command.key = address.object.key.data
        command.upload = address.upload.data
        command.part = encryption.encrypt(part)
        command.missing = stored.missing
        _ = try await commitBody(stored, in: bucket, by: .putPart(command))
        return PartInfo(command.part, encryption)
    }

    /// UploadPartCopy.
    package func copyPart(_ request: CopyPartRequest) async throws -> PartInfo {
        try Self.check(request.number)
        let (source, body, digests) = try await openSource(
            request.source, request.sourceConditions,
            range: Mutation.isOnForTest(.partCopyTakesAll) ? nil : request.sourceRange,
            keys: RequestKeys(customer: request.sourceKey, kms: request.kmsKeys),
            request.authorizeSource)
        defer { withExtendedLifetime(body) {} }
        guard body.length <= Limits.partBytesMax else {
            throw ObjectStoreError.invalidRequest(
                "The specified copy source is larger than the maximum allowable size for a copy "
                    + "source: \(Limits.partBytesMax)")
        }
        var put = PutPartRequest(request.address, number: request.number, length: body.length)
        put.customerKey = request.customerKey
        put.kmsKeys = request.kmsKeys
        var part = try await putPart(
            put, body: BodySource(body, request.checkAccess, pacedBy: caller.transfer),
            copying: digests)
        part.sourceVersion = source.version
        return part
    }

    private static func check(_ number: Int) throws(ObjectStoreError) {
        guard number >= 1, number <= Limits.partCountMax else {
            throw .invalidArgument(
                "Part number must be an integer between 1 and \(Limits.partCountMax), inclusive")
        }
    }

    /// AbortMultipartUpload: its parts are removed in the background.
    ///
    /// - Parameter ifInitiated: When the upload must have begun, in whole seconds.
    package func abortUpload(
        _ address: UploadAddress, ifInitiated: WallTime? = nil
    ) async throws(ObjectStoreError) {
        // The initiation time never changes, so this check still holds at the commit.
        if let ifInitiated, try await upload(address).initiated.seconds != ifInitiated.seconds {
            throw .preconditionFailed(condition: "x-amz-if-match-initiated-time")
        }
        try await withBucket(address.object.reference) { bucket throws(ObjectStoreError) in
            // A migration from another store copies parts through uploads of its own. `find` throws
            // for those, so that clients cannot abort them.
            if bucket.readsThrough { _ = try await find(address) }
            var command = ProtoAbortUpload()
            command.bucket = bucket.id.rawValue
            command.key = address.object.key.data
            command.upload = address.upload.data
            _ = try await commit(.abortUpload(command), bucket: bucket.id)
        }
    }

    /// Looks up an open upload. UploadPart does so before it reads the body, so that a client does
    /// not send gigabytes for an upload that does not exist.
    func find(
        _ address: UploadAddress
    ) async throws(ObjectStoreError) -> (BucketInfo, ProtoUpload) {
        try await withBucket(address.object.reference) { bucket throws(ObjectStoreError) in
            var query = ProtoGetUpload()
            query.bucket = bucket.id.rawValue
            query.key = address.object.key.data
            query.upload = address.upload.data
            let upload = try await checkedQuery(.getUpload(query), bucket: bucket.id).upload
            if upload.isImport, bucket.readsThrough { throw .noSuchUpload }
            return (bucket, upload)
        }
    }
}

extension PartInfo {
    package init(_ stored: ProtoPart, _ encryption: BodyEncryption) {
        let proto = encryption.decrypt(stored)
        self.init(
            number: Int(proto.number), size: Int(proto.size), etag: proto.etag,
            modified: WallTime(milliseconds: proto.modifiedMs),
            checksum: ObjectChecksum(proto.checksum),
            defaultChecksum: proto.defaultCrc.isEmpty
                ? nil : ObjectChecksum(algorithm: .crc64nvme, value: Array(proto.defaultCrc)))
    }
}
