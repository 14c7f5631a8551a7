import Core
import Raft
import Synchronization

/// One Raft group as this node sees it, for metrics.
package struct RaftGroupMetrics: Hashable, Sendable {
    /// Written by the event loop: the counters immediately, the rest at each maintenance round.
    package struct Progress: Hashable, Sendable {
        package var commitIndex: UInt64 = 0
        package var appliedIndex: UInt64 = 0
        /// Committed entries that the slowest voter has not acknowledged; `nil` on a follower.
        package var replicationLag: UInt64?
        /// Elections that this node has started, not counting pre-votes.
        package var elections: UInt64 = 0
        /// Terms in which this node has seen a leader.
        package var leaderChanges: UInt64 = 0
        fileprivate var lastTermWithLeader: UInt64 = 0
    }

    package let range: RangeID
    /// Whether this node serves as leader, which is stricter than the Raft role: it has also
    /// applied an entry of its own term, and its replica is not out of use for damage or a rebuild.
    package let isLeader: Bool
    package let hasLeader: Bool
    package let term: UInt64
    package let voterCount: Int
    package let progress: Progress
}

extension RaftHost {
    /// In the order of ``ranges``. Does not wait for the loop.
    package var groupMetrics: [RaftGroupMetrics] {
        ranges.compactMap { handles[$0] }.map { handle in
            let state = handle.state
            return RaftGroupMetrics(
                range: handle.range, isLeader: state.isServing, hasLeader: state.leader != nil,
                term: state.term, voterCount: state.voters.count,
                progress: handle.progress.withLock { $0 })
        }
    }
}

extension GroupRunner {
    func sampleProgress() {
        let status = withNode { $0.status }
        let commit = status.commit.rawValue
        let slowest = status.peers.filter(\.isVoter).map(\.match.rawValue).min() ?? commit
        let applied = applied.index.rawValue
        handle.progress.withLock {
            $0.commitIndex = commit
            $0.appliedIndex = applied
            $0.replicationLag = status.role == .leader ? commit - min(commit, slowest) : nil
        }
    }

    func countElections(from before: GroupHandle.Published, to state: GroupHandle.Published) {
        let hasCampaigned = withNode { $0.role == .candidate || $0.role == .leader }
        handle.progress.withLock {
            if hasCampaigned, state.term > before.term { $0.elections += 1 }
            guard state.leader != nil, state.term > $0.lastTermWithLeader else { return }
            $0.lastTermWithLeader = state.term
            $0.leaderChanges += 1
        }
    }
}
