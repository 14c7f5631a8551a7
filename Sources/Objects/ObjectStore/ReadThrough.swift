import Core
import Messages
import NIOCore

/// Serves a bucket while it is being migrated from another S3 store, the *source*, so that clients
/// also see the objects that have not been *imported* (copied here) yet. The module `Migration`
/// implements it, and ``ObjectService`` calls it, passing itself as `service`.
///
/// The bucket's *range*, the Raft group that stores its metadata, evaluates a command only against
/// what it stores. A request that depends on an existing version therefore imports that version
/// first, by one of the two `importFor…` methods.
package protocol ReadThrough: AnyObject, Sendable {
    /// Looks up the version that clients see, whether it is stored here or only at the source.
    /// While the source is down, an imported version is served without checking it there.
    ///
    /// - Returns:
    ///   - `response`: What the range would respond if it stored that version, or its absence.
    ///   - `remote`: Reads the bytes from the source; `nil` unless they are only there.
    ///   - `headETag`: The ETag for HeadObject, if the source shows a different one for HEAD than
    ///     for GET, as MinIO does for some keys that end in `/`; otherwise `nil`.
    func lookUp(
        _ query: ProtoGetObject, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> (
        response: ProtoRangeResponse, remote: (any RemoteObject)?, headETag: String?
    )

    /// Returns one page of the source's objects merged with the local ones.
    ///
    /// - Returns: `nil` if the migration has ended. The caller then lists only the local objects.
    func listObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoObjectList?

    /// Returns one page of the source's versions merged with the local ones. Also called after a
    /// migration, to translate listing markers that clients received during it.
    func listVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoVersionList

    /// Deletes objects or versions, including those that are only at the source.
    ///
    /// - Parameter owner: The user who owns a new delete marker; `nil` for the bucket's owner.
    /// - Returns: One outcome for each entry; `nil` if the outcomes do not depend on the source.
    ///   The caller then does a normal local delete.
    func delete(
        _ entries: [DeleteEntry], owner: String?, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> [DeleteOutcome]?

    /// Imports a version, with its current metadata, before a request edits that version: its ACL,
    /// tags or object lock, or its headers by a copy onto itself. If there is no such version, it
    /// imports nothing, and the caller's own lookup reports that.
    ///
    /// - Parameters:
    ///   - withTags: Whether the version that `check` sees includes its tags.
    ///   - needsLock: The edit needs S3 Object Lock. In a bucket without it, nothing is imported,
    ///     because the caller will reject the request.
    ///   - check: Gets the response to a lookup of the version, and its query. It throws to reject
    ///     the request before anything is copied.
    func importForChange(
        _ address: ObjectAddress, withTags: Bool, needsLock: Bool, in bucket: BucketInfo,
        of service: ObjectService,
        check: (ProtoRangeResponse, ProtoGetObject) throws(ObjectStoreError) -> Void
    ) async throws(ObjectStoreError)

    /// Imports a key's current version before a conditional write (such as a PUT with `If-Match`)
    /// replaces it. If the conditions do not hold for that version, it throws instead.
    ///
    /// - Returns: The precondition for the write's commit: that the key still has this version, or
    ///   still has none.
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo,
        of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion

    /// Cancels the background imports that requests have started, in one bucket or, for `nil`, in
    /// all.
    func stopCopies(in bucket: BucketID?) async
}

/// A version whose bytes are only at the source.
package protocol RemoteObject: AnyObject, Sendable {
    /// The source's key id, if it stores the version with SSE-KMS.
    var kmsKey: String? { get }
    /// The version's parts; empty if it has none, or the source does not reveal them.
    func parts() async throws(ObjectStoreError) -> [ProtoPart]
    /// Starts downloading these bytes from the source.
    ///
    /// - Parameter isCopied: The bytes are read for CopyObject or UploadPartCopy, so the body also
    ///   reserves the memory for writing them.
    func open(_ range: Range<Int>, isCopied: Bool) async throws(ObjectStoreError) -> ObjectBody
}

/// The rest of a body that streams from the source. It has one reader.
package protocol RemoteStream: AnyObject, Sendable {
    /// - Returns: The next bytes; `nil` at the end.
    func next() async throws(ObjectStoreError) -> ByteBuffer?
}

extension BucketInfo {
    /// Whether a migration is active according to the system range, which holds the list of
    /// buckets. The range with the bucket's objects may have ended it since.
    package var readsThrough: Bool { migration == .active }

    /// The same bucket, for operations that see only what is stored here.
    package var local: BucketInfo {
        var bucket = self
        if readsThrough { bucket.migration = .ended }
        return bucket
    }
}

extension ObjectStoreError {
    /// A migration's source failed to serve a request. `detail` is for the log.
    package static func source(_ detail: String) -> Self { .slowDown(.source(.other(detail))) }

    package static let migrationNotLoaded = source("this gateway has not loaded the migration yet")
    /// The source replaced the object during a read. ``ObjectService`` restarts the operation.
    package static let changedAtSource: Self = .slowDown(.source(.objectChanged))

    package var isSourceFailure: Bool {
        if case .slowDown(.source) = self { true } else { false }
    }
}
