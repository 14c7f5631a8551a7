import ClusterView
import Core
import Logging
import NIOCore

/// Brings the membership of the groups that this node leads where ``VoterPlan`` wants it.
struct VoterKeeper: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let probes: CoordinatorProbes
    /// BOOTSTRAP_EXPECT.
    let expectedCount: Int
    let clocks: any Clocks
    let paced: PacedClocks
    let logger: Logger

    static let pause = Duration.seconds(1)
    static let changeDeadline = TimeAmount.seconds(5)
    /// Steps for one group in one round: a replacement follows a removal without a pause.
    static let stepsMax = 4

    /// Goes on until cancelled.
    func run() async throws {
        var lastHealth: [NodeID: VoterPlan.Health] = [:]
        var isSettled = false
        while !Task.isCancelled {
            // Probes count rounds as time, so a round may only vary while there is no peer.
            if mirror.state.cluster != nil, mirror.state.isOneProcess {
                try await paced.tick(every: Self.pause)
            } else {
                try await clocks.tick(every: Self.pause)
            }
            await probes.probe(mirror.state)
            let health = probes.coordinators(of: mirror.state).mapValues(\.health)
            if exchange(&lastHealth, with: health) == health, isSettled, paced.mode == .idle {
                continue
            }
            isSettled = true
            for range in consensus.ranges where consensus.isLeader(range) {
                for _ in 0..<Self.stepsMax {
                    guard await step(range, &isSettled) else { break }
                }
            }
        }
    }

    /// - Parameter isSettled: Cleared if a step may become due without an event.
    /// - Returns: Whether the membership has changed.
    private func step(_ range: RangeID, _ isSettled: inout Bool) async -> Bool {
        guard let group = await consensus.state(of: range), group.isLeader else { return false }
        let state = mirror.state
        var coordinators = probes.coordinators(of: state)
        // Before the founders are in the catalogue nobody is taken for removed.
        guard group.voters.allSatisfy({ coordinators[$0] != nil }) else { return false }
        // Who answers and lacks entries is as good as nobody for a majority.
        for voter in group.behind where coordinators[voter]?.health == .healthy {
            coordinators[voter]?.health = .silent
        }
        let step = VoterPlan(
            voters: group.voters, learners: group.learners, coordinators: coordinators,
            expectedCount: expectedCount
        ).next
        if step != .none || !group.behind.isEmpty || group.learners.values.contains(false) {
            isSettled = false
        }
        guard let (change, node) = Self.describe(step, in: group) else { return false }
        let isDone = await consensus.change(
            range, step, deadline: consensus.commitDeadline(Self.changeDeadline))
        logger.notice(
            isDone ? "Raft membership changed" : "Raft membership change failed; retrying",
            metadata: [
                "range": "\(range)", "step": "\(change)",
                "node": "\(state.nodes[node]?.label ?? "unknown") \(node)",
            ])
        return isDone
    }

    private static func describe(
        _ step: VoterPlan.Step, in group: ConsensusState
    ) -> (change: String, node: NodeID)? {
        switch step {
        case .none: nil
        case .addLearner(let node): ("add learner", node)
        case .promote(let node): ("promote to voter", node)
        case .remove(let node):
            (group.voters.contains(node) ? "remove voter" : "remove learner", node)
        }
    }
}
