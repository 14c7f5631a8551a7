/// The cluster by machines and disks, as `dstnode status` on a terminal and the console show it.
package struct MachineSummary: Codable, Sendable, Equatable {
    /// One process, with all of its roles and disks.
    package struct Machine: Codable, Sendable, Equatable {
        /// Its `NODE_ID`.
        package var name: String
        package var zone: String
        package var address: String
        /// `up`, `degraded` (a disk or a role is down), `suspect`, `down`, `stopped` or `unknown`.
        package var state: String
        /// `member`, `draining`, `drained` or `lost`.
        package var membership: String
        package var roles: [String]
        /// The UUIDs of its nodes, without those that have been replaced.
        package var nodes: [String]
        package var disks: Int
        package var disksUp: Int
        /// Of the disks that are up.
        package var usedBytes: UInt64
        package var freeBytes: UInt64
    }

    package var machines: [Machine]
    /// One for each cause: a machine that is down is one problem. Empty if the cluster is healthy.
    package var problems: [StatusProblem]
    /// What still works, while a machine or a disk is down.
    package var service: String?

    static func machines(of report: ClusterReport) -> [Machine] {
        let names = report.machineNames
        let present = report.nodes.filter { $0.membership != "left" }
        return Dictionary(grouping: present) { names.machine(of: $0.member) }
            .map { Machine(name: $0, of: $1) }
            .sorted { ($0.name.count, $0.name) < ($1.name.count, $1.name) }
    }
}

extension MachineSummary.Machine {
    init(name: String, of all: [ClusterReport.Node]) {
        // A replaced node stays in the report as a lost one, until an operator removes it.
        let current: [ClusterReport.Node] = all.filter { node in
            node.membership != "lost" || node.state == "up"
                || !all.contains { $0.replaces(node) }
        }
        let running: [ClusterReport.Node] = current.filter { $0.state == "up" }
        let storage: [ClusterReport.Node] = current.filter { $0.role == "storage" }
        let working: [ClusterReport.Node] = storage.filter { $0.state == "up" }
        let first: ClusterReport.Node = running.first ?? current[0]
        self.init(
            name: name, zone: first.zone, address: first.address, state: Self.state(of: current),
            membership: Self.membership(of: storage.isEmpty ? current : storage),
            roles: Set(current.map(\.role)).sorted(), nodes: current.map(\.id),
            disks: storage.count, disksUp: working.count,
            usedBytes: working.reduce(0) { $0 &+ $1.usedBytes },
            freeBytes: working.reduce(0) { $0 &+ $1.freeBytes })
    }

    private static func state(of nodes: [ClusterReport.Node]) -> String {
        let states: Set<String> = Set(nodes.map(\.state))
        guard states.contains("up") else {
            return ["down", "stopped", "suspect"].first(where: states.contains) ?? "unknown"
        }
        // Without a leader, only the states of the coordinators are known.
        return states.isSubset(of: ["up", "unknown"]) ? "up" : "degraded"
    }

    private static func membership(of nodes: [ClusterReport.Node]) -> String {
        let active: [ClusterReport.Node] = nodes.filter { $0.membership != "lost" }
        if active.isEmpty { return "lost" }
        guard active.allSatisfy({ $0.membership == "draining" }) else { return "member" }
        return active.allSatisfy { $0.partitions == 0 } ? "drained" : "draining"
    }
}

extension ClusterReport.Node {
    /// Whether it has taken over the name or the mount point of another node of its machine.
    func replaces(_ other: Self) -> Bool {
        membership != "lost" && id != other.id && role == other.role
            && (label == other.label || role != "storage" || disk != nil && disk == other.disk)
    }
}
