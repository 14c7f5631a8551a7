import Core

/// A batch of work that ``RaftNode`` hands to its caller, to be done in the order of the fields.
/// See <doc:Raft> for the caller's duties.
package struct RaftReady: Hashable, Sendable {
    /// The sequence number of this batch's write (`hardState`, `entries`), if it has one. Once it
    /// and all earlier writes are durable, send `messagesAfterPersist` and call
    /// `persisted(write:now:)`. Several writes may be in flight, provided that they reach the disk
    /// in this order.
    package var write: UInt64?
    /// Replaces the stored hard state; `nil` if it is unchanged.
    package var hardState: HardState?
    /// Contiguous entries to append, after truncating the log from `entries[0].index` on.
    package var entries: [RaftEntry] = []
    /// May be sent at once, in parallel with the write (Raft thesis §10.2.1).
    package var messagesNow: [RaftMessage] = []
    /// Vote requests, votes and acknowledgements, which must wait until `write` is durable.
    package var messagesAfterPersist: [RaftMessage] = []
    /// Entries to apply in order, all of them durable locally. Call `applied(_:)` afterwards:
    /// further batches are held back while `commitBatchBytesMax` bytes are handed out and not
    /// applied.
    package var committed: [RaftEntry] = []
    package var readStates: [ReadState] = []
    /// A fully received snapshot. Durably replace the state machine and the log with it, then call
    /// `snapshotInstalled(now:)`. No `committed` entries are handed out until then.
    package var snapshotToInstall: SnapshotMark?
    /// Stream the newest snapshot to each of these nodes, preceded by a `.snapshot` message, then
    /// call `snapshotSent(to:mark:isDelivered:now:)`.
    package var snapshotsToSend: [NodeID] = []
    /// Entries to read from the log on disk for lagging followers. Pass them to `supply`.
    package var entriesWanted: [EntriesWanted] = []
    /// The role, leader and term, if any of them changed since the last ready.
    package var softState: SoftState?

    package init() {}

    /// The result of the `readIndex(token:now:)` call with this token.
    package struct ReadState: Hashable, Sendable {
        package var token: UInt64
        /// Serve the read from a state that has applied at least this index. `nil`: leadership was
        /// lost, so retry on another node.
        package var index: LogIndex?
        package init(token: UInt64, index: LogIndex?) {
            self.token = token
            self.index = index
        }
    }

    package struct EntriesWanted: Hashable, Sendable {
        package var node: NodeID
        /// The first entry to read. `supply` also needs the term of the entry before it.
        package var from: LogIndex
        package var bytesMax: Int
        package init(node: NodeID, from: LogIndex, bytesMax: Int) {
            self.node = node
            self.from = from
            self.bytesMax = bytesMax
        }
    }

    package struct SoftState: Hashable, Sendable {
        package var role: RaftRole
        package var leader: NodeID?
        package var term: Term
        package init(role: RaftRole, leader: NodeID?, term: Term) {
            self.role = role
            self.leader = leader
            self.term = term
        }
    }
}

package enum RaftRole: Hashable, Sendable {
    case follower, preCandidate, candidate, leader
}
