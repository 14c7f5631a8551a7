import Core
import Foundation
import Messages

extension VersionID {
    /// As a client sent it.
    package init(_ text: String) throws(ObjectStoreError) {
        guard let id = VersionID(text: text) else { throw .invalidVersionID }
        self = id
    }

    /// As a client sent it. Only a bucket with migrated versions can have foreign ids.
    package init?(text: String, in bucket: BucketInfo) {
        guard let id = VersionID(anyText: text), !id.isForeign || bucket.allowsForeignVersions
        else { return nil }
        self = id
    }

    /// An id that the catalogue holds.
    package init(stored data: Data) throws(ObjectStoreError) {
        guard let id = VersionID(bytes: data) else { throw .damaged("a version id is invalid") }
        self = id
    }

    package var data: Data { Data(bytes) }
}

package enum BucketVersioning: Hashable, Sendable {
    case unversioned, enabled, suspended
}

/// What a bucket's range reads when it applies a write.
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

    /// A hold that is off asks for nothing, so any bucket accepts it.
    var needsLock: Bool { retention != nil || legalHold == true }
}

/// One key of DeleteObjects.
package struct DeleteEntry: Sendable {
    package var key: ObjectKey
    /// `nil`: the current one, which a versioned bucket keeps behind a delete marker.
    package var version: VersionID?
    package var conditions: WriteConditions
    /// Only where the caller has authorized s3:BypassGovernanceRetention.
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
    /// The version that was named, or else the delete marker that was added.
    package var version: VersionID?
    /// A delete marker was added, or the version that was named was one.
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
    /// Only with `keyMarker`. It may have been deleted since.
    package var versionMarker: VersionID?
    /// max-keys: 0...; cut at 1,000.
    package var limit = 1000
    package init(bucket: some BucketReferring) { reference = bucket.bucketReference }

    /// The bucket's name.
    package var bucket: String { reference.name }
}

package struct ListedVersion: Hashable, Sendable {
    /// Of a delete marker, the key, time and owner.
    package let object: ListedObject
    package let version: VersionID
    package let isLatest: Bool
    package let isDeleteMarker: Bool
}

package struct VersionPage: Sendable {
    /// By key, and each key's from the newest to the oldest.
    package let versions: [ListedVersion]
    package let commonPrefixes: [[UInt8]]
    package let isTruncated: Bool
    /// Empty unless truncated.
    package let nextKeyMarker: [UInt8]
    /// `nil` unless the page is truncated after a version.
    package let nextVersionMarker: VersionID?
}
