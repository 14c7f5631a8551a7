import Core
import Raft

/// Chooses the next membership change of one Raft group. Pure. The group's leader calls it
/// repeatedly and makes one single-server change at a time (Raft thesis §4.1). It keeps no state
/// between steps, so any later leader can continue.
///
/// Rules (decision 33):
/// - The number of voters is the largest odd number of healthy, caught-up coordinators, at most
///   ``votersMax``.
/// - A new coordinator is a learner until it has caught up (Raft thesis §4.2.1). Further learners
///   are added meanwhile, since it may never catch up. A coordinator that is not needed as a voter
///   stays a learner, so that it already has a replica when it is needed (decision 18).
/// - A voter that is down or lost is removed once a learner has caught up, and the learner is
///   promoted after that. The group thus never depends on a replacement that may fail as well
///   (decision 13).
/// - Without a replacement the group shrinks, but not below three voters or ``expectedCount``.
/// - Voters share a machine only while there are fewer than three machines, and there are then at
///   most three voters.
/// - Voters are spread over zones. A group of five prefers the newest coordinators.
/// - Changes are made only while a majority of the voters is healthy. Otherwise an operator must
///   decide.
package struct VoterPlan: Equatable, Sendable {
    package enum Health: Equatable, Sendable {
        case healthy
        /// Missed a probe, or lags behind the log. It does not count as healthy, but is not
        /// replaced yet.
        case suspect
        /// Shut down, or missed several probes in a row. A learner may replace it as a voter.
        case down
        /// Marked lost: no heartbeat within the `REPAIR_DELAY` setting.
        case lost
        /// Removed by an operator. It leaves the group even if there is no replacement.
        case left
    }

    package struct Coordinator: Equatable, Sendable {
        package var health: Health
        package var zone: String
        package var joinedMilliseconds: Int64
        /// Empty if the coordinator does not share its machine with others.
        package var machine = ""

        package init(_ health: Health, zone: String, joinedMilliseconds: Int64) {
            self.health = health
            self.zone = zone
            self.joinedMilliseconds = joinedMilliseconds
        }
    }

    package enum Step: Equatable, Sendable {
        case none
        case addLearner(NodeID)
        case promote(NodeID)
        /// From one voter to three. See `MembershipChange.promotePair`.
        case promotePair(NodeID, NodeID)
        case remove(NodeID)
    }

    package static let votersMax = 5
    /// The smallest group that tolerates a failure.
    private static let faultTolerantCount = 3

    package var voters: [NodeID]
    /// Learners and whether each has caught up with the log.
    package var learners: [NodeID: Bool]
    /// All coordinators of the catalogue.
    package var coordinators: [NodeID: Coordinator]
    /// `BOOTSTRAP_EXPECT`. Only an operator can take the group below this number of voters.
    package var expectedCount: Int

    package init(
        voters: [NodeID], learners: [NodeID: Bool], coordinators: [NodeID: Coordinator],
        expectedCount: Int
    ) {
        self.voters = voters.sorted()
        self.learners = learners
        self.coordinators = coordinators
        self.expectedCount = expectedCount
    }

    /// The next step by single-server changes alone, which take one voter to three by way of two.
    /// `VoterController` uses ``nextWithoutTwoVoters``, which builds on this.
    package var next: Step {
        guard healthyVoters.count * 2 > voters.count else { return .none }
        if let gone = learners.keys.sorted().first(where: isGone) { return .remove(gone) }
        if let gone = voters.first(where: { health($0) == .left }) { return .remove(gone) }
        let change = healthyVoters.count == voters.count ? adjustment : repair
        return change ?? newcomer.map { .addLearner($0) } ?? .none
    }

    /// Like ``next``, except that a group with one voter promotes two learners at once, because two
    /// voters tolerate no failure. A learner that goes down while it waits for that is removed, so
    /// that the membership shows which replicas exist. It is added again when it responds.
    package var nextWithoutTwoVoters: Step {
        let step: Step = next
        if step == .none, voters.count == 1, learners.count > 1,
            let down = learners.keys.sorted().first(where: { health($0) == .down })
        {
            return .remove(down)
        }
        guard case .promote(let first) = step, voters.count == 1,
            let second = preferredVoters.first(where: { $0 != first && !voters.contains($0) })
        else { return step }
        return .promotePair(first, second)
    }

    /// Whether every voter is healthy and no replacement is half done.
    package var isComplete: Bool { healthyVoters.count == voters.count && !hasVacancy }

    /// The coordinators that should vote, best first: spread over zones, then the newest. An
    /// instance refresh (a cloud's replacement of all machines of a group) that doubles a group of
    /// three stops all old coordinators together, so the new ones must be the majority of the five.
    /// A smaller group keeps its current voters.
    package var preferredVoters: [NodeID] {
        let count = wantedCount
        var candidates = eligible(healthyVoters + readyLearners)
        var chosen: [NodeID] = []
        func rank(_ node: NodeID) -> (Int, Int, Int64, NodeID) {
            let coordinator = coordinators[node]
            let sameZone = chosen.count { coordinators[$0]?.zone == coordinator?.zone }
            let isIncumbent = count < Self.votersMax && voters.contains(node)
            return (-sameZone, isIncumbent ? 1 : 0, coordinator?.joinedMilliseconds ?? 0, node)
        }
        while chosen.count < count, let best = candidates.max(by: { rank($0) < rank($1) }) {
            chosen.append(best)
            candidates.removeAll { $0 == best }
        }
        return chosen
    }

    /// The next change of voters while some voter is not healthy.
    private var repair: Step? {
        // Adding a voter to a group of even size does not raise its quorum.
        if hasVacancy, let promotion { return promotion }
        let lost = voters.filter { health($0) == .lost }
        let failed = lost + voters.filter { health($0) == .down }
        guard let first = failed.first else { return nil }
        if !readyLearners.isEmpty { return .remove(first) }
        guard voters.count > floorCount else { return nil }
        // While the group tolerates another failure, a voter that is down may just be restarting.
        let toleratesFailure = (voters.count - failed.count - 1) * 2 > voters.count
        return lost.isEmpty && toleratesFailure ? nil : .remove(first)
    }

    /// The next change of voters while all of them are healthy.
    private var adjustment: Step? {
        let preferred = preferredVoters
        let removal = voters.first { !preferred.contains($0) }.map(Step.remove)
        if voters.count < wantedCount { return promotion }
        if voters.count > wantedCount {
            // Do not shrink the group just because a coordinator lags for a moment.
            let present = voterCount(
                for: coordinators.keys.filter { [.healthy, .suspect].contains(health($0)) })
            let justified = max(present, minimumCount)
            return voters.count > justified ? removal : nil
        }
        // Swapping a healthy voter passes through four voters, never through two, which tolerate no
        // failure. (`repair` does pass through two: it removes a failed voter first.)
        return voters.count < Self.votersMax ? promotion : removal
    }

    private var promotion: Step? {
        preferredVoters.first { !voters.contains($0) }.map(Step.promote)
    }

    /// Whether the group has an even number of voters and should have more, as between the removal
    /// of a voter and the promotion of its replacement.
    private var hasVacancy: Bool { voters.count.isMultiple(of: 2) && voters.count < wantedCount }

    /// A healthy coordinator to add as a learner, if the group has space for one.
    private var newcomer: NodeID? {
        guard voters.count + learners.count < RaftLimits.membersMax else { return nil }
        return coordinators.keys.sorted().first {
            health($0) == .healthy && !voters.contains($0) && learners[$0] == nil
        }
    }

    private var healthyVoters: [NodeID] { voters.filter { health($0) == .healthy } }

    private var readyLearners: [NodeID] {
        learners.filter { $0.value && health($0.key) == .healthy }.keys.sorted()
    }

    /// The target number of voters: what the healthy, caught-up members justify, but at least
    /// ``floorCount``.
    private var wantedCount: Int {
        max(voterCount(for: healthyVoters + readyLearners), floorCount)
    }

    /// Keeps only the oldest coordinator of each machine, so that all ranges choose the same one.
    private func onePerMachine(_ nodes: [NodeID]) -> [NodeID] {
        func rank(_ node: NodeID) -> (Int64, NodeID) {
            (coordinators[node]?.joinedMilliseconds ?? 0, node)
        }
        return nodes.filter { node in
            guard let machine = coordinators[node]?.machine, !machine.isEmpty else { return true }
            return !nodes.contains { coordinators[$0]?.machine == machine && rank($0) < rank(node) }
        }
    }

    /// The nodes that may vote: one per machine, or all if there are fewer than three machines.
    private func eligible(_ nodes: [NodeID]) -> [NodeID] {
        let spread = onePerMachine(nodes)
        return spread.count >= Self.faultTolerantCount ? spread : nodes
    }

    /// The number of voters that these coordinators justify: one per machine, or up to three on
    /// fewer machines, rounded down to an odd number of at most ``votersMax``.
    private func voterCount(for nodes: [NodeID]) -> Int {
        let count = max(onePerMachine(nodes).count, min(nodes.count, Self.faultTolerantCount))
        return Self.odd(min(count, Self.votersMax))
    }

    /// The number of voters below which the group does not shrink by itself.
    private var minimumCount: Int { max(Self.faultTolerantCount, expectedCount) }

    /// The part of ``minimumCount`` that the group can reach: capped by its eligible voters
    /// (healthy or not) and ready learners, and rounded down to an odd number.
    private var floorCount: Int {
        Self.odd(min(eligible(voters + readyLearners).count, minimumCount))
    }

    private func health(_ node: NodeID) -> Health { coordinators[node]?.health ?? .left }

    private func isGone(_ node: NodeID) -> Bool { [.lost, .left].contains(health(node)) }

    /// The largest odd number up to `count`, at least 1.
    private static func odd(_ count: Int) -> Int {
        max(1, count.isMultiple(of: 2) ? count - 1 : count)
    }
}
