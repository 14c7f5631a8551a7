import AdminAPI
import ClusterView
import Messages

extension ClusterState {
    /// The nodes that an operator means by a node name, a UUID or a ``DiskName``. A machine's name
    /// selects its storage nodes. A replacement may have the same name or path as a lost node; the
    /// node that is in use is then chosen.
    ///
    /// - Parameter withLostDisks: Whether a machine's name includes its lost disks.
    func nodes(named name: String, withLostDisks: Bool = false) -> [Node] {
        let known = nodes.values.filter { $0.membership != .left }.sorted { $0.id < $1.id }
        let named = known.filter { $0.name == name || "\($0.id)" == name }
        let selector = DiskName(name)
        let ofMachine = nodes(ofMachine: name)
        let disks = known.filter { node in
            node.role == .storage
                && (selector.matches(machine: node.machine, disk: node.disk)
                    || ofMachine.contains { $0.id == node.id })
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

    /// The nodes of the process with this `NODE_ID`, if it has several roles or disks. The name of
    /// any other process is that of its node.
    func nodes(ofMachine name: String) -> [Node] {
        let machines = machineNames
        return nodes.values.filter {
            $0.membership != .left && $0.name != name && machines.belongs($0.member, to: name)
        }.sorted { $0.id < $1.id }
    }

    var machineNames: MachineNames { MachineNames(nodes.values.map(\.member)) }
}

extension ClusterState.Node {
    var member: MachineNames.Member {
        MachineNames.Member(name: name, role: role.rawValue, address: address, machine: machine)
    }
}
