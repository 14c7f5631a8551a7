import ClusterView
import Core

/// Decides when a change of `REPAIR_DELAY`, the time without a heartbeat after which a node is
/// marked lost, takes effect (decision 16). Pure. ``NodeController`` creates one for each term that
/// it leads.
package struct RepairDelayPlan: Sendable {
    private var delay: Int64 = 0
    /// When this leader first saw the current delay.
    private var seenAt: UInt64 = 0
    /// Whether the cluster may have had a different delay before.
    private var wasChanged = false

    package init() {}

    package mutating func observe(_ state: ClusterState, now: UInt64) {
        wasChanged = state.wasRepairDelayChanged
        guard state.repairDelayMilliseconds != delay else { return }
        delay = state.repairDelayMilliseconds
        seenAt = now
    }

    /// How long a node must have been without a heartbeat to be marked lost.
    ///
    /// An isolated storage node may not know of the change. Its write lease, the time for which it
    /// accepts chunks without contact with the leader, may then still be based on a longer delay.
    /// That lease has expired once the node's last heartbeat, or the change, is older than the
    /// longest possible lease.
    package func lostAfterMilliseconds(of role: NodeRole, now: UInt64) -> UInt64 {
        let lease = UInt64(RepairDelay.writeLeaseMillisecondsMax)
        let mayBeUnaware = role == .storage && wasChanged && now < seenAt + lease
        return max(UInt64(clamping: delay), mayBeUnaware ? lease : 0)
    }

    /// The coordinators' `REPAIR_DELAY`, if all live ones have the same and it has not been applied
    /// yet.
    package static func newSetting(
        in state: ClusterState, _ liveness: [NodeID: Liveness.Entry]
    ) -> Int64? {
        let members = state.nodes.values.filter { $0.role == .coordinator && $0.isMember }
        let settings = Set(
            members.compactMap { node -> Int64? in
                // A coordinator that has not reported yet counts as 0, which postpones the
                // decision.
                guard let entry = liveness[node.id] else { return 0 }
                return entry.state == .down || entry.state == .stopped
                    ? nil : entry.report.repairDelayMilliseconds
            })
        guard settings.count == 1, let setting = settings.first,
            RepairDelay.milliseconds.contains(setting),
            setting != state.configuredRepairDelayMilliseconds
        else { return nil }
        return setting
    }
}
