import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore

/// Raises the feature version, which enables a release's new features once all nodes support them.
/// It does so as ``UpgradePlan`` allows: at once up to ``FeatureVersion/floor``, and beyond that
/// after the waiting period, or when an operator finalizes the upgrade. It acts on the system
/// range's leader.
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

    /// The highest version at which a new cluster begins.
    private var newClusterVersionMax: Int {
        let environment = ProcessInfo.processInfo.environment
        guard environment["DST_TESTS"] != nil,
            let version = environment[FeatureVersion.testVariable].flatMap({ Int($0) })
        else { return newest }
        return min(max(version, FeatureVersion.floor), newest)
    }

    /// Runs until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            let active = consensus.featureVersion(of: .system)
            let isNew = active == 1 && consensus.isLeader(.system)
            try await clocks.tick(every: isNew ? Self.newClusterPause : Self.pause)
            if active < newest { await step() }
            if active >= FeatureVersion.floor { await raiseRangesBelowFloor() }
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
    /// - Returns: Why it was not raised, or `nil` on success.
    func finalize() async -> String? {
        guard let plan = await plan() else { return "the leader changed: try again" }
        if plan.target == plan.active { return nil }
        guard plan.blockers.isEmpty else {
            return "these nodes do not support feature version \(plan.target): "
                + "\(mirror.state.names(of: plan.blockers)). Upgrade them, or remove them if they "
                + "are gone"
        }
        return await raise(to: min(plan.target, newest))
    }

    func step() async {
        guard let plan = await plan(), let version = await dueVersion(by: plan),
            let problem = await raise(to: version)
        else { return }
        logger.info(
            "cannot raise the feature version yet; retrying", metadata: ["reason": "\(problem)"])
    }

    /// Also starts or resets the waiting period.
    ///
    /// - Returns: The version to raise now, if any.
    private func dueVersion(by plan: UpgradePlan) async -> Int? {
        guard plan.active >= FeatureVersion.floor else {
            return plan.versionFromBelowFloor.map { min($0, newClusterVersionMax) }
        }
        let version = min(plan.supported, newest)
        let now = clocks.wall.milliseconds
        // Once one range has the new version, no node can be downgraded any more, so raise the
        // version of the others without waiting.
        let hasBegun = consensus.ranges.contains { consensus.featureVersion(of: $0) >= version }
        let isDue = plan.finalizationTime(after: waitMilliseconds).map { $0 <= now } ?? false
        if version > plan.active, hasBegun || isDue { return version }
        await nodes.recordUpgradeReady(since: version > plan.active ? plan.readySince ?? now : 0)
        return nil
    }

    /// A data range can be below the system range if an earlier release restored a backup that was
    /// taken during a raise. Its own leader raises it, and tries again at the next step.
    private func raiseRangesBelowFloor() async {
        for range in consensus.ranges
        where consensus.isLeader(range)
            && consensus.featureVersion(of: range) < FeatureVersion.floor
        {
            _ = await SystemProposal.propose(range, consensus, clocks, logger) {
                $0.raiseFeatureVersion.version = UInt32(FeatureVersion.floor)
            }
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
            members: members, stopped: Set(liveness.filter { $0.value.state == .stopped }.keys),
            running: await nodes.running)
    }

    /// - Returns: Why the change failed or is unconfirmed, or `nil` on success.
    private func raise(to version: Int) async -> String? {
        let isNew: Bool = consensus.featureVersion(of: .system) == 1
        let command = ProtoRaiseFeatureVersion.with {
            $0.version = UInt32(version)
            if isNew { $0.undoWindowMs = newClusterUndoMilliseconds }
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
