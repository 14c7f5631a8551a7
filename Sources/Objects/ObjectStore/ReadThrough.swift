import Core
import Messages
import NIOCore

/// Serves a bucket while it is being migrated from another S3 store, the *source*, so that clients
/// also see the objects that have not been imported yet. The module `Migration` implements it, and
/// ``ObjectService`` calls it.
package protocol ReadThrough: AnyObject, Sendable {
    /// Looks up a version. While the source is down, an imported version is served.
    func lookUp(
        _ query: ProtoGetObject, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> (
        answer: ProtoRangeResponse, remote: (any RemoteObject)?, headETag: String?
    )

    /// - Returns: `nil` if the migration has ended.
    func listObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoObjectList?

    /// Also called after a migration, to translate listing markers from that time.
    ///
    /// - Returns: `nil` before feature version 3.
    func listVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoVersionList?

    /// - Returns: One outcome for each entry; `nil` if the caller should do a normal local delete.
    func delete(
        _ entries: [DeleteEntry], owner: String?, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> [DeleteOutcome]?

    /// Imports a version and its metadata, unless `check` throws.
    func importForChange(
        _ address: ObjectAddress, withTags: Bool, needsLock: Bool, in bucket: BucketInfo,
        of service: ObjectService,
        check: (ProtoRangeResponse, ProtoGetObject) throws(ObjectStoreError) -> Void
    ) async throws(ObjectStoreError)

    /// Imports a key's current version, if the conditions hold for it.
    ///
    /// - Returns: The version that the write must commit on.
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo,
        of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion

    /// Cancels the background copies that requests have started, in one bucket or, for `nil`, in
    /// all.
    func stopCopies(in bucket: BucketID?) async
}

/// A version whose bytes are only at the source.
package protocol RemoteObject: AnyObject, Sendable {
    /// The source's key id, if it stores the version with SSE-KMS.
    var kmsKey: String? { get }
    func parts() async throws(ObjectStoreError) -> [ProtoPart]
    func open(_ range: Range<Int>, isCopied: Bool) async throws(ObjectStoreError) -> ObjectBody
}

/// The rest of a body that streams from the source. It has one reader.
package protocol RemoteStream: AnyObject, Sendable {
    func next() async throws(ObjectStoreError) -> ByteBuffer?
}

extension BucketInfo {
    /// Whether a migration is active according to the system range. The bucket's own range may have
    /// ended it since.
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
    package static let changedAtSource: Self = .slowDown(.source(.objectChanged))

    package var isSourceFailure: Bool {
        if case .slowDown(.source) = self { true } else { false }
    }
}
