import Core
import Messages

/// Lets a read survive a conversion (a rewrite of chunks as copies or with another erasure
/// profile). A conversion can replace the chunks of a version that is being read, and the old
/// chunks are deleted after `GARBAGE_GRACE`.
extension ObjectService {
    /// - Returns: `nil` if the version or its bucket was deleted.
    func currentBody(at address: ProtoBodyAddress) async throws(ObjectStoreError) -> ProtoBody? {
        var lookup = ProtoGetObject()
        lookup.bucket = address.bucket
        lookup.key = address.key
        lookup.version = address.version
        lookup.withBody = true
        let response = try await query(
            .getObject(lookup), bucket: BucketID(rawValue: address.bucket))
        do {
            return try FoundVersion(response, to: lookup).body
        } catch {
            guard error.isAbsence || error == .noSuchBucket else { throw error }
            return nil
        }
    }

    /// Looks the body up again after one of its chunks could not be read.
    ///
    /// - Parameter failed: The chunk that held the first byte of `rest`, the unread range.
    /// - Returns: A cursor over `rest`, if the same body has a different chunk at that position.
    func relocate(
        _ found: FoundVersion, key: ObjectKey, in bucket: BucketID, rest: Range<Int>,
        failed: ChunkID
    ) async throws(ObjectStoreError) -> ReadCursor? {
        var cursor: ReadCursor
        if let upload = UploadID(bytes: found.body.multipart.upload) {
            cursor = try ReadCursor(found.body, size: found.info.size, range: rest)
            try cursor.add(try await readContext(bucket).parts(upload, rest.lowerBound))
        } else {
            var address = ProtoBodyAddress()
            address.bucket = bucket.rawValue
            address.key = key.data
            address.version = found.info.head.version
            // Each write has its own data key, so an overwritten null version does not match.
            guard let body = try await currentBody(at: address),
                body.chunked.key == found.body.chunked.key
            else { return nil }
            cursor = try ReadCursor(body, size: found.info.size, range: rest)
        }
        var probe = cursor
        guard case .step(.blocks(let span)) = try probe.next(blocksMax: 1) else { return nil }
        return span.chunk == failed ? nil : cursor
    }
}
