import AdminAPI
import ClusterView
import Core
import Logging
import Messages
import S3

/// Shows and finalizes an upgrade.
struct AdminUpgrade: AdminHandlers {
    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.upgrade.show) { _ in try await status() }
        router.on(adminAPI.upgrade.finalize) { _ in try await finalize() }
    }

    private func status() async throws -> UpgradeReport {
        guard let report = UpgradeReport(try await context.surveyWithLeader()) else {
            throw S3Error(.serviceUnavailable, "The leader is changing. Retry the request.")
        }
        return report
    }

    private func finalize() async throws -> UpgradeReport {
        let before = try await status()
        guard before.isPending else { return before }
        // Checked here as well, because a leader of release 0.1.0 does not know the request.
        guard before.blockers.isEmpty else {
            throw S3Error(
                .invalidRequest,
                "These nodes do not support feature version \(before.targetFeatureVersion): "
                    + "\(before.blockers.joined(separator: ", ")). Upgrade them, or remove them "
                    + "if they are gone.")
        }
        let revision = try await context.control(.finalizeUpgrade)
        context.logger.notice(
            "upgrade finalized by an operator",
            metadata: ["version": "\(before.targetFeatureVersion)"])
        try await context.waitUntilInEffect(revision)
        return try await status()
    }
}

extension UpgradeReport {
    /// - Returns: `nil` without a report from the leader.
    init?(_ survey: ClusterSurvey) {
        guard let leader = survey.leader else { return nil }
        // Use the leader's node records, because its decision is based on them.
        let nodes = leader.state.nodes.compactMap { ClusterState.Node($0) }
        let labels = Dictionary(nodes.map { ($0.id, $0.name) }) { first, _ in first }
        let voters = Set(leader.groups.flatMap { $0.voters + $0.learners })
        let counted = nodes.filter { node in
            if voters.contains(node.id.data) { return true }
            let isStopped = survey.state.liveness[node.id]?.state == .stopped
            if node.role == .gateway, isStopped { return false }
            return node.membership == .member || node.membership == .draining
        }
        var status = leader.upgrade
        if !leader.hasUpgrade {
            // Release 0.1.0 reports no version. A later leader omits only this, while it changes.
            guard leader.state.featureVersion == 0 else { return nil }
            let target = max(FeatureVersion.current, counted.map(\.featureVersionMax).max() ?? 0)
            status.activeVersion = UInt32(FeatureVersion.firstRelease)
            status.targetVersion = UInt32(target)
            status.blockers = counted.filter { $0.featureVersionMax < target }.map(\.id.data)
        }
        self.init(
            active: Int(status.activeVersion), target: Int(status.targetVersion),
            blockers: status.blockers.compactMap { NodeID(bytes: $0) }
                .map { labels[$0] ?? "\($0)" }.sorted(),
            finalizeAtMilliseconds: status.finalizeAtMs > 0 ? status.finalizeAtMs : nil,
            binaries: Self.binaries(of: counted))
    }

    private static func binaries(of nodes: [ClusterState.Node]) -> [Binary] {
        Dictionary(grouping: nodes) { "\($0.featureVersionMax) \($0.version)" }.values.map {
            Binary(
                version: $0[0].version, featureVersion: $0[0].featureVersionMax,
                nodes: $0.map(\.name).sorted())
        }.sorted { ($0.featureVersion, $0.version) < ($1.featureVersion, $1.version) }
    }
}
