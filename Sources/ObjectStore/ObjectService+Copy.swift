import Core
import Foundation
import Messages
import NIOCore

/// A stored body as the source of a new one.
struct BodySource: ByteSource {
    private var iterator: ObjectBody.AsyncIterator
    private let checkAccess: @Sendable () throws -> Void

    init(_ body: ObjectBody, _ checkAccess: @escaping @Sendable () throws -> Void) {
        iterator = body.makeAsyncIterator()
        self.checkAccess = checkAccess
    }

    mutating func next() async throws -> ByteBuffer? {
        try checkAccess()
        return try await iterator.next()
    }
}

extension ObjectService {
    /// CopyObject: the bytes are opened, sealed under a new key and written anew; those of an
    /// object copied to itself, for the sake of its metadata, stay where they are.
    package func copy(_ request: CopyRequest) async throws -> ObjectInfo {
        if request.source == request.destination {
            guard request.replacement != nil || request.setsStorage || request.checksum != nil
            else {
                throw ObjectStoreError.invalidRequest(
                    "This copy request is illegal because it is trying to copy an object to itself "
                        + "without changing the object's metadata, storage class, website redirect "
                        + "location or encryption attributes.")
            }
            if let info = try await replaceAttributes(request) { return info }
            return try await untilUnchanged { try await rewrite(request, replacesSource: true) }
        }
        return try await rewrite(request, replacesSource: false)
    }

    /// - Parameter replacesSource: What is written takes the place of what was read, and of nothing
    ///   that came between.
    private func rewrite(_ request: CopyRequest, replacesSource: Bool) async throws -> ObjectInfo {
        let (info, body) = try await openSource(
            request.source, request.sourceConditions, range: nil)
        defer { withExtendedLifetime(body) {} }
        try Self.checkSourceSize(info)
        var put = PutRequest(request.destination, length: info.size)
        put.attributes =
            request.replacement
            ?? ObjectAttributes(headers: info.headers, userMetadata: info.userMetadata)
        if !Mutation.isOn(.copyCommitsAnyway) { put.conditions = request.conditions }
        put.checksum =
            request.checksum ?? ObjectChecksum.Algorithm(info.head.checksum.algorithm) ?? .crc64nvme
        let source = BodySource(body, request.checkAccess)
        guard replacesSource, !Mutation.isOn(.selfCopyRewrites) else {
            try await checkDestination(of: request)
            return try await self.put(put, body: source, hasMemory: true)
        }
        try request.conditions.check(info)
        put.conditions.ifMatch = info.etag
        do {
            return try await self.put(put, body: source, hasMemory: true)
        } catch ObjectStoreError.preconditionFailed {
            throw ObjectStoreError.preconditionFailed(condition: Self.headChanged)
        }
    }

    /// Refuses what the commit would refuse before all bytes are copied for it: by then the answer
    /// may have begun, and can't say why it failed. The commit checks again.
    private func checkDestination(of request: CopyRequest) async throws(ObjectStoreError) {
        guard request.conditions != WriteConditions() else { return }
        try await withBucket(request.destination.bucket) { bucket throws(ObjectStoreError) in
            do throws(ObjectStoreError) {
                let found = try await find(request.destination.key, bucket, withBody: false)
                try request.conditions.check(ObjectInfo(found.head))
            } catch .noSuchKey where request.conditions.ifMatch == nil {
                // As If-None-Match wants it.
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
    /// - Returns: `nil` where the bytes are needed after all, for another checksum.
    private func replaceAttributes(_ request: CopyRequest) async throws -> ObjectInfo? {
        try await untilUnchanged {
            try await withBucket(request.source.bucket) { bucket throws(ObjectStoreError) in
                try await replaceAttributes(request, in: bucket)
            }
        }
    }

    /// Again, while the object changes between being read and being replaced.
    private func untilUnchanged<Value>(_ body: () async throws -> Value) async throws -> Value {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
            do { return try await body() } catch ObjectStoreError.preconditionFailed(
                condition: Self.headChanged)
            {
                continue
            }
        }
        throw ObjectStoreError.slowDown(
            "the object kept being overwritten while its metadata was replaced")
    }

    /// Not a header's name: the precondition is our own.
    private static let headChanged = "the head as it was read"

    private func replaceAttributes(
        _ request: CopyRequest, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ObjectInfo? {
        let key = request.source.key
        var head = try await find(key, bucket, withBody: false).head
        let info = ObjectInfo(head)
        try request.sourceConditions.checkSource(info)
        try Self.checkSourceSize(info)
        if !Mutation.isOn(.selfCopyUnconditional) { try request.conditions.check(info) }
        if let algorithm = request.checksum,
            algorithm != ObjectChecksum.Algorithm(head.checksum.algorithm)
        {
            return nil
        }
        var command = ProtoReplaceHead()
        command.bucket = bucket.id.rawValue
        command.key = key.data
        command.ifEtag = head.etag
        command.ifModifiedMs = head.modifiedMs
        command.modifiedMs = clocks.wall.milliseconds
        command.headers = request.replacement?.headers ?? head.headers
        command.userMetadata = request.replacement?.userMetadata ?? head.userMetadata
        do {
            _ = try await commit(.replaceHead(command), bucket: bucket.id)
        } catch .preconditionFailed {
            throw .preconditionFailed(condition: Self.headChanged)
        }
        head.modifiedMs = command.modifiedMs
        head.headers = command.headers
        head.userMetadata = command.userMetadata
        return ObjectInfo(head)
    }

    /// What is to be copied. The body holds the memory for reading and for writing it: who had the
    /// one and waited for the other would keep out those who wait for the one.
    ///
    /// - Parameter range: must lie within the source.
    func openSource(
        _ address: ObjectAddress, _ conditions: ReadConditions, range: ClosedRange<Int>?
    ) async throws(ObjectStoreError) -> (ObjectInfo, ObjectBody) {
        try await withBucket(address.bucket) { bucket throws(ObjectStoreError) in
            let found = try await find(address.key, bucket, withBody: true)
            let info = ObjectInfo(found.head)
            try conditions.checkSource(info)
            if let range, range.lowerBound < 0 || range.upperBound >= info.size {
                throw .invalidArgument(
                    "Range specified is not valid for source object of size: \(info.size)")
            }
            let bytes = range.map { $0.lowerBound..<$0.upperBound + 1 } ?? 0..<info.size
            return (info, try await open(found, bucket, bytes, isCopied: true))
        }
    }
}
