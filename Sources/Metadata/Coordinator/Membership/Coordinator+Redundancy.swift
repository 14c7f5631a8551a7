import ClusterView
import Core

extension Coordinator {
    /// For a ready coordinator: `nil` once the others know that it has caught up, and so can hand
    /// over leadership to it when they stop.
    package var redundancyObstacle: String? {
        follower.state.rejoinObstacle(of: configuration.me.node)
    }

    var hasQuorum: Bool {
        follower.isFresh
            && running.withLock { $0 }?.memberships.allSatisfy { $0.leader != nil } == true
    }

    /// The voters of each range; `nil` unless this coordinator is an up-to-date member of all.
    package var currentVoters: [[NodeID]]? {
        guard hasQuorum, let consensus = running.withLock({ $0 }), !consensus.isBehind else {
            return nil
        }
        let voters: [[NodeID]] = consensus.memberships.map(\.voters)
        return voters.contains([]) ? nil : voters
    }
}
