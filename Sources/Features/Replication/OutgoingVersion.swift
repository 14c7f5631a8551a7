import Core
import Messages
import ObjectStore

/// A version or delete marker as it is now, which may be later than its change.
struct OutgoingVersion: Sendable {
    let key: ObjectKey
    let id: VersionID
    /// The checksum in its head is decrypted.
    let item: ProtoReplicationItem
    let record: ProtoChangeRecord
    /// What the catalogue knows of its replica. The last acknowledgement may be missing.
    let state: ProtoDestinationState
    /// `nil` for a delete marker.
    let content: VersionContent?
    /// The destination's key, which the replica must be encrypted with; `nil` without SSE-KMS.
    let kmsKeyID: String?
    /// The rule's. The head then has none of its own.
    let storageClass: String?

    var head: ProtoObjectHead { item.head }
    /// Whether the destination is expected to have it, perhaps with older tags or locks.
    var isStored: Bool { state.isStored && !record.isResync }
}
