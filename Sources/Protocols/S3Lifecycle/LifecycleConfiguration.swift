import Core
import S3Base

/// A bucket's lifecycle rules.
package struct LifecycleConfiguration: Equatable, Sendable {
    package static let rulesMax = 1_000
    /// Of the document as it is sent, and as it is stored.
    package static let bytesMax = 768 << 10
    static let idCharactersMax = 255
    package static let newerVersionsMax = 100

    package let rules: [LifecycleRule]

    package init(rules: [LifecycleRule]) { self.rules = rules }
}

package struct LifecycleRule: Equatable, Sendable {
    package enum Expiration: Equatable, Sendable {
        case days(Int)
        /// A midnight in UTC.
        case date(WallTime)
        /// `ExpiredObjectDeleteMarker`.
        case deleteMarker(Bool)
    }

    package struct NoncurrentExpiration: Equatable, Sendable {
        package var days: Int?
        /// So many of the newest noncurrent versions are kept at any age.
        package var newerVersions: Int?
    }

    package var id: String
    package var isEnabled: Bool
    package var filter: LifecycleFilter
    package var expiration: Expiration?
    /// `ExpiredObjectDeleteMarker` was written as `false` beside days or a date.
    var namesDeleteMarker = false
    package var noncurrent: NoncurrentExpiration?
    /// `AbortIncompleteMultipartUpload`.
    package var abortDays: Int?
}

/// Selects the versions that meet all of its conditions.
package struct LifecycleFilter: Equatable, Sendable {
    /// How it was written. Tools compare what they get with what they put.
    enum Form: Equatable, Sendable {
        /// Neither `Filter` nor `Prefix`: the rule applies to all objects.
        case absent
        /// `Prefix` directly in the rule.
        case legacy
        case single
        case and
    }

    var form = Form.single
    /// An empty `Prefix` was written beside `And`.
    var hasOuterPrefix = false
    var writtenPrefix: [UInt8]?
    package var tags: [TagSet.Tag] = []
    /// Both exclusive.
    var sizeAbove: Int64?
    var sizeBelow: Int64?

    package var prefix: [UInt8] { writtenPrefix ?? [] }

    var hasSize: Bool { sizeAbove != nil || sizeBelow != nil }

    func matches(key: [UInt8], size: Int64, tags present: [TagSet.Tag]) -> Bool {
        if let sizeAbove, size <= sizeAbove { return false }
        if let sizeBelow, size >= sizeBelow { return false }
        return key.starts(with: prefix) && tags.allSatisfy(present.contains)
    }
}
