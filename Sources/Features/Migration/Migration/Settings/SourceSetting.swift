import Messages

/// A bucket setting that a migration reads. The raw value is its S3 subresource.
enum SourceSetting: String, CaseIterable, Sendable {
    case versioning
    case objectLock = "object-lock"
    /// Before the policy, whose translation depends on it.
    case publicAccessBlock
    case policy, lifecycle, cors, tagging, website, encryption, ownershipControls
    case acl, notification, replication, logging, requestPayment
    /// From MinIO's admin API.
    case quota

    /// `nil` unless it is stored as a document.
    var kind: ProtoDocumentKind? {
        switch self {
        case .publicAccessBlock: .publicAccessBlock
        case .policy: .policy
        case .lifecycle: .lifecycle
        case .cors: .cors
        case .tagging: .tagging
        case .website: .website
        case .encryption: .encryption
        case .ownershipControls: .ownershipControls
        default: nil
        }
    }

    /// Its name in reports.
    var subject: String {
        switch self {
        case .objectLock: "object lock"
        case .publicAccessBlock: "public access block"
        case .cors: "CORS"
        case .tagging: "tags"
        case .encryption: "default encryption"
        case .ownershipControls: "ownership controls"
        case .acl: "ACL"
        case .notification: "notifications"
        case .logging: "access logging"
        case .requestPayment: "requester pays"
        default: rawValue
        }
    }
}

/// What is stored here for a document of the source, and what that lacks.
struct Translation: Equatable {
    var document: [UInt8]?
    var omissions: [String] = []
}
