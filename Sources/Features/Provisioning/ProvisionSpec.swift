import AdminAPI
import Core
import S3

/// Validated buckets, identities and keys that a cluster must have. It holds secrets: never log it.
package struct ProvisionSpec: Sendable, Equatable {
    /// A setting that is `nil` stays as it is in the cluster.
    package struct Bucket: Sendable, Equatable {
        enum Versioning { case off, enabled, suspended }

        package let name: String
        /// Listed under `buckets`, and not only in a grant or in DEFAULT_BUCKETS.
        var isInFile = false
        /// From DEFAULT_BUCKETS: it applies only when the bucket is created.
        var initialAccess: AnonymousAccess?
        var owner = UserName.builtIn
        var versioning: Versioning?
        var hasLock: Bool?
        var retention: DefaultRetention?
        /// `.some(nil)` removes the limit.
        var quotaBytes: UInt64??
        var quotaObjects: UInt64??
        var access = BucketPolicySpec()
        var cors: [UInt8]?
        var lifecycle: [UInt8]?
        var encryption: BucketEncryption.Method?

        /// Whether it is created if it is missing.
        package var isDeclared: Bool { isInFile || initialAccess != nil }
    }

    package struct User: Sendable, Equatable {
        package let name: String
        package var email: String?
        var limits: AccountLimitsChange?
    }

    package struct Key: Sendable, Equatable {
        package let id: String
        package let secret: String
        package var user = UserName.builtIn
        var iamUser: String?
        /// Of that IAM user, once a plan has resolved it; empty for an account key.
        package var iamUserID = ""
        package var label: String?
        package var policy: [UInt8]?
    }

    /// Of any one list.
    static let entriesMax = 1_000
    /// Of the document as JSON, with its secrets and with aliases expanded.
    package static let jsonBytesMax = ProvisionRoutes.bodyBytesMax

    package internal(set) var buckets: [Bucket] = []
    package internal(set) var users: [User] = []
    package internal(set) var keys: [Key] = []
    package internal(set) var entities: [EntitySpec] = []
    /// Identifies the declaration apart from its secrets, so that it may be stored.
    package internal(set) var fingerprint: [UInt8] = []

    package init() {}

    package var secrets: [String] { keys.map(\.secret) + entities.compactMap(\.clientSecret) }

    package var isEmpty: Bool {
        buckets.isEmpty && users.isEmpty && keys.isEmpty && entities.isEmpty
    }

    /// Adds the entries of DEFAULT_BUCKETS: `uploads,assets:public`.
    package mutating func addDefaultBuckets(_ text: String) throws(ProvisionProblem) {
        let entries = text.split { $0 == "," || $0 == ";" || $0.isWhitespace }
        guard entries.count <= Self.entriesMax else {
            throw ProvisionProblem("has \(entries.count) entries", "use at most \(Self.entriesMax)")
        }
        for entry in entries {
            let parts = entry.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
                .map { Field(value: DocumentValue(.text(String($0))), path: String(entry)) }
            let index = index(ofBucket: try parts[0].bucketName())
            let access = parts.count == 2 ? try parts[1].anonymousAccess() : .denied
            guard buckets[index].initialAccess ?? access == access else {
                throw parts[0].problem("the bucket is listed twice", "keep one entry")
            }
            buckets[index].initialAccess = access
        }
        fingerprint = Digest.of(fingerprint + text.utf8, .sha256)
    }

    /// Adds the bucket if it is not there.
    mutating func index(ofBucket name: String) -> Int {
        if let index = buckets.firstIndex(where: { $0.name == name }) { return index }
        buckets.append(Bucket(name: name))
        return buckets.count - 1
    }
}
