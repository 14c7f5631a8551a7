package struct MigrationRoutes: Sendable {
    package let show = AdminRoute<NoBody, MigrationStatus>(
        "GET /migration", .getStatus, "Show the running or last migration")
    package let failures = AdminRoute<NoBody, MigrationFailureList>(
        "GET /migration/failures", .administer, "List what could not be copied")
    package let start = AdminRoute<MigrationStart, MigrationStatus>(
        "POST /migration/start", .administer, "Start a migration, or change the running one")
    package let pause = AdminRoute<NoBody, MigrationStatus>(
        "POST /migration/pause", .administer, "Pause the migration")
    package let resume = AdminRoute<MigrationResume, MigrationStatus>(
        "POST /migration/resume", .administer, "Resume the migration", .optionalBody)
    package let finish = AdminRoute<MigrationFinish, MigrationStatus>(
        "POST /migration/finish", .administer, "End the migration after a last pass", .optionalBody)
    package let cancel = AdminRoute<NoBody, MigrationStatus>(
        "POST /migration/cancel", .administer, "Cancel the migration")
    package let reclaim = AdminRoute<ReclaimRequest, ReclaimStatus>(
        "POST /migration/reclaim", .administer, "Start to delete MinIO's verified files")
    package let showReclaim = AdminRoute<NoBody, ReclaimStatus>(
        "GET /migration/reclaim", .administer, "Show the running or last reclaim")
}

/// Starts a migration. With the URL of the running one, it replaces the credentials and the options
/// that it names, and adds buckets.
package struct MigrationStart: Codable, Sendable, Equatable {
    package static let concurrencyRange = 1...256
    package static let defaultConcurrency = 32
    package static let intervalSecondsRange = 1...7 * 86_400
    package static let defaultIntervalSeconds = 60
    package static let bytesPerSecondRange: ClosedRange<UInt64> = 1 << 10...1 << 40

    package var url: String
    package var accessKey: String
    package var secretKey: String
    package var sessionToken: String?
    package var region: String?
    /// PEM.
    package var caCertificates: String?
    /// `nil` or empty: all, including those that appear later; or those of the running migration.
    package var buckets: [String]?
    /// `nil`: the built-in account.
    package var account: String?
    /// 0: no limit, which is the default.
    package var bytesPerSecond: UInt64?
    package var concurrency: Int?
    /// Between the end of a pass and the start of the next.
    package var intervalSeconds: Int?
    /// Whether copied bytes must match their ETags. By default they must.
    package var checksETags: Bool?

    package init(url: String, accessKey: String, secretKey: String) {
        self.url = url
        self.accessKey = accessKey
        self.secretKey = secretKey
    }
}

/// Ends a pause, and changes the limits that it names.
package struct MigrationResume: Codable, Sendable, Equatable {
    /// 0: no limit.
    package var bytesPerSecond: UInt64?
    package var concurrency: Int?

    package init(bytesPerSecond: UInt64? = nil, concurrency: Int? = nil) {
        self.bytesPerSecond = bytesPerSecond
        self.concurrency = concurrency
    }
}

package struct MigrationFinish: Codable, Sendable, Equatable {
    package var acceptFailures: Bool?
    /// Folders whose keys the source may hide are then no failures.
    package var acceptHiddenKeys: Bool?

    package init(acceptFailures: Bool? = nil, acceptHiddenKeys: Bool? = nil) {
        self.acceptFailures = acceptFailures
        self.acceptHiddenKeys = acceptHiddenKeys
    }
}

/// The running or last migration. Delete markers count as versions.
package struct MigrationStatus: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable, CaseIterable {
        /// The cluster has never had a migration.
        case none
        /// The buckets are being created. Clients must not switch yet.
        case starting
        case running
        /// Back to `running` if the last pass has failures that are not accepted.
        case finishing
        case cancelling
        case finished
        case cancelled

        package var isActive: Bool { ![.none, .finished, .cancelled].contains(self) }
    }

    package struct Size: Codable, Sendable, Equatable {
        package var versions: UInt64
        package var bytes: UInt64

        package init(versions: UInt64 = 0, bytes: UInt64 = 0) {
            self.versions = versions
            self.bytes = bytes
        }
    }

    package struct Pass: Codable, Sendable, Equatable {
        package var number: UInt64
        package var startedMilliseconds: Int64
        package var finishedMilliseconds: Int64?
        /// It began after the last `start` or `finish`.
        package var isAfterRequest = false
        /// The part of the source that it has been through, copied or not.
        package var compared = Size()
        package var copied = Size()
        /// Versions that it copied, updated or removed.
        package var changes: UInt64 = 0
        /// Versions, and whole buckets.
        package var failures: UInt64 = 0

        package init(number: UInt64, startedMilliseconds: Int64) {
            self.number = number
            self.startedMilliseconds = startedMilliseconds
        }
    }

    /// A setting of the source that is not carried over.
    package struct Omission: Codable, Sendable, Equatable {
        package var subject: String
        package var reason: String

        package init(subject: String, reason: String) {
            self.subject = subject
            self.reason = reason
        }
    }

    package struct Bucket: Codable, Sendable, Equatable {
        package var name: String
        /// Whether gateways read through to the source.
        package var isOpen = false
        /// At the source; `nil` until it is counted.
        package var total: Size?
        /// By its latest pass.
        package var compared = Size()
        /// By all passes.
        package var copied = Size()
        package var failures: UInt64 = 0
        /// Why the bucket as a whole cannot be copied.
        package var problem: String?
        package var omissions: [Omission] = []

        package init(name: String) { self.name = name }
    }

    package var state: State
    /// One line for `dstnode status`.
    package var summary = ""
    /// 16 hex digits.
    package var id: String?
    /// The URL.
    package var source: String?
    package var account: String?
    package var isPaused = false
    /// Why the job waits, such as an outage of the source. It resumes by itself.
    package var waitingReason: String?
    /// With ``waitingReason``: the disk cannot hold a take-over's next copy. `nil` from
    /// release 0.5.0.
    package var isWaitingForSpace: Bool?
    /// The name of the gateway that runs the job.
    package var gateway: String?
    package var startedMilliseconds: Int64?
    package var endedMilliseconds: Int64?
    /// `nil`: no limit.
    package var bytesPerSecondLimit: UInt64?
    package var concurrency = 0
    package var intervalSeconds = 0
    /// At the source; `nil` until every bucket is counted.
    package var total: Size?
    /// By all passes.
    package var copied = Size()
    /// Copied per second, over the last few.
    package var rate = Size()
    /// `nil` between passes.
    package var pass: Pass?
    /// The last one that went through all buckets.
    package var lastPass: Pass?
    /// When the last pass without failures began: all that is older has been copied.
    package var completeAsOfMilliseconds: Int64?
    /// Versions and whole buckets that could not be copied, and have not been since.
    package var failures: UInt64 = 0
    package var bucketCount = 0
    /// `nil` in ``ClusterReport``.
    package var buckets: [Bucket]?
    /// Also in the cluster report's own problems.
    package var problems: [String] = []

    package init(state: State) { self.state = state }
}

package struct MigrationFailureList: Codable, Sendable, Equatable {
    package struct Failure: Codable, Sendable, Equatable {
        package var bucket: String
        /// `nil`: the whole bucket.
        package var key: String?
        package var version: String?
        package var reason: String

        package init(bucket: String, key: String? = nil, version: String? = nil, reason: String) {
            self.bucket = bucket
            self.key = key
            self.version = version
            self.reason = reason
        }
    }

    /// May exceed the length of the list, which holds up to 10,000 versions.
    package var count: UInt64
    package var failures: [Failure]

    package init(count: UInt64, failures: [Failure]) {
        self.count = count
        self.failures = failures
    }
}
