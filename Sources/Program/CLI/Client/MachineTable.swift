import AdminAPI
import Core

/// The machines of a cluster as a table, for `dstnode status` and `node list` on a terminal.
enum MachineTable {
    private typealias Machine = MachineSummary.Machine

    static func text(of report: ClusterReport, withVersions: Bool) -> String {
        let machines: [Machine] = report.summary.machines
        func size(_ machine: Machine, _ bytes: UInt64) -> String {
            machine.disksUp > 0 ? ByteSize.format(Int(clamping: bytes)) : "-"
        }
        func version(_ machine: Machine) -> String {
            report.nodes.first { machine.nodes.contains($0.id) }?.version ?? ""
        }
        let all: [(title: String, isShown: Bool, cell: (Machine) -> String)] = [
            ("MACHINE", true, { $0.name }),
            ("ROLE", machines.contains { roles(of: $0) != "all" }, roles),
            ("ZONE", Set(machines.map(\.zone)).count > 1, { $0.zone }),
            ("STATE", true, { $0.state + ($0.membership == "member" ? "" : ", \($0.membership)") }),
            ("DISKS", true, disks),
            ("USED", true, { size($0, $0.usedBytes) }),
            ("FREE", true, { size($0, $0.freeBytes) }),
            ("ADDRESS", true, { $0.address }),
            ("VERSION", withVersions, version),
        ]
        let columns = all.filter(\.isShown)
        var table: TextTable = TextTable(columns.map(\.title))
        for machine in machines { table.append(columns.map { $0.cell(machine) }) }
        return table.text
    }

    private static func roles(of machine: Machine) -> String {
        machine.roles.count == NodeRole.allCases.count
            ? "all" : machine.roles.joined(separator: ",")
    }

    private static func disks(of machine: Machine) -> String {
        if machine.disks == 0 { return "-" }
        return machine.state == "degraded" && machine.disksUp < machine.disks
            ? "\(machine.disksUp) of \(machine.disks)" : "\(machine.disks)"
    }
}
