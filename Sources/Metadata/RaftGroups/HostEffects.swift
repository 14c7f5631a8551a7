import Core
import Raft

/// The I/O and callbacks that the Raft groups request during one turn of the ``HostLoop``. The loop
/// performs them together afterwards, so that all groups share log syncs and network messages.
struct HostEffects {
    var log: [LogLane.Request] = []
    /// By receiver, in order.
    var messages: [NodeID: [RangeMessage]] = [:]
    var snapshots: [SnapshotJob] = []
    /// The groups that this node has begun or ceased to lead.
    var leaderships: [(range: RangeID, isLeader: Bool, term: UInt64)] = []
    /// Responses that are ready to deliver.
    var responses: [(done: ConsensusCompletion, outcome: ConsensusOutcome)] = []
    /// Queries that may run on a reader thread, because the store has applied their read index (the
    /// commit index that a linearizable read must see).
    var reads: [(request: HostRequest, handle: GroupHandle)] = []
    /// Received snapshot files that the Raft core did not accept, to be deleted.
    var filesToDelete: [String] = []
    /// How long each proposal that was committed in this turn has taken.
    var commitMicroseconds: [UInt64] = []

    mutating func send(_ message: RaftMessage, of range: RangeID) {
        messages[message.to, default: []].append(RangeMessage(range: range, message: message))
    }

    /// Refuses the requests among `events` at shutdown. Their callers may retry at the next leader.
    mutating func refuse(_ events: some Sequence<HostEvent>) {
        for event in events {
            switch event {
            case .propose(let request), .query(let request), .control(let request, _):
                respond(request, .notLeader(nil))
            default: break
            }
        }
    }

    mutating func respond(_ request: HostRequest, _ outcome: ConsensusOutcome) {
        responses.append((request.done, outcome))
    }
}

/// A request to send a snapshot of `range` to `node`.
struct SnapshotJob: Hashable, Sendable {
    var range: RangeID
    var node: NodeID
    /// The sender's term; zero for a snapshot that the receiver requested to rebuild its replica.
    var term: Term
    /// The lowest applied index at which a snapshot is of use to the receiver.
    var indexMin: UInt64
}
