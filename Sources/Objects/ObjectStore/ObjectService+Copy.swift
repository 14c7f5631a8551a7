import Core
import Foundation
import Messages
import NIOCore
import S3

/// A stored body as the source of a new one.
struct BodySource: ByteSource {
    private var iterator: ObjectBody.AsyncIterator
    private let checkAccess: @Sendable () async throws -> Void

    init(_ body: ObjectBody, _ checkAccess: @escaping @Sendable () async throws -> Void) {
        iterator = body.makeAsyncIterator()
        self.checkAccess = checkAccess
    }

    mutating func next() async throws -> ByteBuffer? {
        try await checkAccess()
        guard let piece = try await iterator.next() else { return nil }
        try await PacedTransfer.current?.pace(piece.readableBytes)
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
    /// CopyObject: the bytes are opened, sealed under a new key and written anew; those of an
    /// object copied to itself, for the sake of its metadata, stay where they are unless the copy
    /// is a new version.
    package func copy(_ request: CopyRequest) async throws -> ObjectInfo {
        if request.tags?.isEmpty == false || request.protection.needsLock { try requireVersions() }
        guard try await isOntoItself(request) else {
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
        return try await untilUnchanged { try await rewrite(request, replacesSource: true) }
    }

    /// Not so a copy of a named version in a versioned bucket, which makes it current again.
    private func isOntoItself(_ request: CopyRequest) async throws(ObjectStoreError) -> Bool {
        guard request.source.key == request.destination.key,
            request.source.reference.matches(request.destination.reference)
        else { return false }
        guard request.source.version != nil else { return true }
        return try await settings(of: request.source.reference).versioning == .unversioned
    }

    /// - Parameter replacesSource: What is written takes the place of what was read, and of nothing
    ///   that came between.
    private func rewrite(_ request: CopyRequest, replacesSource: Bool) async throws -> ObjectInfo {
        let bucket = try await resolve(request.destination.reference)
        if replacesSource {
            try await importSource(of: request, in: bucket)
        } else {
            try await importForWrite(request.destination.key, if: request.conditions, in: bucket)
        }
        let (info, body) = try await openSource(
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
            if cluster.snapshot.hasVersions { put.conditions.expected = info.expected }
        } else if !bucket.readsThrough {
            try await checkDestination(of: request)
        }
        do {
            var copy = try await self.put(
                put, body: BodySource(body, request.checkAccess), hasMemory: true)
            copy.sourceVersion = info.version
            return copy
        } catch ObjectStoreError.preconditionFailed where replacesSource {
            throw ObjectStoreError.versionChanged
        }
    }

    /// Refuses what the commit would refuse before all bytes are copied for it: by then the answer
    /// may have begun, and can't say why it failed. The commit checks again.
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

    /// Writes the head anew. It is read and replaced only if it is still the same then, so that the
    /// conditions hold in the moment of the change.
    ///
    /// - Returns: `nil` where the bytes are needed after all: for another checksum, for a new
    ///   version, or to leave SSE-KMS.
    private func replaceAttributes(_ request: CopyRequest) async throws -> ObjectInfo? {
        try await untilUnchanged {
            try await withBucket(request.destination.reference) { bucket throws(ObjectStoreError) in
                try await replaceAttributes(request, in: bucket)
            }
        }
    }

    /// Again, while the object changes between being read and being replaced.
    private func untilUnchanged<Value>(_ body: () async throws -> Value) async throws -> Value {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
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
        if cluster.snapshot.hasVersions {
            command.expected = info.expected
            if let tags = request.tags { command.tags.tags = tags }
        }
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

    /// For a copy onto itself during a migration.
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
            // The headers of that error would seem to describe the destination.
            guard isNamed else { throw .noSuchKey }
            throw .invalidRequest(
                "The source of a copy request may not specifically refer to a delete marker by "
                    + "version id.")
        }
    }

    /// What is to be copied. The body holds the memory for reading and for writing it: who had the
    /// one and waited for the other would keep out those who wait for the one.
    ///
    /// - Parameter range: must lie within the source.
    func openSource(
        _ address: ObjectAddress, _ conditions: ReadConditions, range: ClosedRange<Int>?,
        keys: RequestKeys, _ authorize: ObjectAuthorizer?
    ) async throws(ObjectStoreError) -> (ObjectInfo, ObjectBody) {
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
            return (info, try await open(found, bucket, bytes, isCopied: true, key: address.key))
        }
    }
}
