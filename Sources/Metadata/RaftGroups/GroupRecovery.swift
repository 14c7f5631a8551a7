import Catalogue
import Core
import Raft
import RaftLog

/// Why a coordinator cannot take part in its Raft groups. The process fails to start, or stops.
package enum RaftHostError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The log has no record of a group that has run here, so votes may have been forgotten. The
    /// node must give up all its data and rejoin as a new member.
    case logLost(RangeID)
    /// The catalogue and the log contradict each other. The remedy is that of ``logLost(_:)``.
    case damaged(RangeID, String)
    case log(RaftLogError)
    case catalogue(RangeID, CatalogueError)
    /// The data directory cannot be prepared or written.
    case directory(String)
    /// The log lacks entries that this node has acknowledged, and so perhaps votes too. The remedy
    /// is that of ``logLost(_:)``.
    case logRolledBack(RangeID, String)
    /// This node has committed entries that the leader lacks. Its data may be the only copy.
    case aheadOfLeader(RangeID)
    /// The host started, but cannot continue.
    case stopped(String)

    /// The error for a catalogue failure at run time. A restart may help, unless the binary is too
    /// old for the catalogue's feature version.
    static func whileRunning(_ range: RangeID, _ error: CatalogueError) -> Self {
        if case .unsupportedFeatureVersion = error { return .catalogue(range, error) }
        return .stopped("the catalogue of \(range) failed: \(error)")
    }

    package var description: String {
        switch self {
        case .logLost(let range):
            "the Raft log has no record of \(range), of which this node was a member: the log was lost"
        case .damaged(let range, let what): "\(range) is damaged: \(what)"
        case .log(.full):
            "the Raft log can't be opened: its disk has no free space for another segment of "
                + "up to \(RaftLogLimits.segmentBytes >> 20) MiB: free up space and restart the node"
        case .log(let error): "the Raft log can't be opened: \(error)"
        case .catalogue(let range, .unsupportedFeatureVersion(_, let found, let known)):
            "the catalogue of \(range) uses feature version \(found), and this binary "
                + "supports only up to \(known): upgrade dstnode on this node"
        case .catalogue(let range, let error): "the catalogue of \(range) can't be opened: \(error)"
        case .directory(let what): what
        case .logRolledBack(let range, let what):
            "the Raft log of \(range) \(what): an older copy of the disk was restored, or the disk lost "
                + "synced writes"
        case .aheadOfLeader(let range):
            "this coordinator holds a newer catalogue than the leader of \(range): the other "
                + "coordinators were restored from older copies. Keep this data directory. Stop "
                + "the others and run `dstnode recover` here. (If this is the node that was "
                + "restored, run it on the one that was not.)"
        case .stopped(let reason): reason
        }
    }
}

/// Reconciles one group's Raft log with its state machine at start-up, and yields the state from
/// which the Raft core starts.
///
/// The store's *note* is the term and membership at its applied index. The log's *mark* is the
/// position and membership just before its first entry.
package struct GroupRecovery {
    let store: any CatalogueStore
    package let recovery: RaftRecovery
    let note: StoreNote
    let applied: LogPosition

    /// Adds the group to the log if it is new; that becomes durable with the log's next sync.
    ///
    /// - Parameter first: The group's initial membership if this node is one of those that formed
    ///   the cluster, otherwise ``Membership/none``.
    package init(
        range: RangeID, first: Membership, store: any CatalogueStore, log: RaftLog
    ) throws(RaftHostError) {
        self.store = store
        let index = LogIndex(rawValue: store.appliedIndex)
        if log.group(range) == nil {
            // A store with applied entries shows that the group is not new.
            guard index == .zero else { throw .logLost(range) }
            do throws(RaftLogError) {
                try log.reset(range, to: SnapshotMark(position: .zero, membership: first))
            } catch { throw .log(error) }
        }
        let note = try Self.note(of: store, range: range)
        try Self.adopt(note, at: index, of: range, in: log)
        guard let group = log.group(range) else {
            preconditionFailure("the value was just created")
        }
        guard index >= group.mark.position.index else {
            throw .damaged(
                range,
                "the catalogue ends at \(index), the log begins after \(group.mark.position.index)")
        }
        guard let term = log.term(range, at: index) else {
            preconditionFailure("between mark and last")
        }
        guard note == nil || note?.term == term else {
            throw .damaged(
                range, "entry \(index) has another term in the log than in the catalogue")
        }
        applied = LogPosition(index: index, term: term)
        let membership = log.membership(range, at: index) ?? first
        self.note = StoreNote(term: term, membership: membership)
        do {
            recovery = RaftRecovery(
                hardState: group.hardState, membership: membership,
                firstIndex: group.mark.position.index.next, start: applied,
                entries: try log.entries(range, from: index.next, bytesMax: .max),
                applied: index)
        } catch { throw .log(error) }
    }

    /// For a replica that is damaged or waits to be rebuilt. The store's content is ignored, and
    /// the group starts at the log's mark.
    init(
        suspended store: any CatalogueStore, range: RangeID, log: RaftLog
    ) throws(RaftHostError) {
        guard let group = log.group(range) else { throw .logLost(range) }
        self.store = store
        applied = group.mark.position
        note = StoreNote(term: applied.term, membership: group.mark.membership)
        do {
            recovery = RaftRecovery(
                hardState: group.hardState, membership: group.mark.membership,
                firstIndex: applied.index.next, start: applied,
                entries: try log.entries(range, from: applied.index.next, bytesMax: .max),
                applied: applied.index)
        } catch { throw .log(error) }
    }

    /// - Returns: `nil` if the store has applied nothing.
    private static func note(
        of store: any CatalogueStore, range: RangeID
    ) throws(RaftHostError) -> StoreNote? {
        if store.appliedIndex == 0 { return nil }
        guard let note = StoreNote(bytes: store.note) else {
            throw .damaged(range, "the catalogue does not record its log position")
        }
        return note
    }

    /// Completes a snapshot installation that a crash interrupted after the store was replaced but
    /// before the log was reset.
    private static func adopt(
        _ note: StoreNote?, at index: LogIndex, of range: RangeID, in log: RaftLog
    ) throws(RaftHostError) {
        guard let note, let group = log.group(range) else { return }
        do throws(RaftLogError) {
            if group.hardState.term < note.term {
                let state = HardState(term: note.term, votedFor: nil)
                try log.append([GroupWrite(range: range, hardState: state)])
            }
            // Reset a log that is too short, or has an uncommitted suffix from an older leader.
            let isOlder = log.term(range, at: index).map { $0 < note.term } ?? false
            if group.last.index < index || isOlder {
                try log.reset(range, to: note.mark(at: index.rawValue))
            }
            try log.sync()
        } catch { throw .log(error) }
    }
}
