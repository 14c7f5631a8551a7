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

    /// Begins a node's problem that is about one disk of its machine. The text is part of the
    /// protocol: released nodes name the disk in no other way, and released clients match it.
    package static func problemPrefix(machine: String, path: String) -> String {
        "disk \(machine):\(path)"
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

extension ClusterReport.Node {
    /// A healthy disk reports the failed ones of its machine. Its own name in front of such a
    /// problem would point the operator at the wrong disk.
    package func concernsAnotherDisk(_ problem: String) -> Bool {
        machine.map { problem.hasPrefix(DiskName.problemPrefix(machine: $0, path: "/")) } ?? false
    }
}
