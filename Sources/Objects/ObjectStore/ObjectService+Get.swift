import Core
import Foundation
import Messages
import NIOCore
import S3

// The read path: GetObject, HeadObject and GetObjectAttributes, and the lookup of a version that
// other operations share.
extension ObjectService {
    /// GetObject: one linearizable lookup, then the bytes. The first bytes are read and verified
    /// before it returns.
    package func get(_ request: GetRequest) async throws(ObjectStoreError) -> GetResult {
        try await withBucket(request.address.reference) { bucket throws(ObjectStoreError) in
            try await getWithRetry(request, bucket)
        }
    }

    /// Retries once if the data seems damaged. The read may have been delayed for so long that the
    /// object was overwritten and its old chunks deleted; a second lookup finds the new ones.
    private func getWithRetry(
        _ request: GetRequest, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> GetResult {
        do {
            return try await get(request, bucket)
        } catch .damaged {
            return try await get(request, bucket)
        }
    }

    private func get(
        _ request: GetRequest, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> GetResult {
        var found = try await find(
            request.address, bucket, withBody: true, withParts: request.partNumber != nil,
            withTags: request.withTags, request.authorize)
        if found.needsKeys || request.customerKey != nil {
            let keys = RequestKeys(customer: request.customerKey, kms: request.kmsKeys)
            found = try await found.unlocked(by: keys, at: request.address)
        }
        let info = found.info
        try request.conditions.check(info)
        var range = try request.conditions.applyIfRange(request.range, to: info)?.resolve(
            size: info.size)
        var partChecksum: ObjectChecksum?
        if range == nil, let number = request.partNumber {
            (range, partChecksum) = try await part(number, of: found, bucket)
        }
        let body = try await open(found, bucket, range ?? 0..<info.size, key: request.address.key)
        return GetResult(
            info: info, range: range ?? 0..<info.size, isPartial: range != nil,
            partChecksum: partChecksum, body: body)
    }

    package func head(_ request: HeadRequest) async throws(ObjectStoreError) -> HeadResult {
        try await withBucket(request.address.reference) { bucket throws(ObjectStoreError) in
            var found = try await find(
                request.address, bucket, withBody: request.partNumber != nil,
                withParts: request.partNumber != nil, withTags: request.withTags, request.authorize)
            if found.needsKeys || request.customerKey != nil {
                let keys = RequestKeys(customer: request.customerKey, kms: request.kmsKeys)
                found = try await found.unlocked(by: keys, at: request.address)
            }
            var info = found.info
            if let etag = found.headETag { info.head.etag = etag }
            try request.conditions.check(info)
            var range = try request.conditions.applyIfRange(request.range, to: info)?.resolve(
                size: info.size)
            var partChecksum: ObjectChecksum?
            if range == nil, let number = request.partNumber {
                (range, partChecksum) = try await part(number, of: found, bucket)
            }
            return HeadResult(
                info: info, range: range ?? 0..<info.size, isPartial: range != nil,
                partChecksum: partChecksum)
        }
    }

    /// Looks up the version at `address` and authorizes access to it. During a migration, the
    /// version may exist only at the source store.
    ///
    /// - Parameters:
    ///   - withBody: Also returns where the bytes are.
    ///   - withParts: Also loads the part list, if the version is only at the source store.
    ///   - needsLock: Throws, after authorization, if the bucket does not have S3 Object Lock.
    func find(
        _ address: ObjectAddress, _ bucket: BucketInfo, withBody: Bool = false,
        withParts: Bool = false, withTags: Bool = false, needsLock: Bool = false,
        _ authorize: ObjectAuthorizer? = nil
    ) async throws(ObjectStoreError) -> FoundVersion {
        var request = ProtoGetObject()
        request.bucket = bucket.id.rawValue
        request.key = address.key.data
        if let version = address.version { request.version = version.data }
        request.withBody = withBody
        request.withTags = withTags
        let response: ProtoRangeResponse
        var remote: (any RemoteObject)?
        var headETag: String?
        if bucket.readsThrough {
            let visible = try await requireReadThrough().lookUp(request, in: bucket, of: self)
            response = visible.response
            remote = visible.remote
            headETag = visible.headETag
        } else {
            response = try await query(.getObject(request), bucket: bucket.id)
        }
        let lacksLock = needsLock && !response.isLockEnabled
        var found: FoundVersion
        do {
            found = try FoundVersion(response, to: request)
        } catch {
            guard error.isAbsence else { throw error }
            if authorize?(nil) == false { throw .accessDenied }
            throw lacksLock ? .objectLockNotEnabled : error
        }
        if let authorize, !authorize(found.info) { throw .accessDenied }
        if lacksLock { throw .objectLockNotEnabled }
        found.remote = remote
        found.headETag = headETag
        if withParts { try await found.loadRemoteParts() }
        return found
    }

    /// Returns the current version, against which a write's conditions are evaluated; `nil` for a
    /// missing key or a delete marker.
    func current(
        _ key: Data, in bucket: BucketID
    ) async throws(ObjectStoreError) -> ObjectInfo? {
        var query = ProtoGetObject()
        query.bucket = bucket.rawValue
        query.key = key
        do {
            return ObjectInfo(try await checkedQuery(.getObject(query), bucket: bucket).object.head)
        } catch .noSuchKey {
            return nil
        }
    }

    /// - Returns: The part's bytes within the object, and its checksum.
    private func part(
        _ partNumber: Int, of found: FoundVersion, _ bucket: BucketInfo
    ) async throws(ObjectStoreError) -> (Range<Int>?, ObjectChecksum?) {
        let info = found.info
        guard partNumber >= 1, partNumber <= Limits.partCountMax else { throw .invalidPartNumber }
        guard info.partCount > 0 else {
            guard partNumber == 1 else { throw .invalidPartNumber }
            return (0..<info.size, info.checksum)
        }
        let parts = try await parts(of: found, bucket, after: partNumber - 1, limit: 1).parts
        guard let part = parts.first, part.number == partNumber else { throw .invalidPartNumber }
        let checksum = info.checksum(of: PartInfo(part, found.encryption))
        return (Int(part.offset)..<Int(part.offset + part.size), checksum)
    }

    func parts(
        of found: FoundVersion, _ bucket: BucketInfo, after: Int, limit: Int
    ) async throws(ObjectStoreError) -> ProtoPartList {
        if found.remote != nil {
            let rest = found.remoteParts.drop { $0.number <= after }
            return .with {
                $0.parts = Array(rest.prefix(limit))
                $0.isTruncated = rest.count > limit
            }
        }
        var query = ProtoListParts()
        query.bucket = bucket.id.rawValue
        query.upload = found.body.multipart.upload
        query.afterNumber = UInt32(min(after, Limits.partCountMax))
        query.limit = UInt32(limit)
        return try await checkedQuery(.listParts(query), bucket: bucket.id).parts
    }

    /// GetObjectAttributes, with at most `partLimit` parts whose numbers are above `after`.
    package func attributes(
        of address: ObjectAddress, conditions: ReadConditions, after: Int, partLimit: Int,
        withTags: Bool = false, customerKey: CustomerKey? = nil, kmsKeys: (any KMSKeySource)? = nil,
        authorize: ObjectAuthorizer? = nil
    ) async throws(ObjectStoreError) -> AttributesResult {
        try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            let found = try await find(
                address, bucket, withBody: partLimit > 0, withParts: partLimit > 0,
                withTags: withTags, authorize
            ).unlocked(by: RequestKeys(customer: customerKey, kms: kmsKeys), at: address)
            let info = found.info
            try conditions.check(info)
            guard info.partCount > 0, partLimit > 0 else {
                return AttributesResult(info: info)
            }
            let list = try await parts(of: found, bucket, after: after, limit: partLimit)
            return AttributesResult(
                info: info, parts: list.parts.map { PartInfo($0, found.encryption) },
                isTruncated: list.isTruncated)
        }
    }

    /// Reserves memory, reads the first bytes of `range`, and returns the body to stream.
    ///
    /// - Parameters:
    ///   - isCopied: The bytes are read for CopyObject or UploadPartCopy. Memory for writing them
    ///     is then reserved too, and damage is not recorded.
    ///   - key: The object's key, to look it up again or to record damage if a chunk has no good
    ///     copy.
    func open(
        _ found: FoundVersion, _ bucket: BucketInfo, _ range: Range<Int>,
        isCopied: Bool = false, key: ObjectKey
    ) async throws(ObjectStoreError) -> ObjectBody {
        guard !range.isEmpty else { return ObjectBody(length: 0, first: nil, rest: nil) }
        if let remote = found.remote { return try await remote.open(range, isCopied: isCopied) }
        // A transfer with a bandwidth limit holds its memory for long, so it also gets small
        // buffers.
        let isScarce = budget.isScarce || caller.transfer != nil
        let widest = found.info.size < ErasureProfile.codedBytesMin ? nil : widestProfile
        // A step (one round of fetches) of an erasure-coded chunk costs K requests, so double its
        // length if memory allows.
        let isPlentiful = budget.isPlentiful
        let scale = widest != nil && isPlentiful ? 2 : 1
        let blocksMax =
            isScarce
            ? ObjectStoreLimits.fetchBlocksLowMemory : scale * ObjectStoreLimits.fetchBlocksMax
        let stepBytes = blocksMax * Limits.blockBytes
        let streamBytes =
            isScarce
            ? ObjectStoreLimits.getStreamBytesLowMemory : scale * ObjectStoreLimits.getStreamBytes
        let readBytes = min(
            streamBytes, max(ObjectStoreLimits.smallStreamBytesMin, 2 * range.count))
        // The last stripe of a small erasure-coded chunk is split over all data fragments, and is
        // read whole however little of it was requested.
        let fragmentBytes =
            StripeLayout.smallChunkBytes.contains(found.info.size) && widestProfile != nil
            ? found.info.size - range.count
            : FragmentReader.memory(widest, stepBytes: stepBytes, length: range.count)
        let reservation = try await budget.reserve(
            readBytes + fragmentBytes
                + (isCopied ? Self.memoryForWrite(of: range.count, widest) : 0), for: caller)
        let cursor = try ReadCursor(found.body, size: found.info.size, range: range)
        var reading = readContext(bucket.id)
        reading.encryption = found.encryption
        // The hints fill the storage nodes' page caches, so each of many downloads gets less.
        if isScarce { reading.readAheadBytes = nil }
        if !isScarce, isPlentiful { reading.readAheadBytes = ObjectStoreLimits.readAheadBytesMax }
        reading.relocate = { [self, id = bucket.id] failed, rest in
            // If the lookup fails, the reader reports why the chunk could not be read.
            try? await relocate(found, key: key, in: id, rest: rest, failed: failed)
        }
        if !isCopied {
            reading.recordDamage = { [self, id = bucket.id, version = found.info.version] in
                await record($0, of: $1, in: key, version: version ?? .null, id)
            }
        }
        let reader = BodyReader(reading, cursor, blocksMax: blocksMax)
        let first = try await reader.next()
        guard let first, first.readableBytes > 0 else {
            throw .damaged("a stored body is empty although its object is not")
        }
        Invariant.check(first.readableBytes <= stepBytes)
        guard first.readableBytes < range.count else {
            return ObjectBody(
                length: range.count, first: first, rest: nil, reservation: reservation)
        }
        return ObjectBody(
            length: range.count, first: first,
            rest: ObjectBody.Rest(reader, reading, blocksMax: blocksMax), reservation: reservation)
    }
}
