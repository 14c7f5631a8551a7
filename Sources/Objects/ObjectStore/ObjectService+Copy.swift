import Core
import Foundation
import Messages
import NIOCore
import S3

/// Feeds the bytes of a stored object into a write, for CopyObject and UploadPartCopy.
struct BodySource: ByteSource {
    private var iterator: ObjectBody.AsyncIterator
    private let checkAccess: @Sendable () async throws -> Void
    private let transfer: PacedTransfer?

    init(
        _ body: ObjectBody, _ checkAccess: @escaping @Sendable () async throws -> Void,
        pacedBy transfer: PacedTransfer?
    ) {
        self.transfer = transfer
        iterator = body.makeAsyncIterator()
        self.checkAccess = checkAccess
    }

    mutating func next() async throws -> ByteBuffer? {
        try await checkAccess()
        guard let piece = try await iterator.next() else { return nil }
        try await transfer?.pace(piece.readableBytes)
        return piece
    }
}

extension CopyRequest {
    fileprivate var hasKey: Bool { customerKey != nil || sourceKey != nil || kms != nil }

    fileprivate func attributes(ofCopyOf source: ObjectInfo) -> ObjectAttributes {
        var attributes =
            replacement
            ?? ObjectAttributes(headers: source.headers, userMetadata: source.userMetadata)
        attributes.websiteRedirect = websiteRedirect ?? replacement?.websiteRedirect
        attributes.headers.storageClass = storageClass
        return attributes
    }
}

extension ObjectService {
    /// CopyObject. The bytes are decrypted, which verifies them, encrypted under a new data key and
    /// written again. The copy takes over the source's MD5 and checksum where those are known.
    ///
    /// A client copies an object onto itself to change its metadata. Then the chunks are kept and
    /// only the head (the metadata record) is replaced, unless the copy needs a new version,
    /// another checksum or other encryption.
    package func copy(_ request: CopyRequest) async throws -> ObjectInfo {
        guard try await isSelfCopy(request) else {
            return try await rewrite(request, replacesSource: false)
        }
        guard
            request.replacement != nil || request.setsStorage || request.checksum != nil
                || request.websiteRedirect != nil || request.tags != nil
                || request.protection.needsLock || request.hasKey
        else {
            throw ObjectStoreError.invalidRequest(
                "This copy request is illegal because it is trying to copy an object to itself "
                    + "without changing the object's metadata, storage class, website redirect "
                    + "location or encryption attributes.")
        }
        if !request.hasKey, let info = try await replaceAttributes(request) { return info }
        return try await retryingOnConflict { try await rewrite(request, replacesSource: true) }
    }

    /// Whether source and destination are the same object. Copying a specific version in a
    /// versioned bucket does not count: that makes the version current again.
    private func isSelfCopy(_ request: CopyRequest) async throws(ObjectStoreError) -> Bool {
        guard request.source.key == request.destination.key,
            request.source.reference.matches(request.destination.reference)
        else { return false }
        guard request.source.version != nil else { return true }
        return try await settings(of: request.source.reference).versioning == .unversioned
    }

    /// Copies by reading the source and writing a new object.
    ///
    /// - Parameter replacesSource: The copy overwrites its own source. It then commits only if no
    ///   other write has replaced the source meanwhile.
    private func rewrite(_ request: CopyRequest, replacesSource: Bool) async throws -> ObjectInfo {
        let bucket = try await resolve(request.destination.reference)
        if replacesSource {
            try await importSource(of: request, in: bucket)
        } else {
            try await importForWrite(request.destination.key, if: request.conditions, in: bucket)
        }
        let (info, body, digests) = try await openSource(
            request.source, request.sourceConditions, range: nil,
            keys: RequestKeys(customer: request.sourceKey, kms: request.kmsKeys),
            request.authorizeSource)
        defer { withExtendedLifetime(body) {} }
        try Self.checkSourceSize(info)
        var put = PutRequest(request.destination, length: info.size)
        put.attributes = request.attributes(ofCopyOf: info)
        put.access = request.access
        put.customerKey = request.customerKey
        put.kms = request.kms
        put.kmsKeys = request.kmsKeys
        put.conditions = request.conditions
        put.checksum =
            request.checksum ?? ObjectChecksum.Algorithm(info.head.checksum.algorithm) ?? .crc64nvme
        put.tags = request.tags ?? info.tags ?? []
        put.protection = request.protection
        if replacesSource {
            try request.conditions.check(info)
            put.conditions = WriteConditions(ifMatch: info.etag)
            put.conditions.expected = info.expected
        } else if !bucket.readsThrough {
            try await checkDestination(of: request)
        }
        do {
            var copy = try await self.put(
                put, body: BodySource(body, request.checkAccess, pacedBy: caller.transfer),
                copying: digests)
            copy.sourceVersion = info.version
            return copy
        } catch ObjectStoreError.preconditionFailed where replacesSource {
            throw ObjectStoreError.versionChanged
        }
    }

    /// Checks the write conditions before any bytes are copied. By the time of the commit the
    /// response may have begun, and can no longer report the failure properly. The commit checks
    /// again.
    private func checkDestination(of request: CopyRequest) async throws(ObjectStoreError) {
        guard request.conditions != WriteConditions() else { return }
        try await withBucket(request.destination.reference) { bucket throws(ObjectStoreError) in
            if let info = try await current(request.destination.key.data, in: bucket.id) {
                try request.conditions.check(info)
            } else if request.conditions.ifMatch != nil {
                throw .noSuchKey
            }
        }
    }

    private static func checkSourceSize(_ info: ObjectInfo) throws(ObjectStoreError) {
        guard info.size <= Limits.partBytesMax else {
            throw .invalidRequest(
                "The specified copy source is larger than the maximum allowable size for a copy "
                    + "source: \(Limits.partBytesMax)")
        }
    }

    /// Replaces only the object's metadata. The commit requires that the head is unchanged since it
    /// was read, so the conditions still hold at the moment of the change.
    ///
    /// - Returns: `nil` if the bytes must be rewritten after all: for another checksum, for a new
    ///   version, or to remove SSE-KMS.
    private func replaceAttributes(_ request: CopyRequest) async throws -> ObjectInfo? {
        try await retryingOnConflict {
            try await withBucket(request.destination.reference) { bucket throws(ObjectStoreError) in
                try await replaceAttributes(request, in: bucket)
            }
        }
    }

    /// Retries `body` while concurrent writes change the object between its read and its commit.
    private func retryingOnConflict<Value>(_ body: () async throws -> Value) async throws -> Value {
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            do {
                return try await body()
            } catch let error as ObjectStoreError where error == .versionChanged {
                continue
            }
        }
        throw ObjectStoreError.slowDown(
            "the object kept being overwritten while its metadata was replaced")
    }

    private func replaceAttributes(
        _ request: CopyRequest, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ObjectInfo? {
        let key = request.source.key
        try await importSource(of: request, in: bucket)
        let info = try await findSource(
            request.source, bucket, withBody: false, request.authorizeSource
        ).unlocked(by: RequestKeys(), at: request.source).info
        guard info.version == nil, info.kms == nil, !request.protection.needsLock else {
            return nil
        }
        var head = info.head
        try request.sourceConditions.checkSource(info)
        try Self.checkSourceSize(info)
        try request.conditions.check(info)
        if let algorithm = request.checksum,
            algorithm != ObjectChecksum.Algorithm(head.checksum.algorithm)
        {
            return nil
        }
        let attributes = request.attributes(ofCopyOf: info)
        try attributes.checkWebsiteRedirect()
        var command = ProtoReplaceHead()
        command.bucket = bucket.id.rawValue
        command.key = key.data
        command.ifEtag = head.etag
        command.ifModifiedMs = head.modifiedMs
        command.modifiedMs = clocks.wall.milliseconds
        command.headers = attributes.headers
        command.userMetadata = attributes.userMetadata
        if let access = request.access { command.access = access }
        command.expected = info.expected
        if let tags = request.tags { command.tags.tags = tags }
        do {
            _ = try await commit(.replaceHead(command), bucket: bucket.id)
        } catch .preconditionFailed, .noSuchKey {
            throw .versionChanged
        }
        head.modifiedMs = command.modifiedMs
        head.headers = command.headers
        head.userMetadata = command.userMetadata
        if let access = request.access { head.access = access } else { head.clearAccess() }
        if command.hasTags { head.tagCount = UInt32(command.tags.tags.count) }
        var copy = ObjectInfo(head)
        copy.tags = command.hasTags ? command.tags.tags : info.tags
        return copy
    }

    /// During a migration, imports the object that is about to be copied onto itself.
    private func importSource(
        of request: CopyRequest, in bucket: BucketInfo
    ) async throws(ObjectStoreError) {
        try await importForChange(
            request.source, in: bucket, withTags: true, request.authorizeSource
        ) { info throws(ObjectStoreError) in
            try request.sourceConditions.checkSource(info)
            try Self.checkSourceSize(info)
            try request.conditions.check(info)
        }
    }

    private func findSource(
        _ address: ObjectAddress, _ bucket: BucketInfo, withBody: Bool,
        _ authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> FoundVersion {
        do {
            return try await find(address, bucket, withBody: withBody, withTags: true, authorize)
        } catch .deleteMarker(_, _, let isNamed) {
            // The response headers of a delete marker error would seem to describe the destination.
            guard isNamed else { throw .noSuchKey }
            throw .invalidRequest(
                "The source of a copy request may not specifically refer to a delete marker by "
                    + "version id.")
        }
    }

    /// Looks up and opens the source of a copy. The body reserves the memory for both reading and
    /// writing at once, because copies that held one part and waited for the other could block each
    /// other.
    ///
    /// - Parameter range: Must lie within the source.
    func openSource(
        _ address: ObjectAddress, _ conditions: ReadConditions, range: ClosedRange<Int>?,
        keys: RequestKeys, _ authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> (ObjectInfo, ObjectBody, KnownDigests) {
        try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            let found = try await findSource(address, bucket, withBody: true, authorize)
                .unlocked(by: keys, at: address)
            let info = found.info
            try conditions.checkSource(info)
            if let range, range.lowerBound < 0 || range.upperBound >= info.size {
                throw .invalidArgument(
                    "Range specified is not valid for source object of size: \(info.size)")
            }
            let bytes = range.map { $0.lowerBound..<$0.upperBound + 1 } ?? 0..<info.size
            let body = try await open(found, bucket, bytes, isCopied: true, key: address.key)
            let isKnown = found.remote == nil && bytes.count == info.size
            return (info, body, isKnown ? KnownDigests(of: info) : KnownDigests())
        }
    }
}
