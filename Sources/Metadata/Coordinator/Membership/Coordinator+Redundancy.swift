import ClusterView
import Core

/// Checks of whether the catalogue could tolerate stopping a coordinator, as in a rolling restart.
///
/// `follower` is not a Raft follower: it long-polls the system range's leader for the cluster state
/// and each node's liveness.
extension Coordinator {
    /// Why it is too early to stop another coordinator, although this one passes its readiness
    /// check (``unreadiness()``). `nil` once the leader lists this one as up and caught up, so that
    /// the others can hand over leadership to it when they stop.
    package var redundancyBlocker: String? {
        follower.state.rejoinBlocker(of: configuration.me.node)
    }

    /// Whether this node is in contact with the system range's leader and knows a leader of every
    /// range.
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
