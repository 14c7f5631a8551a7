import Core
import Foundation
import Messages
import S3

/// A version or delete marker that another site's bucket replication sends to this one. The
/// initializer validates the description before any of it reaches the catalogue. Does no I/O.
package struct ReplicaRequest: Sendable {
    /// The last millisecond of the year 9999.
    private static let timeMax: Int64 = 253_402_300_799_999
    private static let tagBytesMax = 4 * (TagSet.keyLengthMax + TagSet.valueLengthMax)

    let bucket: BucketInfo
    let key: ObjectKey
    package let version: VersionID
    package let replica: ProtoReplica
    /// Set only if the caller has authorized s3:BypassGovernanceRetention.
    package var bypassesGovernance = false
    /// The user who sent the request.
    package var initiator = ""
    package var kms: KMSOptions?
    package var kmsKeys: (any KMSKeySource)?

    /// - Parameter description: A serialized ``ProtoReplica``.
    package init(
        _ description: [UInt8], key: ObjectKey, version: VersionID, in bucket: BucketInfo
    ) throws(ObjectStoreError) {
        guard var replica = ProtoReplica(knownFieldsOf: description) else {
            throw .invalidRequest("The description of the replica cannot be decoded.")
        }
        // Keep only the fields that sites exchange. Owners, grants and keys belong to one cluster.
        replica.head = replica.head.replicated
        replica.tags.tags.sort { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
        if let validationError = Self.validationError(in: replica)
            ?? Self.validationError(in: replica.head)
        {
            throw .invalidRequest("The replica cannot be stored: \(validationError).")
        }
        self.bucket = bucket
        self.key = key
        self.version = version
        self.replica = replica
    }

    var address: ObjectAddress { ObjectAddress(bucket: bucket, key: key) }
    var size: Int { Int(replica.head.size) }
    var checksum: ObjectChecksum? { ObjectChecksum(replica.head.checksum) }

    func command(_ action: ProtoImportVersion.Action) -> ProtoStoreReplica {
        var command = ProtoStoreReplica()
        // The number that orders the versions of a key (higher is newer), as assigned at the site
        // where the version was written.
        command.sequence = replica.sequence
        command.bypassesGovernance = bypassesGovernance
        command.reportsDeletion = replica.reportsDeletion
        command.version = .with {
            $0.bucket = bucket.id.rawValue
            $0.key = key.data
            $0.action = action
            $0.head = replica.head
            $0.tags = replica.tags
            $0.head.version = version.data
            // `isImported`: a migration copied the version to the sending site. The presence of an
            // origin marks that, and the catalogue fills in its fields.
            if replica.isImported { $0.head.origin = ProtoOrigin() }
        }
        return command
    }

    /// - Returns: Why the replica is invalid; `nil` if it is valid.
    private static func validationError(in replica: ProtoReplica) -> String? {
        if replica.sequence >= VersionID.replicaSequenceEnd { return "its sequence is too high" }
        let tags = replica.tags.tags
        guard Set(tags.map { Array($0.key.utf8) }).count == tags.count,
            tags.allSatisfy({ $0.key.utf8.count + $0.value.utf8.count <= tagBytesMax })
        else { return "a tag is repeated or too long" }
        return MetadataLimits.violation(of: replica.head, tagCount: tags.count)
    }

    private static func validationError(in head: ProtoObjectHead) -> String? {
        if head.size > Limits.objectBytesMax { return "it is too large" }
        let edits = head.replication
        let times = [head.modifiedMs, edits.tagsMs, edits.retentionMs, edits.legalHoldMs]
        guard (times + [head.retention.untilMs]).allSatisfy((0...timeMax).contains) else {
            return "a time is out of range"
        }
        guard ProtoRetentionMode.allCases.contains(head.retention.mode),
            ProtoLegalHold.allCases.contains(head.legalHold)
        else { return "its kind of lock is unknown" }
        if head.hasChecksum, ObjectChecksum(head.checksum)?.s3Value(partCount: 1) == nil {
            return "its checksum is invalid"
        }
        let classes = head.headers.filter { $0.name == StorageClass.headerName }
        guard classes.count <= 1, classes.allSatisfy({ StorageClass.stored($0.value) != nil })
        else { return "its storage class is unknown" }
        // All of these become response headers, so they must not contain control characters.
        let texts = head.headers.map(\.value) + head.userMetadata.map(\.name) + [head.etag]
        guard head.etag.utf8.count <= ObjectStoreLimits.etagBytesMax,
            head.headers.allSatisfy({ ObjectAttributes.headerNames.contains($0.name) }),
            texts.allSatisfy({ $0.utf8.allSatisfy { $0 >= 0x20 || $0 == 0x09 } })
        else { return "its ETag or one of its headers is invalid" }
        return nil
    }
}
