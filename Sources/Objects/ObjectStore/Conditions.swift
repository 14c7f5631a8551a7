import Core
import Messages
import S3

/// The preconditions of a read, or of the source of a copy (RFC 9110 section 13).
package struct ReadConditions: Hashable, Sendable {
    /// ETags without quotes; `*` for any. Empty: no condition.
    package var ifMatch: [String] = []
    package var ifNoneMatch: [String] = []
    package var ifModifiedSince: WallTime?
    package var ifUnmodifiedSince: WallTime?
    /// If it does not hold, the whole object is read instead of the requested range.
    package var ifRange: IfRange?
    package init() {}
}

/// The preconditions of a write or delete. They hold atomically with its commit.
package struct WriteConditions: Hashable, Sendable {
    /// ETag without quotes, or `*`; `nil`: no condition.
    package var ifMatch: String?
    /// `If-None-Match: *`: the key must not exist.
    package var ifNoneMatchAny = false
    /// ETags, without quotes, that the object must not have.
    package var ifNoneMatch: [String] = []
    /// The size that the object must have, if it exists.
    package var size: Int?
    /// The Last-Modified that the object must have, in whole seconds, if it exists. Since feature
    /// version 3.
    package var modified: WallTime?
    /// Requires the exact version that an operation has read; a mismatch throws
    /// ``ObjectStoreError/versionChanged``.
    var expected: ProtoExpectedVersion?
    package init(ifMatch: String? = nil, ifNoneMatchAny: Bool = false) {
        self.ifMatch = ifMatch
        self.ifNoneMatchAny = ifNoneMatchAny
    }
}

/// `Range: bytes=…`, as the client gave it (one range; the gateway ignores malformed and multiple
/// ranges, as S3 does).
package enum ByteRange: Hashable, Sendable {
    /// `first-last`, both inclusive. `last` is clamped to the end of the object.
    case closed(Int, Int)
    /// `first-`.
    case from(Int)
    /// `-count`: the last bytes.
    case suffix(Int)
}
