import ClusterView
import Core

/// Decides whether a coordinator's machine can be terminated safely. Its disk is lost with it, so
/// each Raft group loses a vote and a replica.
struct Departure {
    let me: NodeID
    /// Each node's liveness, as reported by the system range's leader. A coordinator sets
    /// `refusesWrites` to announce that it is departing.
    let liveness: [NodeID: ClusterState.Liveness]

    /// The nodes that stay up and caught up after this one has left (see `stays`).
    var staying: Set<NodeID> { Set(liveness.keys.filter { $0 != me && stays($0) }) }

    /// - Returns: Why terminating this node now would stall the cluster or lose data, or `nil` if
    ///   it is safe.
    func blocker(_ consensus: any Consensus) async -> String? {
        let led = consensus.ranges.count { consensus.isLeader($0) }
        if led > 0 { return "it leads \(led) ranges" }
        guard liveness[me]?.refusesWrites == true else {
            return "the cluster has not yet received its shutdown notice"
        }
        for range in consensus.ranges {
            guard let group = await consensus.state(of: range), group.leader != nil else {
                return "\(range) has no known leader"
            }
            if let reason = blocker(in: range, group.voters) { return reason }
        }
        return nil
    }

    private func blocker(in range: RangeID, _ voters: [NodeID]) -> String? {
        guard voters.contains(me) else { return nil }
        let others = voters.count { $0 != me && stays($0) }
        if others > voters.count / 2 { return nil }
        return "without it only \(others) of the \(voters.count) voters of \(range) remain, "
            + "which is not a quorum"
    }

    /// Whether `node` will still contribute to a quorum after this one has left. A node that is
    /// catching up does not count: it lacks the latest writes, of which this node may have the only
    /// other copy.
    ///
    /// If several coordinators depart at once, the one with the lowest id leaves first, and the
    /// others stay until it is replaced. A node that was cleared to leave has sent its shutdown
    /// notice, so it is no longer up, whatever its id.
    private func stays(_ node: NodeID) -> Bool {
        guard let known = liveness[node], known.state == .up, !known.isBehind else { return false }
        return !known.refusesWrites || node > me
    }
}
