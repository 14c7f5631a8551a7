import ClusterView
import Core

/// What a coordinator whose machine is about to go is still needed for. Its disk goes too, and with
/// it a vote and a copy of each group.
struct Departure {
    let me: NodeID
    /// As the system range's leader tells it.
    let liveness: [NodeID: ClusterState.Liveness]

    /// Nodes that others may count on when it is gone.
    var staying: Set<NodeID> { Set(liveness.keys.filter { $0 != me && stays($0) }) }

    /// - Returns: What others would wait for, or lose, if it went now; `nil` where it may go.
    func obstacle(_ consensus: any Consensus) async -> String? {
        let led = consensus.ranges.count { consensus.isLeader($0) }
        if led > 0 { return "it leads \(led) ranges" }
        guard liveness[me]?.refusesWrites == true else {
            return "the cluster has not yet received its shutdown notice"
        }
        for range in consensus.ranges {
            guard let group = await consensus.state(of: range), group.leader != nil else {
                return "\(range) has no known leader"
            }
            if let obstacle = obstacle(in: range, group.voters) { return obstacle }
        }
        return nil
    }

    private func obstacle(in range: RangeID, _ voters: [NodeID]) -> String? {
        guard voters.contains(me) else { return nil }
        let others = voters.count { $0 != me && stays($0) }
        if others > voters.count / 2 { return nil }
        return "without it only \(others) of the \(voters.count) voters of \(range) remain, "
            + "which is not a quorum"
    }

    /// Who has yet to catch up has no copy of what was written last, and the copy here may be the
    /// only other one.
    ///
    /// Of several that leave the one with the lowest id goes first, and the others stay until it is
    /// replaced. One that may go has said goodbye: it is not up any more, whatever its id.
    private func stays(_ node: NodeID) -> Bool {
        guard let known = liveness[node], known.state == .up, !known.isBehind else { return false }
        return !known.refusesWrites || node > me
    }
}
