import ClusterView
import Core

/// Decides how far the feature version may rise, and when. The feature version gates a release's
/// new features until all nodes support them. Pure; used by ``UpgradeController``.
struct UpgradePlan {
    /// The system range's version, which is raised last.
    let active: Int
    /// The newest version that each counted node supports. `init` decides which nodes count.
    let versions: [NodeID: Int]
    /// Since when all of them have supported a newer version, from the coordinators' records; `nil`
    /// if no record has a time.
    let readySince: Int64?
    /// The newest version that all running nodes support.
    private let supportedByRunning: Int

    /// - Parameters:
    ///   - members: The voters and learners of all groups: they apply entries even when lost.
    ///   - stopped: Nodes that have sent a shutdown notice.
    ///   - running: Nodes that are not known to be down or stopped.
    init(
        active: Int, nodes: [ClusterState.Node], members: Set<NodeID>, stopped: Set<NodeID>,
        running: [ClusterState.Node]
    ) {
        supportedByRunning = running.map(\.featureVersionMax).min() ?? 1
        self.active = active
        let counted = nodes.filter { node in
            if members.contains(node.id) { return true }
            // A stopped gateway holds nothing, and is refused if it returns with an old binary.
            if node.role == .gateway, stopped.contains(node.id) { return false }
            return node.membership == .member || node.membership == .draining
        }
        // A group member without a catalogue record counts as supporting only version 1.
        var versions = Dictionary(uniqueKeysWithValues: members.map { ($0, 1) })
        for node in counted { versions[node.id] = node.featureVersionMax }
        self.versions = versions
        readySince = counted.map(\.upgradeReadyMilliseconds).filter { $0 > 0 }.min()
    }

    /// The newest version that all counted nodes support.
    var supported: Int {
        let all = versions.values
        return (Mutation.isOnForTest(.versionRaisedEarly) ? all.max() : all.min()) ?? 1
    }

    /// The newest version that any of them supports.
    var target: Int { max(active, versions.values.max() ?? 1) }

    /// The nodes that do not support ``target``.
    var blockers: [NodeID] { versions.filter { $0.value < target }.keys.sorted() }

    /// Version 1 is that of a cluster that has just formed, which has nothing to roll back to.
    var isNewCluster: Bool { active == 1 }

    /// The version to which a cluster below the floor rises at once; `nil` while a running node
    /// does not support the floor. Other nodes do not count, because the cluster serves nothing
    /// until then, so an operator could not remove them.
    var versionFromBelowFloor: Int? {
        guard supportedByRunning >= FeatureVersion.floor else { return nil }
        return isNewCluster ? supportedByRunning : FeatureVersion.floor
    }

    /// - Parameter wait: The waiting period (`UPGRADE_FINALIZE_AFTER`) in milliseconds; `nil` if
    ///   only an operator may raise the version.
    /// - Returns: When the version rises automatically; `nil` if that is not scheduled.
    func finalizationTime(after wait: Int64?) -> Int64? {
        guard supported > active, let readySince, let wait else { return nil }
        return readySince + wait
    }
}
