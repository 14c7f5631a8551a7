import Core
import Raft

/// What the groups want done after a turn of the loop.
struct HostEffects {
    var log: [LogLane.Request] = []
    /// By receiver, in order.
    var messages: [NodeID: [RangeMessage]] = [:]
    var snapshots: [SnapshotJob] = []
    var leaderships: [(range: RangeID, isLeader: Bool, term: UInt64)] = []
    /// Answers that need nothing more.
    var answers: [(done: ConsensusCompletion, outcome: ConsensusOutcome)] = []
    /// Questions that may be answered from the store now.
    var reads: [(request: HostRequest, handle: GroupHandle)] = []
    /// Snapshot files that nobody wants.
    var uselessFiles: [String] = []
    /// How long each proposal that was committed in this turn has taken.
    var commitMicroseconds: [UInt64] = []

    mutating func send(_ message: RaftMessage, of range: RangeID) {
        messages[message.to, default: []].append(RangeMessage(range: range, message: message))
    }

    /// What the host does not take up any more: whoever leads next may do it.
    mutating func refuse(_ events: some Sequence<HostEvent>) {
        for event in events {
            switch event {
            case .propose(let request), .query(let request), .control(let request, _):
                answer(request, .notLeader(nil))
            default: break
            }
        }
    }

    mutating func answer(_ request: HostRequest, _ outcome: ConsensusOutcome) {
        answers.append((request.done, outcome))
    }
}

/// A snapshot to send.
struct SnapshotJob: Hashable, Sendable {
    var range: RangeID
    var node: NodeID
    /// The sender's; zero for a replacement that the receiver has asked for.
    var term: Term
    /// An older snapshot is of no use to the receiver.
    var indexMin: UInt64
}
