import Core

/// The extension of S3 by which one cluster stores versions in another, with their ids and times.
/// docs/objects/replication.md describes it.
///
/// Its requests are POSTs to an object, which no server can mistake for a plain write.
package enum ReplicaProtocol {
    package static let version = 1
    /// Its value is a ``ReplicaAction``.
    package static let parameter = "dst-replica"
    /// In the responses to HeadBucket and GetBucketVersioning.
    package static let versionHeader = "x-dst-replica"
    package static let bucketHeader = "x-dst-bucket-id"
    /// It changes when the cluster is recovered from a backup. Releases before 0.4.0 do not send
    /// it.
    package static let timelineHeader = "x-dst-timeline"
    /// In the message that refuses a version which a client has deleted at the destination.
    package static let deletedWords = "deleted at the destination"
    /// The ``summary(of:)`` the description that precedes the data in the body of a put.
    package static let descriptionHeader = "x-amz-dst-description"
    package static let descriptionBytesMax = 64 << 10
    /// Of a message that lists parts.
    package static let partListBytesMax = 1 << 20

    /// `LENGTH:SHA256`, so that the signature covers a description in an unsigned body.
    package static func summary(of description: [UInt8]) -> String {
        "\(description.count):\(Hex.encode(Digest.of(description, .sha256)))"
    }
}

package enum ReplicaAction: String, CaseIterable, Sendable {
    /// Stores a version that has no parts.
    case put
    /// Begins or resumes the upload of a version's parts, which follow by UploadPart.
    case open
    case complete
    case marker
    /// Merges the tags and locks of a version that is stored.
    case update
    /// Removes a version or a delete marker.
    case delete

    package var writesData: Bool { self == .put || self == .open || self == .complete }

    var operationName: String {
        switch self {
        case .put: "PutReplica"
        case .open: "CreateReplicaUpload"
        case .complete: "CompleteReplicaUpload"
        case .marker: "PutReplicaMarker"
        case .update: "UpdateReplica"
        case .delete: "DeleteReplica"
        }
    }
}
