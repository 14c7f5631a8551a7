import Core
import Messages
import ObjectStore

/// Limits of copying from another store.
package enum ImportBounds {
    package static let versionsPerKeyMax = 100_000
    package static let overridesPerQueryMax = 500
    /// Consecutive pages of a listing that may be empty.
    static let emptyPagesMax = 10_000
    /// Plans for a key that keeps changing.
    static let plansMax = 8
    /// Of one transfer. The pause grows fourfold each time.
    static let attemptsMax = 3
    static let retryPause = Duration.milliseconds(100)
    static let backoff = Backoff(from: retryPause, to: retryPause * 4, factor: 4)
    /// Times that a broken download continues from the byte that it had reached.
    static let resumptionsMax = 8
    /// A download is charged for so much before it starts, and for the rest as it arrives. Less
    /// than a chunk's first piece, whose pace decides the length of the chunk.
    static let prepaidBytes = 128 << 10
    /// What the source's client buffers of one download.
    static let downloadBytes = 1 << 20

    /// A request waits so long for an import. From this size on, the copy continues without it.
    static let requestTimeout = Duration.seconds(20)
    static let backgroundBytesMin = 1 << 20
    static let backgroundCopiesMax = 16
    /// Transfers of one request or background copy.
    static let requestLanes = 4

    /// The catalogue's limit.
    package static let laterChangesMax: UInt32 = 1_000_000

    /// - Returns: Why this version cannot be stored, as far as a listing shows; `nil` if it can.
    package static func refusal(of listed: ProtoListedVersion) -> String? {
        if (try? ObjectKey(listed.key)) == nil {
            return "its key of \(listed.key.count) bytes is not 1 to \(Limits.objectKeyBytesMax) "
                + "bytes of UTF-8; rename it at the source"
        }
        if VersionID(bytes: listed.version) == nil {
            return
                "its version id is not 1 to \(VersionID.foreignBytesMax) visible ASCII characters"
        }
        if listed.size > Limits.objectBytesMax {
            return "it has \(listed.size) bytes, and the limit is \(Limits.objectBytesMax)"
        }
        if listed.etag.utf8.count > ObjectStoreLimits.etagBytesMax {
            return "its ETag is longer than \(ObjectStoreLimits.etagBytesMax) bytes"
        }
        return listed.modifiedMs < 0 ? "its modification time is before 1970" : nil
    }

    /// The same for its metadata and tags.
    package static func refusal(of object: SourceObject) -> String? {
        MetadataLimits.violation(of: object.head, tagCount: object.tags?.count ?? 0)
    }
}
