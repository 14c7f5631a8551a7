import Messages
import S3

/// Whose conventions the names and keys of events follow. Consumers store the raw value.
enum EventFormat: UInt8, Sendable {
    case s3 = 0
    /// For a target that a rule names by an `arn:minio:` ARN.
    case minio = 1
    /// ListenBucketNotification: MinIO's, but keys are not encoded.
    case listen = 2

    private static let names: [ProtoChangeKind: String] = [
        .put: "ObjectCreated:Put", .post: "ObjectCreated:Post", .copy: "ObjectCreated:Copy",
        .completeUpload: "ObjectCreated:CompleteMultipartUpload",
        .delete: "ObjectRemoved:Delete", .deleteMarker: "ObjectRemoved:DeleteMarkerCreated",
        .putTags: "ObjectTagging:Put", .deleteTags: "ObjectTagging:Delete",
        .putAcl: "ObjectAcl:Put", .expire: "LifecycleExpiration:Delete",
        .expireMarker: "LifecycleExpiration:DeleteMarkerCreated",
    ]

    /// Where MinIO differs from S3, or S3 has no event.
    private static let minioNames: [ProtoChangeKind: String] = [
        .putTags: "ObjectCreated:PutTagging", .deleteTags: "ObjectCreated:DeleteTagging",
        .putRetention: "ObjectCreated:PutRetention", .putLegalHold: "ObjectCreated:PutLegalHold",
        .expire: "ObjectRemoved:Delete", .expireMarker: "ObjectRemoved:DeleteMarkerCreated",
    ]

    /// Families of S3's and MinIO's events that never occur here.
    private static let unsent: Set<Substring> = [
        "ObjectAccessed", "ObjectRestore", "ObjectTransition", "Replication", "Scanner",
        "ReducedRedundancyLostObject", "LifecycleTransition", "IntelligentTiering",
        "LifecycleDelMarkerExpiration", "BucketCreated", "BucketRemoved",
    ]

    /// Without `s3:`; `nil` for a change that this release does not know.
    func name(of record: ProtoChangeRecord) -> String? {
        let (s3, minio) = (Self.names[record.kind], Self.minioNames[record.kind])
        // On a removal, `mc mirror --watch` deletes its copy of the current version.
        if self == .listen, record.kind == .expire, record.isVersioned { return s3 }
        return self == .s3 ? s3 ?? minio : minio ?? s3
    }

    /// The changes that a rule's event types select, as in `ProtoChangeRule.kinds`.
    func kinds(of events: [String]) throws(S3Error) -> UInt32 {
        let hasOthers = events.contains { !isDefaultOfClients($0) }
        var all: UInt32 = 0
        for event in events where !(hasOthers && isDefaultOfClients(event)) {
            let kinds = kinds(of: event)
            guard kinds != 0 else { throw Self.refusal(of: event) }
            all |= kinds
        }
        return all
    }

    /// Never sent, but `mc event add`, `mc watch` or `mc mirror --watch` adds it unasked.
    private func isDefaultOfClients(_ event: String) -> Bool {
        event == "s3:ObjectAccessed:*"
            || self == .listen && ["s3:BucketCreated:*", "s3:BucketRemoved:*"].contains(event)
    }

    private func kinds(of event: String) -> UInt32 {
        func kinds(in names: [ProtoChangeKind: String]) -> UInt32 {
            names.filter { _, name in
                event == "s3:\(name)" || event == "s3:\(name.prefix { $0 != ":" }):*"
            }.keys.bits
        }
        let s3 = kinds(in: Self.names)
        return self == .s3 && s3 != 0 ? s3 : s3 | kinds(in: Self.minioNames)
    }

    private static func refusal(of event: String) -> S3Error {
        let remedy =
            "Choose among the ObjectCreated, ObjectRemoved, ObjectTagging, ObjectAcl and "
            + "LifecycleExpiration events."
        guard event.hasPrefix("s3:"), unsent.contains(event.dropFirst(3).prefix { $0 != ":" })
        else {
            return .invalidArgument(
                "Event", event, "The event is not supported for notifications. \(remedy)")
        }
        return S3Error(.notImplemented, "The event \(event.excerpt()) is never sent. \(remedy)")
    }
}
