import Catalogue
import ClusterView
import Core
import Messages
import Raft

/// Compares a coordinator's Raft logs with the positions that other nodes have seen. A log that
/// lacks such a position is behind, or was rolled back by a restore from an older copy.
package protocol LogHistory: Sendable {
    /// Returns each group's applied position, and the ranges whose logs do not contain the position
    /// that `positions` gives for them.
    ///
    /// - Returns: `nil` once the groups have stopped.
    func survey(_ positions: [ProtoRangePosition]) async -> LogSurvey?

    /// Checks a request from a caller that has seen the range's entry `seenIndex`.
    ///
    /// - Returns: `notLeader` if this node's log ends before that entry; `damaged` if this node is
    ///   the sole voter and its replica is suspended (out of use until rebuilt); `nil` if the
    ///   request may proceed.
    func refusal(of range: RangeID, seenIndex: UInt64) -> ConsensusOutcome?

    /// Stops all groups, and with them the process. Call it when the range's leader lacks entries
    /// that are committed here, before it overwrites them.
    func stop(aheadOfLeaderIn range: RangeID) async
}

package struct LogSurvey: Equatable, Sendable {
    /// The last applied entry of each group.
    package var applied: [ProtoRangePosition] = []
    /// The voters of all groups.
    package var voters: Set<NodeID> = []
    /// The ranges whose logs lack the position that was asked about.
    package var lacking: Set<RangeID> = []
}

extension RaftHost: LogHistory {
    package func survey(_ positions: [ProtoRangePosition]) async -> LogSurvey? {
        await onLoop(or: nil) { loop in
            var survey = LogSurvey()
            for group in loop.groups {
                survey.voters.formUnion(group.withNode { $0.membership.voters })
                survey.applied.append(
                    .with {
                        $0.range = group.range.rawValue
                        $0.term = group.applied.term.rawValue
                        $0.index = group.applied.index.rawValue
                    })
            }
            for position in positions {
                let range = RangeID(rawValue: position.range)
                if loop.group(range)?.withNode({ $0.contains(LogPosition(position)) }) == false {
                    survey.lacking.insert(range)
                }
            }
            return survey
        }
    }

    package func refusal(of range: RangeID, seenIndex: UInt64) -> ConsensusOutcome? {
        if health(of: range).isSuspended, isOnlyVoter(of: range) { return .damaged }
        guard let handle = handles[range], handle.lastIndex.load(ordering: .acquiring) < seenIndex
        else { return nil }
        let leader = handle.state.leader
        return .notLeader(leader == me ? nil : leader)
    }

    package func stop(aheadOfLeaderIn range: RangeID) async {
        await onLoop(or: ()) { $0.stop(.aheadOfLeader(range)) }
    }

    /// Returns `nil` for a damaged or suspended replica, which must not be copied.
    package func store(of range: RangeID) -> (any CatalogueStore)? {
        health(of: range).isTrusted ? handles[range]?.store : nil
    }
}

extension RaftHost {
    /// Periodically saves the applied positions to disk, until cancelled. The same timer deletes
    /// the expired files of interrupted snapshot transfers.
    ///
    /// A power cut takes the stores back to their last checkpoint, and the log does not record
    /// which entries are committed. Without the saved positions, a leader restored from an older
    /// copy could overwrite committed entries undetected.
    func recordCommitted() async {
        let pause = Duration.milliseconds(ClusterViewLimits.markSaveMilliseconds)
        while (try? await clocks.sleep(for: pause)) != nil, let survey = await survey([]) {
            highWaterMark.record(.with { $0.positions = survey.applied }, at: clocks.monotonic)
            expireKeptSnapshots()
        }
    }
}

extension LogPosition {
    init(_ position: ProtoRangePosition) {
        self.init(index: LogIndex(rawValue: position.index), term: Term(rawValue: position.term))
    }
}
