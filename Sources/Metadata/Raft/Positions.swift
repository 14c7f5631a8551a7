import Core

/// A period with at most one leader (Raft thesis §3.3). Term 0 precedes the first election.
package struct Term: Hashable, Sendable, Comparable, CustomStringConvertible {
    package static let zero = Term(rawValue: 0)
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var next: Term { Term(rawValue: rawValue + 1) }
    package var description: String { "\(rawValue)" }
    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// The index of an entry in the log. The first entry is 1; 0 stands for the empty log.
package struct LogIndex: Hashable, Sendable, Comparable, CustomStringConvertible {
    package static let zero = LogIndex(rawValue: 0)
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var next: LogIndex { LogIndex(rawValue: rawValue + 1) }
    /// Traps for index 0.
    package var previous: LogIndex { LogIndex(rawValue: rawValue - 1) }
    package var description: String { "\(rawValue)" }
    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    package static func + (left: Self, right: Int) -> Self {
        Self(rawValue: left.rawValue + UInt64(right))
    }
    /// The distance in entries. Traps if `right` is greater.
    package static func - (left: Self, right: Self) -> Int { Int(left.rawValue - right.rawValue) }
}

/// An index and term, which identify an entry uniquely: two logs that contain the same position are
/// equal up to it (Log Matching, Raft thesis §3.5). The greater position is the more up-to-date one
/// in an election (§3.6.1).
package struct LogPosition: Hashable, Sendable, Comparable, CustomStringConvertible {
    package static let zero = LogPosition(index: .zero, term: .zero)
    package var index: LogIndex
    package var term: Term
    package init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }
    package var description: String { "\(index)@\(term)" }
    package static func < (left: Self, right: Self) -> Bool {
        (left.term, left.index) < (right.term, right.index)
    }
}

/// The state that must be durable before a vote or acknowledgement is sent (Raft thesis §3.8). The
/// commit index is not part of it, because a restarted node learns it from the leader.
package struct HardState: Hashable, Sendable {
    package static let empty = HardState(term: .zero, votedFor: nil)
    package var term: Term
    package var votedFor: NodeID?
    package init(term: Term, votedFor: NodeID?) {
        self.term = term
        self.votedFor = votedFor
    }
}

/// The Raft metadata of a snapshot, which also marks the point up to which a log is compacted. The
/// caller manages the snapshot's data.
package struct SnapshotMark: Hashable, Sendable {
    /// The last entry that the snapshot contains.
    package var position: LogPosition
    /// The membership in effect at `position`.
    package var membership: Membership
    package init(position: LogPosition, membership: Membership) {
        self.position = position
        self.membership = membership
    }
}
