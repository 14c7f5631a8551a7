/// | request | body | answer |
/// |---|---|---|
/// | `GET /-/admin/v1/erasure` | – | ``ErasurePolicyReport`` |
/// | `POST /-/admin/v1/erasure` | ``ErasurePolicyChange`` | the same |
/// | `POST /-/admin/v1/erasure/pause`, `…/resume` | – | the same |
/// | `POST /-/admin/v1/erasure/rate` | ``ConversionRate`` | the same |
extension AdminPaths {
    package static let erasure = root + "/erasure"
    package static let pauseConversion = erasure + "/pause"
    package static let resumeConversion = erasure + "/resume"
    package static let conversionRate = erasure + "/rate"
}

/// How large chunks should be stored, and how far stored data has been converted.
package struct ErasurePolicyReport: Codable, Hashable, Sendable {
    package struct Bucket: Codable, Hashable, Sendable {
        package let name: String
        package let profile: String

        package init(name: String, profile: String) {
            self.name = name
            self.profile = profile
        }
    }

    /// `K+M` or `off`.
    package let profile: String
    /// Those that override it, by name.
    package let buckets: [Bucket]
    package let conversion: ConversionStatus
    /// For people: what each profile costs and survives.
    package var notes: [String] = []

    package init(profile: String, buckets: [Bucket], conversion: ConversionStatus) {
        self.profile = profile
        self.buckets = buckets
        self.conversion = conversion
    }
}

package struct ErasurePolicyChange: Codable, Hashable, Sendable {
    /// `off`, `auto` or `K+M`; for a bucket also `inherit`.
    package let profile: String
    /// Absent: the cluster.
    package let bucket: String?

    package init(profile: String, bucket: String?) {
        self.profile = profile
        self.bucket = bucket
    }
}

package struct ConversionRate: Codable, Hashable, Sendable {
    /// A size per second, such as `64MiB`, or `unlimited`.
    package let rate: String

    package init(rate: String) { self.rate = rate }
}

/// The same on every gateway. Bytes are those of objects, without redundancy.
package struct ConversionStatus: Codable, Hashable, Sendable {
    package enum State: String, Codable, Sendable {
        case idle, running, waiting, paused
    }

    package struct Skipped: Codable, Hashable, Sendable {
        package let bucket: String
        /// Empty if too many objects of the bucket were skipped to record each.
        package let key: String
        package let reason: String

        package init(bucket: String, key: String, reason: String) {
            self.bucket = bucket
            self.key = key
            self.reason = reason
        }
    }

    package var state = State.idle
    /// Why it is waiting.
    package var reason: String?
    /// The name of the gateway that holds the lease.
    package var gateway: String?
    /// Every object has the layout that its bucket asks for.
    package var isComplete = true
    package var isPaused = false
    /// Absent: unlimited.
    package var bytesPerSecond: Int?
    /// Still to be examined: an estimate.
    package var remainingBytes: UInt64 = 0
    /// Since the cluster formed, like the next two.
    package var examinedBytes: UInt64 = 0
    package var convertedChunks: UInt64 = 0
    package var convertedBytes: UInt64 = 0
    package var skippedObjects: UInt64 = 0
    /// The first few.
    package var skipped: [Skipped] = []
    /// One line for people.
    package var summary = ""

    package init() {}
}
