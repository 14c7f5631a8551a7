import Coordinator
import Core
import Messages
import NIOCore
import Synchronization

/// Raft groups whose state the test sets.
final class FakeConsensus: Consensus {
    struct Content: Sendable {
        var groups: [RangeID: ConsensusState] = [:]
        /// The contents of the system range, returned for every local query.
        var changes = ProtoChanges()
        /// How many local queries fail before one succeeds.
        var failureCount = 0
        /// The active feature version of every group.
        var featureVersion = 1
        /// The response to every leader query; `nil` if another node leads.
        var response: [UInt8]?
        /// The number of proposals, all of which are refused.
        var proposalCount = 0
    }

    struct Unreadable: Error {}

    let content: Mutex<Content>

    init(_ content: Content = Content()) { self.content = Mutex(content) }

    func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] {
        let changes = content.withLock { content -> ProtoChanges? in
            guard content.failureCount == 0 else {
                content.failureCount -= 1
                return nil
            }
            return content.changes
        }
        guard let changes else { throw Unreadable() }
        return try ProtoSystemResponse.with { $0.changes = changes }.serializedBytes()
    }

    var now: NIODeadline { .now() }
    var isBehind: Bool { false }
    var ranges: [RangeID] { content.withLock { $0.groups.keys.sorted() } }
    func isLeader(_ range: RangeID) -> Bool {
        content.withLock { $0.groups[range]?.isLeader ?? false }
    }
    func featureVersion(of range: RangeID) -> Int { content.withLock { $0.featureVersion } }
    func state(of range: RangeID) async -> ConsensusState? {
        content.withLock { $0.groups[range] }
    }

    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        content.withLock { $0.proposalCount += 1 }
        return .notLeader(nil)
    }
    func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        content.withLock { $0.response }.map { .done($0) } ?? .notLeader(nil)
    }
    func change(
        _ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline
    ) async -> Bool { false }
    func transferLeadership(_ range: RangeID, to node: NodeID) async {}
}
