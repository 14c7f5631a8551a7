import Core

/// The part of a coordinator's readiness check that concerns one Raft group. Pure.
///
/// A rolling replacement waits for each new coordinator to be ready before it stops the next. If
/// the one just stopped were still a voter, the group might then lose its quorum.
struct GroupReadiness {
    /// How long a caught-up learner waits for a promotion that is not needed to replace a failed
    /// voter. The wait is bounded, so that a leader that does not promote it cannot stall a
    /// refresh.
    static let promotionWaitMilliseconds: UInt64 = 20_000

    let me: NodeID
    let coordinators: [NodeID: VoterPlan.Coordinator]
    /// The minimum number of voters (`BOOTSTRAP_EXPECT`).
    let expectedCount: Int

    /// - Parameter group: This coordinator's view of the group, or `nil` if it has none.
    /// - Returns: The reason why it is not ready, for operators. `nil` if it has caught up, and is
    ///   either a voter or a standby (a learner) while all voters are up.
    func problem(of range: RangeID, _ group: ConsensusState?) -> String? {
        guard let group, group.leader != nil else { return "\(range) has no known leader" }
        // A replica that has the entry that made it a member also has all earlier entries.
        let isMember = group.voters.contains(me) || group.learners[me] != nil
        guard isMember, !group.behind.contains(me) else {
            return "this coordinator's replica of \(range) is catching up"
        }
        if group.voters.contains(me) || plan(group).isComplete { return nil }
        return "\(range) is missing a voter, which this standby coordinator may have to replace"
    }

    /// Whether this coordinator is a learner that the leader is expected to promote.
    ///
    /// Coordinators that start together count each other as caught-up learners, even before the
    /// first probe and before they are learners. Otherwise both would report ready as standbys just
    /// before their promotion.
    func awaitsPromotion(in group: ConsensusState) -> Bool {
        guard !group.voters.contains(me) else { return false }
        var plan = plan(group)
        for (node, coordinator) in coordinators
        where !group.voters.contains(node) && [.healthy, .suspect].contains(coordinator.health) {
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
