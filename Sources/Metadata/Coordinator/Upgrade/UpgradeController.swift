import ClusterView
import Core
import Logging
import Messages
import NIOCore

/// Raises the feature version, which enables a release's new features once all nodes support them.
/// It does so as ``UpgradePlan`` allows: after the waiting period, or when an operator finalizes
/// the upgrade. It acts only on the system range's leader.
///
/// The feature version of the data ranges is raised before that of the system range. Nodes go by
/// the system range's version, so they never send a command to a range that would refuse it.
struct UpgradeController: Sendable {
    let consensus: any Consensus
    /// This node's in-memory copy of the system range.
    let mirror: SystemMirror
    let nodes: NodeController
    let client: LeaderClient
    /// The newest version that this binary supports.
    let newest: Int
    /// How long all nodes must have supported a newer version before it is enabled
    /// (`UPGRADE_FINALIZE_AFTER`); `nil` to wait for an operator.
    let waitMilliseconds: Int64?
    /// The undo window that a new cluster begins with. An upgraded one begins without.
    var newClusterUndoMilliseconds: Int64 = 0
    let clocks: any Clocks
    let logger: Logger

    static let pause = Duration.seconds(1)
    static let newClusterPause = Duration.milliseconds(100)

    /// Runs until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            let active = consensus.featureVersion(of: .system)
            let isNew = active == 1 && consensus.isLeader(.system)
            try await clocks.tick(every: isNew ? Self.newClusterPause : Self.pause)
            if active < newest { await step() }
        }
    }

    /// - Returns: `nil` unless this node leads the system range.
    func status() async -> ProtoUpgradeStatus? {
        guard let plan = await plan() else { return nil }
        return .with {
            $0.activeVersion = UInt32(plan.active)
            $0.targetVersion = UInt32(plan.target)
            $0.blockers = plan.blockers.map(\.data)
            $0.finalizeAtMs = plan.finalizationTime(after: waitMilliseconds) ?? 0
        }
    }

    /// Raises the version now; does nothing if it is the newest already.
    ///
    /// - Parameter isForced: Raise it even if that shuts out nodes with an older binary.
    /// - Returns: Why it was not raised, or `nil` on success.
    func finalize(isForced: Bool = false) async -> String? {
        guard let plan = await plan() else { return "the leader changed: try again" }
        if plan.target == plan.active { return nil }
        guard plan.blockers.isEmpty || isForced else {
            return "these nodes do not support feature version \(plan.target): "
                + "\(mirror.state.names(of: plan.blockers)). Upgrade them, or remove them if they "
                + "are gone"
        }
        return await raise(to: min(plan.target, newest))
    }

    private func step() async {
        guard let plan = await plan() else { return }
        let version = min(plan.supported, newest)
        let now = clocks.wall.milliseconds
        guard version > plan.active else { return await nodes.recordUpgradeReady(since: 0) }
        // Once one range has the new version, no node can be downgraded any more, so raise the
        // version of the others without waiting.
        let hasBegun = consensus.ranges.contains { consensus.featureVersion(of: $0) >= version }
        let isDue = plan.finalizationTime(after: waitMilliseconds).map { $0 <= now } ?? false
        guard plan.isNewCluster || hasBegun || isDue else {
            return await nodes.recordUpgradeReady(since: plan.readySince ?? now)
        }
        if let problem = await raise(to: version) {
            logger.info(
                "cannot raise the feature version yet; retrying",
                metadata: ["reason": "\(problem)"])
        }
    }

    /// - Returns: `nil` if this node does not lead the system range, or does not know the cluster
    ///   or a Raft group's members yet.
    private func plan() async -> UpgradePlan? {
        guard let liveness = await nodes.currentEntries, mirror.state.cluster != nil else {
            return nil
        }
        var members: Set<NodeID> = []
        for range in consensus.ranges {
            guard let group = await consensus.state(of: range) else { return nil }
            members.formUnion(group.voters + group.learners.keys)
        }
        return UpgradePlan(
            active: consensus.featureVersion(of: .system), nodes: Array(mirror.state.nodes.values),
            members: members, stopped: Set(liveness.filter { $0.value.state == .stopped }.keys))
    }

    /// - Returns: Why the change failed or is unconfirmed, or `nil` on success.
    private func raise(to version: Int) async -> String? {
        let isNew: Bool = consensus.featureVersion(of: .system) == 1
        let command = ProtoRaiseFeatureVersion.with {
            $0.version = UInt32(version)
            if isNew, version >= FeatureVersion.undo {
                $0.undoWindowMs = newClusterUndoMilliseconds
            }
        }
        for range in consensus.ranges where range != .system {
            guard consensus.featureVersion(of: range) < version else { continue }
            if let problem = await raise(range, by: command) { return problem }
        }
        let result = await SystemProposal.propose(consensus, clocks, logger) {
            $0.raiseFeatureVersion = command
        }
        guard let result, result.failure == .none else {
            return "the system range did not confirm the new feature version: try again"
        }
        await mirror.waitFor(revision: result.revision)
        logger.log(
            level: isNew ? .debug : .notice,
            "feature version raised: nodes with older binaries can no longer join",
            metadata: ["version": "\(version)"])
        return nil
    }

    private func raise(_ range: RangeID, by raise: ProtoRaiseFeatureVersion) async -> String? {
        var random = Randomness.system
        let command = ProtoRangeCommand.with {
            $0.id = CommandID.random(using: &random).data
            $0.timeMs = clocks.wall.milliseconds
            $0.raiseFeatureVersion = raise
        }
        do {
            let result: ProtoRangeResult = try await client.propose(
                command, to: range,
                deadline: consensus.commitDeadline(NodeController.proposeDeadline))
            return result.failure == .none ? nil : result.failure.summary(result.detail)
        } catch {
            return "\(error)"
        }
    }
}

extension ClusterState {
    /// For messages: node names, or ids where the catalogue has none.
    func names(of ids: some Sequence<NodeID>) -> String {
        ids.map { nodes[$0]?.name ?? "\($0)" }.sorted().joined(separator: ", ")
    }
}
