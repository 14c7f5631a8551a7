import Core
import Messages
import Migration
import ObjectStore
import S3

/// An error as the job handles and reports it. Pure.
struct MigrationFault: Error, Equatable {
    enum Kind {
        /// The source did not respond, or not for this bucket.
        case source
        /// This cluster cannot do the work now. The job waits for as long as that lasts.
        case cluster
        /// It fails the bucket's pass.
        case permanent
    }

    let kind: Kind
    let text: String
    private(set) var isClusterFull: Bool = false
    let obstacle: ProtoMigrationProgress.ObstacleKind

    init(_ kind: Kind, _ text: String, obstacle: ProtoMigrationProgress.ObstacleKind = .other) {
        self.obstacle = obstacle
        self.kind = kind
        self.text = Self.bounded(text)
    }

    init(_ error: any Error) {
        switch error {
        case let fault as MigrationFault: self = fault
        case SourceError.unavailable(let text):
            self.init(.source, "the source is unavailable: \(text)")
        case SourceError.refused(let text, _), SourceError.unreadable(let text),
            ObjectStoreError.quotaExceeded(let text),
            ObjectStoreError.accountQuotaExceeded(let text), ObjectStoreError.damaged(let text),
            ObjectStoreError.invalidBucketState(let text),
            ObjectStoreError.invalidRequest(let text):
            self.init(.permanent, text)
        case ObjectStoreError.slowDown(let cause):
            self.init(.cluster, cause.description)
            isClusterFull = cause == .clusterFull
        case ObjectStoreError.neverVersioned: self.init(.permanent, CatalogueDetail.neverVersioned)
        case ObjectStoreError.uncertain(let text): self.init(.cluster, text)
        case ObjectStoreError.noSuchBucket:
            self.init(.permanent, "the bucket has been deleted in this cluster")
        case ObjectStoreError.kms(let error): self.init(error)
        case let error as S3Error:
            let isTransient = [.serviceUnavailable, .slowDown, .internalError, .operationAborted]
                .contains(error.code)
            self.init(isTransient ? .cluster : .permanent, error.message)
        default: self.init(.permanent, "\(error)")
        }
    }

    var sentence: String {
        text.prefix(1).uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }

    /// Text that may quote the source, as it is stored and shown.
    static func bounded(_ text: String) -> String {
        let bytes = text.printable.utf8.prefix(MigrationRecordLimits.reasonBytesMax)
        return String(decoding: bytes, as: UTF8.self)
    }
}
