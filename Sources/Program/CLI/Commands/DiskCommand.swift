import AdminAPI
import ArgumentParser
import Core

/// `dstnode disk`: each disk is a storage node, so this lists them and reuses the node commands.
struct DiskCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disk", abstract: "List, drain and remove the disks of storage nodes.",
        discussion: """
            A disk is named NODE_ID:/PATH. To add one, mount it, add it to DATA_PATHS and restart \
            the node. To replace a failed one, mount a blank disk at the same path. To retire a \
            working one: drain it, remove it, unmount it.
            """,
        subcommands: [
            List.self, DrainCommand.self, NodeCommand.Undrain.self, Remove.self,
        ])

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a disk permanently.",
            discussion: """
                Refused while the disk holds copies: drain it first. A drained disk of DATA_PATHS \
                is removed while its machine runs. It can rejoin only once it is blank.
                """)

        @OptionGroup var removal: NodeCommand.Removal

        func run() async throws { try await removal.run(withAllRoles: false) }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the disks with their state, usage and problems.",
            discussion: "Exits with code 0 even if disks are down; `dstnode status` checks health.")

        @Argument(help: "A machine's NODE_ID, or one disk; all by default.") var name: String?
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let report = try await options.client().call(adminAPI.cluster.status)
            try report.requireCurrent()
            let disks = (name.map(report.nodes(named:)) ?? report.nodes)
                .filter { $0.role == "storage" && $0.membership != "left" }
                .sorted { (Self.name(of: $0), $0.id) < (Self.name(of: $1), $1.id) }
            if let name, disks.isEmpty {
                throw CommandFailure("no machine or disk is named '\(name.printable)'")
            }
            if options.json { return try Terminal.printJSON(NodeList(nodes: disks)) }
            Terminal.print(Self.table(of: disks, in: report))
            for disk in disks where disk.state == "up" {
                for problem in disk.typedProblems {
                    // A healthy disk reports the failed ones of its machine.
                    let name = problem.knownKind == .diskOutOfService ? "" : "\(disk.label): "
                    Terminal.print((name + problem.text).printable)
                }
            }
        }

        private static func name(of node: ClusterReport.Node) -> String {
            guard let machine = node.machine, let disk = node.disk else { return node.label }
            return "\(machine):\(disk)"
        }

        private static func table(of disks: [ClusterReport.Node], in report: ClusterReport)
            -> String
        {
            let machines = report.machineNames
            var table = TextTable([
                "DISK", "ZONE", "STATE", "PARTITIONS", "USED", "FREE", "CAPACITY", "NODE",
            ])
            for disk in disks {
                let usage = [disk.usedBytes, disk.freeBytes].map {
                    disk.state == "up" ? ByteSize.format(Int(clamping: $0)) : "-"
                }
                // The only disk of a machine has the machine's name. Scripts get that of its node.
                let isMachine = disk.disk == nil && Terminal.isOutputInteractive
                let start = [
                    isMachine ? machines.machine(of: disk.member) : name(of: disk), disk.zone,
                    NodeTable.state(of: disk), "\(disk.partitions)",
                ]
                table.append(
                    start + usage + [
                        ByteSize.format(Int(clamping: disk.capacityBytes)), disk.label,
                    ])
            }
            return table.text
        }
    }
}
