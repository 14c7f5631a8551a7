import Core
import Foundation
import Messages
import NIOCore

extension ObjectService {
    /// PutObject. Stores the bytes first and commits the metadata last. When it returns, the object
    /// is durable and visible.
    ///
    /// - Throws: ``ObjectStoreError``, or the error of `body`. Nothing is committed then, except
    ///   after ``ObjectStoreError/uncertain(_:)``, where the outcome is unknown.
    package func put(
        _ request: PutRequest, body: sending some ByteSource
    ) async throws -> ObjectInfo {
        try await put(request, body: body, copying: nil)
    }

    /// - Parameter known: Set for a copy, whose source has reserved the memory for the write.
    func put(
        _ request: PutRequest, body: sending some ByteSource, copying known: KnownDigests?
    ) async throws -> ObjectInfo {
        guard request.length ?? 0 <= Limits.partBytesMax else {
            throw ObjectStoreError.entityTooLarge(bytesMax: Limits.partBytesMax)
        }
        try request.attributes.checkWebsiteRedirect()
        let encryption = try await RequestKeys(customer: request.customerKey, kms: request.kmsKeys)
            .newEncryption(request.kms, at: request.address, random: random)
        let bucket = try await resolve(request.address.reference)
        try await checkLock(forBytes: request.length, request.protection, in: bucket)
        try await checkQuota(forBytes: request.length, request.address.key, in: bucket)
        // During a migration, a conditional write first copies the object that it replaces.
        try await importForWrite(request.address.key, if: request.conditions, in: bucket)
        // A body of unknown length is buffered first, in a buffer that grows by doubling.
        let buffered = request.lengthMax.flatMap {
            $0 <= ObjectStoreLimits.chunkBytesMin / 2 ? 2 * $0 : nil
        }
        let reservation =
            try await known != nil
            ? nil : reserveForWrite(of: request.length ?? buffered, in: bucket.id)
        defer { withExtendedLifetime(reservation) {} }
        let stored = try await writer.store(
            body, length: request.length,
            owner: BodyOwner(
                bucket: bucket, key: request.address.key, headers: request.attributes.headers,
                encryption: encryption),
            claims: BodyClaims(
                contentMD5: request.contentMD5, checksum: request.checksum,
                declared: request.declaredChecksum
            ).knowing(known ?? KnownDigests()))
        var command = ProtoPutObject()
        command.bucket = bucket.id.rawValue
        command.key = request.address.key.data
        command.head = encryption.encrypt(head(stored, request.attributes))
        command.head.isHashed = true
        if let access = request.access { command.head.access = access }
        protect(&command.head, by: request.protection)
        if !request.tags.isEmpty { command.tags.tags = request.tags }
        command.body = stored.body
        command.precondition = request.conditions.proto
        command.missing = stored.missing
        let head = command.head
        let result = try await commitBody(
            stored, in: bucket, by: .putObject(command), conditions: request.conditions)
        return encryption.decrypt(try ObjectInfo(written: head, tags: request.tags, result))
    }

    func reserveForWrite(
        of length: Int?, in bucket: BucketID
    ) async throws(ObjectStoreError) -> MemoryBudget.Reservation {
        let profile = cluster.snapshot.erasureProfile(of: bucket)
        return try await budget.reserve(
            length.map { Self.memoryForWrite(of: $0, profile) }
                ?? ObjectStoreLimits.putStreamBytesUnknownLength
                + ObjectStoreLimits.putStreamExtraBytes(for: profile), for: caller)
    }

    /// The bytes to reserve from the memory budget for writing a body of this length.
    package static func memoryForWrite(of length: Int, _ profile: ErasureProfile?) -> Int {
        let streamBytes =
            ObjectStoreLimits.putStreamBytes + ObjectStoreLimits.putStreamExtraBytes(for: profile)
        return min(streamBytes, max(ObjectStoreLimits.smallStreamBytesMin, 2 * length))
    }

    /// Builds the object's head: the metadata that the catalogue stores beside the body.
    func head(_ stored: StoredBody, _ attributes: ObjectAttributes) -> ProtoObjectHead {
        var head = ProtoObjectHead()
        head.size = UInt64(stored.size)
        head.etag = stored.etag
        head.modifiedMs = clocks.wall.milliseconds
        head.headers = attributes.headers
        head.userMetadata = attributes.userMetadata
        if let checksum = stored.checksum { head.checksum = checksum.proto }
        return head
    }

    /// Commits the command that references a stored body. Deletes the body's chunks if the command
    /// is rejected.
    package func commitBody(
        _ stored: StoredBody, in bucket: BucketInfo, by kind: ProtoRangeCommand.OneOf_Kind,
        conditions: WriteConditions = WriteConditions()
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        do {
            return try await commitWithinQuota(kind, in: bucket, conditions: conditions)
        } catch .uncertain(let why) {
            // The command may have been applied or may still be, so the chunks must stay. If it
            // never is, the sweep (a background job) deletes them as unreferenced.
            if Mutation.isOnForTest(.unknownIsDiscarded) { writer.discard(stored) }
            throw .uncertain(why)
        } catch .noSuchBucket {
            writer.discard(stored)
            guard try await lookUp(.named(bucket.name)).id != bucket.id else { throw .noSuchBucket }
            // The name belongs to a new bucket, but the owner records stored with the chunks
            // identify the deleted one. The client must send the bytes again.
            throw .slowDown(.bucketRecreated(name: bucket.name))
        } catch {
            writer.discard(stored)
            throw error
        }
    }
}
