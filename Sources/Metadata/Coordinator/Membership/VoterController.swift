import ClusterView
import Core
import Logging
import NIOCore

/// Carries out the Raft membership changes that ``VoterPlan`` chooses, in each group that this node
/// leads. Its loop also drives the probes of the other coordinators.
struct VoterController: Sendable {
    let consensus: any Consensus
    /// This node's in-memory copy of the system range, which lists the coordinators.
    let mirror: SystemMirror
    let probes: CoordinatorProbes
    /// The minimum number of voters (`BOOTSTRAP_EXPECT`).
    let expectedCount: Int
    let clocks: any Clocks
    /// Clocks whose polling intervals adapt to the cluster's activity.
    let paced: PacedClocks
    let logger: Logger

    static let pause = Duration.seconds(1)
    static let changeDeadline = TimeAmount.seconds(5)
    /// The most steps for one group in one round, so that a replacement follows a removal without a
    /// pause.
    static let stepsMax = 4
    private static let matchPause: Duration = .milliseconds(5)

    /// Runs until cancelled.
    func run() async throws {
        var lastHealth: [NodeID: VoterPlan.Health] = [:]
        var isSettled = false
        while !Task.isCancelled {
            // Failure detection counts probe rounds, so the interval may vary only while there are
            // no peers.
            if mirror.state.cluster != nil, mirror.state.isOneProcess {
                try await paced.tick(every: Self.pause)
            } else {
                try await clocks.tick(every: Self.pause)
            }
            await probes.probe(
                mirror.state,
                replies: (consensus as? any RunningConsensus)?.heartbeatReplyTimes ?? [:],
                isIdle: paced.mode == .idle)
            let health = probes.coordinators(of: mirror.state).mapValues(\.health)
            if exchange(&lastHealth, with: health) == health, isSettled, paced.mode == .idle {
                continue
            }
            isSettled = true
            var stalled: Set<NodeID> = []
            for range in consensus.ranges where consensus.isLeader(range) {
                for _ in 0..<Self.stepsMax {
                    guard await step(range, &isSettled, &stalled) else { break }
                }
            }
        }
    }

    /// - Parameter isSettled: Cleared if another step may become due. While it stays set, an idle
    ///   cluster skips planning until a coordinator's health changes.
    /// - Parameter stalled: The learners that have failed to write an entry in this round.
    /// - Returns: Whether the membership has changed, or another step may be possible.
    private func step(_ range: RangeID, _ isSettled: inout Bool, _ stalled: inout Set<NodeID>) async
        -> Bool
    {
        guard let group = await consensus.state(of: range), group.isLeader else { return false }
        let state = mirror.state
        var coordinators = probes.coordinators(of: state)
        // Wait until the founders are in the catalogue: the plan treats an unknown voter as
        // removed.
        guard group.voters.allSatisfy({ coordinators[$0] != nil }) else { return false }
        // A node that responds to probes but lacks entries does not help to commit, so do not count
        // it towards a majority.
        for voter in group.behind.union(stalled.subtracting(group.voters))
        where coordinators[voter]?.health == .healthy {
            coordinators[voter]?.health = .suspect
        }
        let step = VoterPlan(
            voters: group.voters, learners: group.learners, coordinators: coordinators,
            expectedCount: expectedCount
        ).nextWithoutTwoVoters
        if step != .none || !group.behind.isEmpty || group.learners.values.contains(false)
            || !stalled.isEmpty
        {
            isSettled = false
        }
        guard let (change, node) = Self.describe(step, in: group) else { return false }
        let unproven: [NodeID] = await failingToWrite(step.promoted, in: range)
        stalled.formUnion(unproven)
        guard unproven.isEmpty else { return true }
        let isDone = await consensus.change(
            range, step, deadline: consensus.commitDeadline(Self.changeDeadline))
        for node in [node] + step.promoted.dropFirst() {
            logger.notice(
                isDone ? "Raft membership changed" : "Raft membership change failed; retrying",
                metadata: [
                    "range": "\(range)", "step": "\(change)",
                    "node": "\(state.nodes[node]?.name ?? "unknown") \(node)",
                ])
        }
        return isDone
    }

    /// Commits an empty entry, and returns the learners that do not write it in time.
    ///
    /// A replica whose disk hangs still responds, and in an idle range it even appears caught up.
    /// So each learner must write one more entry before it is promoted.
    private func failingToWrite(_ learners: [NodeID], in range: RangeID) async -> [NodeID] {
        guard !learners.isEmpty else { return [] }
        let deadline: NIODeadline = consensus.commitDeadline(Self.changeDeadline)
        guard case .done = await consensus.propose(range, [], deadline: deadline),
            let index = await consensus.state(of: range)?.commitIndex
        else { return learners }
        while true {
            let matches: [NodeID: UInt64] = await consensus.state(of: range)?.matches ?? [:]
            let lagging: [NodeID] = learners.filter { matches[$0] ?? 0 < index }
            guard !lagging.isEmpty, consensus.now < deadline,
                (try? await clocks.sleep(for: Self.matchPause)) != nil
            else { return lagging }
        }
    }

    private static func describe(
        _ step: VoterPlan.Step, in group: ConsensusState
    ) -> (change: String, node: NodeID)? {
        switch step {
        case .none: nil
        case .addLearner(let node): ("add learner", node)
        case .promote(let node), .promotePair(let node, _): ("promote to voter", node)
        case .remove(let node):
            (group.voters.contains(node) ? "remove voter" : "remove learner", node)
        }
    }
}

extension VoterPlan.Step {
    fileprivate var promoted: [NodeID] {
        switch self {
        case .promote(let node): [node]
        case .promotePair(let first, let second): [first, second]
        case .none, .addLearner, .remove: []
        }
    }
}
