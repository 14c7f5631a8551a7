import AdminAPI
import ClusterView
import Messages

extension ClusterState {
    /// The nodes that an operator means by a node name, a UUID or a ``DiskName``. A replacement may
    /// have the same name or path as a lost node; the node that is in use is then chosen.
    ///
    /// - Parameter withLostDisks: Whether a machine's name includes its lost disks.
    func nodes(named name: String, withLostDisks: Bool = false) -> [Node] {
        let known = nodes.values.filter { $0.membership != .left }.sorted { $0.id < $1.id }
        let named = known.filter { $0.name == name || "\($0.id)" == name }
        let selector = DiskName(name)
        let disks = known.filter {
            $0.role == .storage && selector.matches(machine: $0.machine, disk: $0.disk)
        }
        if let node = named.first(where: { $0.membership != .lost }) { return [node] }
        if disks.isEmpty { return Array(named.prefix(1)) }
        let active = disks.filter { $0.membership != .lost }
        guard selector.isWholeMachine else {
            // After a change of mount points, a missing disk still has its former path.
            let up = active.filter { liveness[$0.id]?.state == .up }
            return Array((up + active + disks).prefix(1))
        }
        return withLostDisks || active.isEmpty ? disks : active
    }
}
