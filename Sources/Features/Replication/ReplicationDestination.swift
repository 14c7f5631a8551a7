import Core
import Messages
import ObjectStore

/// One bucket of another store. Every method may be repeated after a failure or a lost
/// acknowledgement. Calls for one key never overlap.
///
/// Methods throw ``ReplicationError``, or the `ObjectStoreError` of reading the version.
protocol ReplicationDestination: Sendable {
    /// Ensures that the bucket has the version or delete marker, with its current tags and locks.
    /// The bucket may have it already, and may have lost it although ``OutgoingVersion/isStored``.
    ///
    /// - Returns: Its id there; empty if that follows from its id here.
    func replicate(_ version: OutgoingVersion) async throws -> String

    /// Removes a version or delete marker permanently. Succeeds if the bucket does not have it.
    func delete(_ version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws

    /// Whether the bucket has the version or delete marker. It changes nothing there.
    func presence(of version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws
        -> ReplicaPresence
}

enum ReplicaPresence {
    case present, absent
    /// It is not there, and that is no sign of a loss.
    case excused
}

/// Reasons are shown to operators, so they contain no secrets.
enum ReplicationError: Error, Equatable {
    /// The cause lies in this change, and others may succeed.
    case refused(String)
    /// The cause affects the whole bucket or target, or will pass.
    case failed(String)
}
