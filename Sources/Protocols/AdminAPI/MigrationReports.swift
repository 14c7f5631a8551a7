package struct MigrationCheckRoutes: Sendable {
    package let survey = AdminRoute<MigrationStart, MigrationScope>(
        "POST /migration/survey", .administer, "Dry run: list the buckets")
    package let surveyBucket = AdminRoute<MigrationSliceRequest, MigrationSurveyPage>(
        "POST /migration/survey-bucket", .administer, "Dry run: read one page of a bucket")
    package let surveySpace = AdminRoute<MigrationSpaceRequest, MigrationSpace>(
        "POST /migration/survey-space", .administer, "Dry run: check the free space")
    package let verify = AdminRoute<MigrationVerifyRequest, MigrationScope>(
        "POST /migration/verify", .administer, "List the buckets to compare with the source")
    package let verifyBucket = AdminRoute<MigrationSliceRequest, MigrationVerifyPage>(
        "POST /migration/verify-bucket", .administer, "Compare one page with the source")
}

/// A setting of the source that a migration does not carry over.
package struct MigrationOmission: Codable, Sendable, Hashable {
    /// Empty if it concerns the whole source.
    package var bucket: String
    /// Such as `lifecycle`.
    package var subject: String
    /// With the remedy. It may quote the source.
    package var reason: String

    package init(bucket: String, subject: String, reason: String) {
        self.bucket = bucket
        self.subject = subject
        self.reason = reason
    }
}

/// A difference, or a reason why a version is not copied as it is.
package struct MigrationFinding: Codable, Sendable, Equatable {
    package enum Kind: String, Codable, CaseIterable, Sendable {
        case missing, extra, order, type, modified, size, etag, parts, checksum, metadata, tags
        case retention, legalHold, content, setting, notCompared
        /// Only in a dry run.
        case notCopyable, acl
    }

    package var bucket: String
    package var key: String?
    /// `nil` also for the null version.
    package var versionId: String?
    package var kind: Kind
    package var detail: String

    package init(bucket: String, kind: Kind, detail: String) {
        self.bucket = bucket
        self.kind = kind
        self.detail = detail
    }
}

/// The buckets to go through.
package struct MigrationScope: Codable, Sendable, Equatable {
    package var buckets: [String] = []
    /// Why `start` would fail.
    package var refusals: [String] = []

    package init() {}
}

package struct MigrationSliceRequest: Codable, Sendable, Equatable {
    /// `nil`: that of the running migration.
    package var source: MigrationStart?
    package var bucket: String
    /// `next` of the previous page.
    package var cursor: String?
    /// Whether `verify` compares bytes.
    package var deep: Bool?

    package init(source: MigrationStart?, bucket: String, deep: Bool? = nil) {
        self.source = source
        self.bucket = bucket
        self.deep = deep
    }
}

// MARK: The dry run

package struct MigrationInventory: Codable, Sendable, Equatable {
    /// Keys whose current version is not a delete marker.
    package var objects: UInt64 = 0
    /// Current and noncurrent, without delete markers.
    package var versions: UInt64 = 0
    package var deleteMarkers: UInt64 = 0
    package var bytes: UInt64 = 0

    package init() {}

    package mutating func add(_ other: Self) {
        objects += other.objects
        versions += other.versions
        deleteMarkers += other.deleteMarkers
        bytes += other.bytes
    }
}

/// What remains to be stored, before copies and parity.
package struct MigrationDemand: Codable, Sendable, Equatable {
    /// As quotas count them.
    package var objects: UInt64 = 0
    package var bytes: UInt64 = 0
    package var metadataBytes: UInt64 = 0
    package var inlineBytes: UInt64 = 0
    package var replicatedBytes: UInt64 = 0
    /// By erasure profile, such as `4+2`.
    package var codedBytes: [String: UInt64] = [:]

    package init() {}

    package mutating func add(_ other: Self) {
        objects += other.objects
        bytes += other.bytes
        metadataBytes += other.metadataBytes
        inlineBytes += other.inlineBytes
        replicatedBytes += other.replicatedBytes
        codedBytes.merge(other.codedBytes, uniquingKeysWith: +)
    }
}

package struct MigrationSurveyPage: Codable, Sendable, Equatable {
    package var inventory = MigrationInventory()
    package var demand = MigrationDemand()
    /// What the quota of an existing bucket still allows. On the last page.
    package var quotaLeft: BucketQuota?
    /// Pages may repeat one.
    package var omissions: [MigrationOmission] = []
    package var findings: [MigrationFinding] = []
    /// Why the bucket cannot be read.
    package var refusal: String?
    package var next: String?

    package init() {}
}

package struct MigrationSpaceRequest: Codable, Sendable, Equatable {
    package var account: String?
    package var demand: MigrationDemand
    /// The source's bucket with the most versions.
    package var largestBucket: Bucket?

    package struct Bucket: Codable, Sendable, Equatable {
        package var name: String
        /// With delete markers, and with those that are copied already.
        package var versions: UInt64

        package init(name: String, versions: UInt64) {
            (self.name, self.versions) = (name, versions)
        }
    }

    package init(account: String?, demand: MigrationDemand, largestBucket: Bucket? = nil) {
        self.largestBucket = largestBucket
        self.account = account
        self.demand = demand
    }
}

package struct MigrationSpace: Codable, Sendable, Equatable {
    package struct Budget: Codable, Sendable, Equatable {
        package var neededBytes: UInt64
        package var freeBytes: UInt64

        package init(neededBytes: UInt64, freeBytes: UInt64) {
            self.neededBytes = neededBytes
            self.freeBytes = freeBytes
        }
    }

    package var replicationFactor = 0
    package var erasureProfiles: [String] = []
    /// Raw bytes of all storage nodes together.
    package var storage = Budget(neededBytes: 0, freeBytes: 0)
    /// Of the coordinator with the least free space; `nil` if none reports it.
    package var coordinator: Budget?
    package var accountQuota: Budget?
    /// Why it does not fit; empty if it does.
    package var shortages: [String] = []
    /// Where it fits only just; `nil` if there is nothing to say.
    package var warnings: [String]?

    package init() {}
}

// MARK: Verification

package struct MigrationVerifyRequest: Codable, Sendable, Equatable {
    /// `nil`: that of the running migration.
    package var source: MigrationStart?
    /// `nil` or empty: all that the migration takes.
    package var buckets: [String]?

    package init(source: MigrationStart?, buckets: [String]?) {
        self.source = source
        self.buckets = buckets
    }
}

package struct MigrationVerifyPage: Codable, Sendable, Equatable {
    /// With delete markers, and without local changes.
    package var versions: UInt64 = 0
    /// Read from both sides, and equal.
    package var comparedBytes: UInt64 = 0
    /// Versions and settings that clients have written, edited or deleted here.
    package var localChanges: UInt64 = 0
    /// The bucket's migration has ended, so local deletions and later edits are differences.
    package var hasEnded = false
    /// Its differences come from a second listing, so earlier pages may have named their keys.
    package var isSecondListing: Bool?
    package var differences: [MigrationFinding] = []
    package var omissions: [MigrationOmission] = []
    package var next: String?

    package init() {}
}
