package struct ErasureRoutes: Sendable {
    package let show = AdminRoute<NoBody, ErasurePolicyReport>(
        "GET /erasure", .getStatus, "Show the erasure profiles and the conversion")
    package let set = AdminRoute<ErasurePolicyChange, ErasurePolicyReport>(
        "POST /erasure", .setRedundancy, "Set the profile of the cluster or a bucket",
        query: [.flag("force")])
    package let pause = AdminRoute<NoBody, ErasurePolicyReport>(
        "POST /erasure/pause", .controlConversion, "Pause the conversion")
    package let resume = AdminRoute<NoBody, ErasurePolicyReport>(
        "POST /erasure/resume", .controlConversion, "Resume the conversion")
    package let setRate = AdminRoute<ConversionRate, ErasurePolicyReport>(
        "POST /erasure/rate", .controlConversion, "Limit the rate of the conversion")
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
    package enum State: String, Codable, CaseIterable, Sendable {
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
