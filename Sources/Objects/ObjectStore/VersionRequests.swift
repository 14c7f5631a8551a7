import Core
import Foundation
import Messages

// The request and result types for versioning, object lock and deletes.

extension VersionID {
    /// Parses an id from a client.
    package init(_ text: String) throws(ObjectStoreError) {
        guard let id = VersionID(text: text) else { throw .invalidVersionID }
        self = id
    }

    /// Parses an id from a client. An id in another store's format is valid only in a bucket that
    /// can have migrated or replicated versions.
    package init?(text: String, in bucket: BucketInfo) {
        guard let id = VersionID(anyText: text), !id.isForeign || bucket.allowsForeignVersions
        else { return nil }
        self = id
    }

    /// Decodes an id from the catalogue.
    package init(stored data: Data) throws(ObjectStoreError) {
        guard let id = VersionID(bytes: data) else { throw .damaged("a version id is invalid") }
        self = id
    }

    package var data: Data { Data(bytes) }
}

package enum BucketVersioning: Hashable, Sendable {
    case unversioned, enabled, suspended
}

/// The bucket's settings that its range consults when it applies a write.
package struct BucketSettings: Hashable, Sendable {
    package var versioning = BucketVersioning.unversioned
    package var isLockEnabled = false
    package var defaultRetention: ProtoDefaultRetention?
}

/// The object lock of a new version.
package struct ObjectProtection: Hashable, Sendable {
    /// `nil`: the bucket's default, if it has one.
    package var retention: ProtoRetention?
    package var legalHold: Bool?

    package init(retention: ProtoRetention? = nil, legalHold: Bool? = nil) {
        self.retention = retention
        self.legalHold = legalHold
    }

    /// Whether the bucket must have object lock. Any bucket accepts a legal hold that is off.
    var needsLock: Bool { retention != nil || legalHold == true }
}

/// One key of DeleteObjects.
package struct DeleteEntry: Sendable {
    package var key: ObjectKey
    /// `nil` means the current version, which a versioned bucket keeps behind a delete marker.
    package var version: VersionID?
    package var conditions: WriteConditions
    /// Set only if the caller has authorized s3:BypassGovernanceRetention.
    package var bypassesGovernance: Bool

    package init(
        key: ObjectKey, version: VersionID? = nil, conditions: WriteConditions = WriteConditions(),
        bypassesGovernance: Bool = false
    ) {
        self.key = key
        self.version = version
        self.conditions = conditions
        self.bypassesGovernance = bypassesGovernance
    }
}

package struct DeleteResult: Hashable, Sendable {
    /// The requested version, or else the delete marker that was added.
    package var version: VersionID?
    /// Whether a delete marker was added, or the requested version was one.
    package var isDeleteMarker: Bool

    package init(version: VersionID? = nil, isDeleteMarker: Bool = false) {
        self.version = version
        self.isDeleteMarker = isDeleteMarker
    }
}

/// ListObjectVersions.
package struct ListVersionsRequest: Sendable {
    package let reference: BucketReference
    package var prefix: [UInt8] = []
    package var delimiter: [UInt8] = []
    package var keyMarker: [UInt8] = []
    /// Used only with `keyMarker`. That version may have been deleted since.
    package var versionMarker: VersionID?
    /// `max-keys`, clamped to 0...1,000.
    package var limit = 1000
    package init(bucket: some BucketReferring) { reference = bucket.bucketReference }

    /// The bucket's name.
    package var bucket: String { reference.name }
}

package struct ListedVersion: Hashable, Sendable {
    /// For a delete marker, only the key, time and owner are meaningful.
    package let object: ListedObject
    package let version: VersionID
    package let isLatest: Bool
    package let isDeleteMarker: Bool
}

package struct VersionPage: Sendable {
    /// Sorted by key, then from the newest version to the oldest.
    package let versions: [ListedVersion]
    package let commonPrefixes: [[UInt8]]
    package let isTruncated: Bool
    /// Empty unless truncated.
    package let nextKeyMarker: [UInt8]
    /// `nil` unless the page is truncated after a version.
    package let nextVersionMarker: VersionID?
}
