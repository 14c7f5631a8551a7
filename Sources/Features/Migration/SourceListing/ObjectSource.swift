import Core
import Messages
import NIOCore
import ObjectStore

/// Read access to one bucket of the store that a migration copies from. It has no way to write.
///
/// Each call has a time limit and makes few attempts. A cancelled one throws `unavailable`.
package protocol ObjectSource: Sendable {
    /// Keys in byte order, and each key's versions from the newest to the oldest. A store without
    /// versions lists each object as the null version. A page may be short or empty, and may
    /// exceed the limit to complete a key.
    func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage

    /// - Parameter version: `nil`: the current one.
    func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceObject

    func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag]

    /// - Returns: Nothing if it was not uploaded in parts, or the store does not reveal them.
    func parts(of key: ObjectKey, _ object: SourceObject) async throws(SourceError) -> [SourcePart]

    /// Starts a download of the stored bytes.
    ///
    /// - Throws: `changed` unless the version has `etag`.
    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody)

    /// Whether a key `a` hides the keys under `a/` from listings, as in MinIO. Only a prefix such
    /// as `a/b/` then lists some of them. Known after the first response.
    var hidesKeys: Bool { get }

    /// Whether the key has a version or delete marker, by a response that may be seconds old. It is
    /// asked only if ``hidesKeys``.
    func hasKey(_ key: [UInt8]) async throws(SourceError) -> Bool
}

extension ObjectSource {
    package var hidesKeys: Bool { false }
    package func hasKey(_ key: [UInt8]) async throws(SourceError) -> Bool { false }
}

/// A download with one reader. Releasing it ends the download.
package protocol SourceBody: AnyObject, Sendable {
    /// - Returns: `nil` only after all bytes.
    func next() async throws(SourceError) -> ByteBuffer?
}

package enum SourceError: Error, Equatable, Sendable {
    /// No such key or version.
    case notFound
    case deleteMarker(VersionID, modified: WallTime)
    /// The object has been replaced since it was listed.
    case changed
    /// This object cannot be read, for example because of SSE-C, damage or a denied request.
    case unreadable(String)
    /// A timeout, a broken connection, throttling or a server error. A retry may succeed.
    case unavailable(String)
    /// The credentials or the certificate are not accepted, the bucket is gone, or the source is
    /// this cluster. It says nothing about any object.
    case refused(String, isMissingBucket: Bool = false)
}

package struct SourceListRequest: Equatable, Sendable {
    package enum Start: Equatable, Sendable {
        /// After all versions of this key, or all keys of this common prefix. Empty: the beginning.
        case after([UInt8])
        /// ``SourcePage/continuation`` of the same listing.
        case continuing([UInt8])
    }

    /// `false`: only current objects, whose ids are then unknown and given as null.
    package var withVersions = true
    package var prefix: [UInt8] = []
    package var delimiter: [UInt8] = []
    package var start = Start.after([])
    package var limit = 1_000

    package init() {}
}

package struct SourcePage: Equatable, Sendable {
    /// The ETag of an entry that stands for versions whose metadata cannot be read.
    package static let unreadableETag = "unreadable"

    /// A key may be invalid as an ``ObjectKey``. Of `origin`, only the fingerprint is set.
    package var versions: [ProtoListedVersion] = []
    package var commonPrefixes: [[UInt8]] = []
    /// `nil` after the last page.
    package var continuation: [UInt8]?

    package init() {}
}

/// What the source's response headers say about a version.
package struct SourceObject: Equatable, Sendable {
    /// Id, size, ETag, time, headers, metadata, checksum, part count and lock. The time has whole
    /// seconds; a listing may be more precise. The response to a range may lack the checksum.
    package var head: ProtoObjectHead
    /// `nil`: unknown until ``ObjectSource/tags(of:version:)`` is called.
    package var tags: [ProtoTag]?
    /// `false` if encryption at the source makes the ETag unrelated to the MD5 of the bytes.
    package var isETagDigest = true
    /// The source's key id, if it stores the version with SSE-KMS.
    package var kmsKey: String?
    /// As the source names it. The head has it only if it is one of ``StorageClass``.
    package var storageClass: String?
    /// What the source's HEAD shows in place of the ETag, if that is not the one of a GET.
    package var headETag: String?
    /// The name of a header whose bytes the HTTP client has replaced, because they are not UTF-8.
    package var undecodedHeader: String?

    package init(head: ProtoObjectHead, tags: [ProtoTag]? = nil) {
        self.head = head
        self.tags = tags
    }
}
