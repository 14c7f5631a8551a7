import Core
import NIOCore

/// The interface through which the rest of the coordinator uses its Raft groups, one for each range
/// of the catalogue. ``RaftHost`` is the production implementation.
package protocol Consensus: Sendable {
    /// Proposes a serialized command and waits until it is applied here.
    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome

    /// Runs a serialized query linearizably. Only the leader does so; other nodes refuse.
    func query(_ range: RangeID, _ query: [UInt8], deadline: NIODeadline) async -> ConsensusOutcome

    /// Runs a query on the local replica, which may be stale.
    func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8]

    /// Whether this node leads the group and has applied an entry of its own term.
    func isLeader(_ range: RangeID) -> Bool

    /// Whether this node lags far behind the commit index of any group, or has yet to learn that
    /// index.
    var isBehind: Bool { get }

    /// The group's active feature version, according to the local replica.
    func featureVersion(of range: RangeID) -> Int

    /// The current time on the clock that deadlines refer to.
    var now: NIODeadline { get }

    /// All groups of this node, in order.
    var ranges: [RangeID] { get }

    /// Position and membership of one group; `nil` if this node does not run it.
    func state(of range: RangeID) async -> ConsensusState?

    /// Changes the membership of a group that this node leads, and waits until it is committed.
    /// - Returns: `false` if the change was refused (not the leader, or another change is in
    ///   progress) or its outcome is unknown. The caller retries.
    func change(_ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline) async -> Bool

    /// Starts a leadership transfer; best effort.
    func transferLeadership(_ range: RangeID, to node: NodeID) async
}

/// The outcome of a proposal or a query.
package enum ConsensusOutcome: Equatable, Sendable {
    /// The serialized result.
    case done([UInt8])
    /// Nothing was done. Retry at the given leader, or at any other coordinator if it is `nil`.
    case notLeader(NodeID?)
    /// The command may or may not take effect. Retry with the same command id.
    case uncertain
    /// Nothing was done; shed the request.
    case overloaded
    /// This node does not run the range's group.
    case noSuchRange
    /// Nothing was done: the only voter's replica is damaged.
    case damaged
}

/// One Raft group's position and membership, as this node sees them.
package struct ConsensusState: Equatable, Sendable {
    package var leader: NodeID?
    /// Also requires that an entry of this node's own term is applied, and that its replica is
    /// usable.
    package var isLeader: Bool
    package var term: UInt64
    package var commitIndex: UInt64
    package var appliedIndex: UInt64
    package var logFirstIndex: UInt64
    package var voters: [NodeID]
    /// Whether each learner has caught up. Always `false` unless this node leads.
    package var learners: [NodeID: Bool]
    /// Members that lag far behind the commit index. A leader lists all such voters; any other node
    /// lists at most itself.
    package var behind: Set<NodeID>
    /// On a leader, the last entry that each other member has made durable.
    package var matches: [NodeID: UInt64] = [:]

    package init(
        leader: NodeID?, isLeader: Bool, term: UInt64, commitIndex: UInt64, appliedIndex: UInt64,
        logFirstIndex: UInt64, voters: [NodeID], learners: [NodeID: Bool],
        behind: Set<NodeID> = []
    ) {
        self.leader = leader
        self.isLeader = isLeader
        self.term = term
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
        self.logFirstIndex = logFirstIndex
        self.voters = voters
        self.learners = learners
        self.behind = behind
    }
}

/// Notifies the coordinator of events in its Raft groups. Called on any thread; must not block.
package protocol ConsensusObserver: Sendable {
    func applied(_ range: RangeID, index: UInt64)
    /// `isLeader` is true only once an entry of the leader's own term is applied.
    func leadershipChanged(_ range: RangeID, isLeader: Bool, term: UInt64)
}
