/// Names disks of a process with `DATA_PATHS`: `MACHINE:/PATH` for one, `MACHINE` for all.
package struct DiskName: Sendable {
    private let machine: Substring
    private let path: [Substring]?

    package init(_ text: String) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        machine = parts[0]
        path = parts.dropFirst().first?.split(separator: "/")
    }

    package var isWholeMachine: Bool { path == nil }

    package func matches(machine: String, disk: String) -> Bool {
        !machine.isEmpty && machine == self.machine
            && (path == nil || path == disk.split(separator: "/"))
    }
}

extension ClusterReport {
    /// The nodes with this name or UUID, or the storage nodes of the machine or disk that it names.
    package func nodes(named name: String) -> [Node] {
        let disks = DiskName(name)
        let machines = machineNames
        return nodes.filter {
            $0.label == name || $0.id == name
                || $0.role == "storage"
                    && (disks.matches(machine: $0.machine ?? "", disk: $0.disk ?? "")
                        || machines.belongs($0.member, to: name))
        }
    }
}
