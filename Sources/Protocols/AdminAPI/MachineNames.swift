import Core

/// Finds the machine of a node: the `NODE_ID` of its process.
///
/// Only a process with `DATA_PATHS` registers that name. Any other process with all roles is
/// recognized by its nodes, which share an address and are named `NODE_ID-ROLE`.
package struct MachineNames: Sendable {
    package struct Member: Sendable {
        let name: String
        let role: String
        let address: String
        let machine: String

        /// - Parameter machine: Empty unless the node has registered one.
        package init(name: String, role: String, address: String, machine: String) {
            (self.name, self.role, self.address, self.machine) = (name, role, address, machine)
        }

        fileprivate var prefix: String? {
            name.hasSuffix("-" + role) ? String(name.dropLast(role.count + 1)) : nil
        }
    }

    private let withAllRoles: Set<String>

    /// - Parameter members: Also those that have left, since they identify the remaining roles.
    package init(_ members: [Member]) {
        let processes: [[String]: [Member]] = Dictionary(
            grouping: members.filter { $0.prefix != nil }, by: { [$0.prefix ?? "", $0.address] })
        withAllRoles = Set(processes.filter { Set($1.map(\.role)).count > 1 }.keys.map { $0[0] })
    }

    /// A process with one role and one disk is a machine of its own.
    package func machine(of member: Member) -> String {
        if !member.machine.isEmpty { return member.machine }
        return member.prefix.flatMap { withAllRoles.contains($0) ? $0 : nil } ?? member.name
    }

    package func belongs(_ member: Member, to nodeID: String) -> Bool {
        [nodeID, NodeName.shortened(nodeID)].contains(machine(of: member))
    }
}

extension ClusterReport {
    package var machineNames: MachineNames { MachineNames(nodes.map(\.member)) }
}

extension ClusterReport.Node {
    package var member: MachineNames.Member {
        MachineNames.Member(name: label, role: role, address: address, machine: machine ?? "")
    }
}
