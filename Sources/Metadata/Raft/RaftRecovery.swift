import Core

/// The initial state of a ``RaftNode``: either recovered from its disk, or that of a new member.
package struct RaftRecovery: Hashable, Sendable {
    package var hardState: HardState
    /// The membership in effect at `start` (for a new group its first membership; for a node that
    /// will join one, ``Membership/none``).
    package var membership: Membership
    /// The first entry that the log on disk still has; the one after its last index if it is empty.
    package var firstIndex: LogIndex
    /// The entry before the first of `entries`; its index is at most `applied`. The simplest choice
    /// is the log's last compaction point. The node keeps the terms of all entries in memory, but
    /// evicts applied entries beyond `tailBytesMax`.
    package var start: LogPosition
    /// All entries of the log after `start`.
    package var entries: [RaftEntry]
    /// The last entry that the state machine has durably applied, between `start.index` and the end
    /// of the log.
    package var applied: LogIndex
    /// An entry that is known to be committed. Ignored unless the log has it.
    package var committed = LogPosition.zero

    /// A new group, or (with ``Membership/none``) a node that will join one.
    package init(first membership: Membership) {
        self.hardState = .empty
        self.membership = membership
        self.firstIndex = LogIndex.zero.next
        self.start = .zero
        self.entries = []
        self.applied = .zero
    }

    package init(
        hardState: HardState, membership: Membership, firstIndex: LogIndex,
        start: LogPosition, entries: [RaftEntry], applied: LogIndex
    ) {
        self.hardState = hardState
        self.membership = membership
        self.firstIndex = firstIndex
        self.start = start
        self.entries = entries
        self.applied = applied
    }
}
