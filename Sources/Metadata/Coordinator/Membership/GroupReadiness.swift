import Core

/// Whether a coordinator does its part in a group. Pure. Whoever replaces coordinators one after
/// the other waits for it: a group that still needs the vote of the one before may not outlive the
/// next.
struct GroupReadiness {
    /// How long a caught-up learner waits for a promotion that no failure calls for. A leader that
    /// runs an older release never makes it.
    static let promotionWaitMilliseconds: UInt64 = 20_000

    let me: NodeID
    let coordinators: [NodeID: VoterPlan.Coordinator]
    /// BOOTSTRAP_EXPECT.
    let expectedCount: Int

    /// - Parameter group: As this coordinator knows it; `nil` where it knows nothing.
    /// - Returns: Why not, for operators; `nil` where it has all and votes, or stands by while all
    ///   voters are up.
    func problem(of range: RangeID, _ group: ConsensusState?) -> String? {
        guard let group, group.leader != nil else { return "\(range) has no known leader" }
        // The entry that made it a member comes with all that was there by then.
        let isMember = group.voters.contains(me) || group.learners[me] != nil
        guard isMember, !group.behind.contains(me) else {
            return "this coordinator's replica of \(range) is catching up"
        }
        if group.voters.contains(me) || plan(group).isComplete { return nil }
        return "\(range) is missing a voter, which this standby coordinator may have to replace"
    }

    /// Whether this coordinator is a learner that the leader is expected to promote.
    ///
    /// Coordinators that start together count each other, also before the first probe and before
    /// they are learners. Otherwise both would be ready as standbys just before their promotion.
    func awaitsPromotion(in group: ConsensusState) -> Bool {
        guard !group.voters.contains(me) else { return false }
        var plan = plan(group)
        for (node, coordinator) in coordinators
        where !group.voters.contains(node) && [.healthy, .silent].contains(coordinator.health) {
            plan.coordinators[node]?.health = .healthy
            plan.learners[node] = true
        }
        return plan.preferredVoters.contains(me)
    }

    /// Only the leader knows which learners have caught up: assume that all have.
    private func plan(_ group: ConsensusState) -> VoterPlan {
        VoterPlan(
            voters: group.voters, learners: group.learners.mapValues { _ in true },
            coordinators: coordinators, expectedCount: expectedCount)
    }
}
