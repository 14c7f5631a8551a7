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
        guard let leader = survey.leader, leader.hasUpgrade else { return nil }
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
        let status = leader.upgrade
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
