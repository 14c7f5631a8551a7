import Core
import Messages
import NIOCore

/// Serves the operations that depend on a migration's source. The module `Migration` implements it.
package protocol ReadThrough: AnyObject, Sendable {
    /// GetObject. An imported version counts while the source is down.
    func lookUp(
        _ query: ProtoGetObject, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> (
        answer: ProtoRangeAnswer, remote: (any RemoteObject)?, headETag: String?
    )

    /// - Returns: `nil` if the migration has ended.
    func listObjects(
        _ query: ProtoListObjects, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoObjectList?

    /// Also after a migration, to translate its markers. `nil` before feature version 3.
    func listVersions(
        _ query: ProtoListVersions, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoVersionList?

    /// - Returns: In the order of `entries`; `nil` if the range alone decides.
    func delete(
        _ entries: [DeleteEntry], owner: String?, in bucket: BucketInfo, of service: ObjectService
    ) async throws(ObjectStoreError) -> [DeleteOutcome]?

    /// Imports a version and its metadata, unless `check` throws.
    func importForChange(
        _ address: ObjectAddress, withTags: Bool, needsLock: Bool, in bucket: BucketInfo,
        of service: ObjectService,
        check: (ProtoRangeAnswer, ProtoGetObject) throws(ObjectStoreError) -> Void
    ) async throws(ObjectStoreError)

    /// Imports a key's current version, if the conditions hold for it.
    ///
    /// - Returns: The version that the write must commit on.
    func importForWrite(
        _ key: ObjectKey, if conditions: WriteConditions, in bucket: BucketInfo,
        of service: ObjectService
    ) async throws(ObjectStoreError) -> ProtoExpectedVersion

    /// Cancels the copies that have outlived their requests, in one bucket or in all.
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
    /// As the system range has it. The bucket's range may have ended the migration since.
    package var readsThrough: Bool { migration == .active }

    /// The same bucket, for operations that see only what is stored here.
    package var local: BucketInfo {
        var bucket = self
        if readsThrough { bucket.migration = .ended }
        return bucket
    }
}

extension ObjectStoreError {
    /// The start of ``slowDown(_:)`` when a migration's source did not serve a request. Clients get
    /// this much; the details that follow are for the log.
    package static let sourceFailed =
        "This bucket is being migrated, and its source did not serve the request. Retry later, or "
        + "ask the administrator to check the migration."

    package static func source(_ detail: String) -> Self {
        .slowDown("\(sourceFailed) Cause: \(detail)")
    }

    package static let migrationNotLoaded = source("this gateway has not loaded the migration yet")
    /// The operation starts again.
    package static let changedAtSource = source("the object kept changing while it was read")

    package var isSourceFailure: Bool {
        if case .slowDown(let text) = self { text.hasPrefix(Self.sourceFailed) } else { false }
    }
}
