import AdminAPI
import ArgumentParser
import Core

/// `dstnode node`: lists, drains and removes nodes, through the admin API of a gateway.
struct NodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "List, drain and remove machines.",
        discussion: """
            To retire a machine: drain it, wait until it is empty, stop it, remove it. A machine \
            is named by its NODE_ID. Each of its roles and disks is a node, with a name and a UUID \
            that `dstnode node list --verbose` shows.
            """,
        subcommands: [List.self, DrainCommand.self, Undrain.self, Remove.self])

    static var nameHelp: ArgumentHelp {
        "A machine's NODE_ID, NODE_ID:/PATH for one of its disks, or a node's name or UUID."
    }

    static var verboseHelp: ArgumentHelp { "Show every node and its id, as in a pipe." }

    static var chunksOnlyHelp: ArgumentHelp {
        "Go on even if the disk keeps a catalogue replica and secrets. It must then stay mounted."
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the machines with their state, usage and version.",
            discussion: "Exits with code 0 even if nodes are down; `dstnode status` checks health.")

        @Flag(name: .shortAndLong, help: NodeCommand.verboseHelp) var verbose = false
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let report = try await options.client().call(adminAPI.cluster.status)
            try report.requireCurrent()
            let nodes = report.nodes
            if options.json {
                return try Terminal.printJSON(NodeList(nodes: NodeTable.sorted(nodes)))
            }
            Terminal.print(
                Terminal.isOutputInteractive && !verbose
                    ? MachineTable.text(of: report, withVersions: true)
                    : NodeTable.text(of: nodes, withVersions: true))
        }
    }

    struct Undrain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "undrain",
            abstract: "Cancel a drain: the machine or disk accepts new chunks again.")

        @Argument(help: NodeCommand.nameHelp) var name: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().call(adminAPI.cluster.undrain[name])
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a machine permanently, with all its roles and disks.",
            discussion: """
                It can rejoin only with an empty data directory, as a new machine. Refused while \
                it is running or holds copies. Of a running machine with DATA_PATHS, this removes \
                only the drained disks: stop it, and repeat the command to remove the rest.
                """)

        @OptionGroup var removal: Removal

        func run() async throws {
            try await removal.run(withAllRoles: true)
            do {
                let report = try await removal.options.client().call(adminAPI.cluster.status)
                if report.summary.machines.contains(where: { $0.name == removal.name }) {
                    Terminal.printError(
                        "warning: \(removal.name.printable) is still a member: stop it, and run "
                            + "this command again")
                } else if Terminal.isOutputInteractive {
                    Terminal.print("removed \(removal.name.printable)")
                }
            } catch {
                Terminal.printError("warning: cannot check what is left of the machine: \(error)")
            }
        }
    }

    /// What `node remove` and `disk remove` share.
    struct Removal: ParsableArguments {
        @Argument(help: NodeCommand.nameHelp) var name: String
        @Flag(
            help:
                "Remove it even if it is running or holds copies; they are rebuilt on other nodes.")
        var force = false
        @Flag(help: NodeCommand.chunksOnlyHelp) var chunksOnly = false
        @OptionGroup var options: ClientOptions

        func run(withAllRoles: Bool) async throws {
            try await options.client().call(
                adminAPI.cluster.remove[name].with("all-roles", if: withAllRoles)
                    .with("chunks-only", if: chunksOnly).with("force", if: force))
        }
    }
}

/// `dstnode drain`, also `dstnode node drain`.
struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Move all data off a machine or a disk.",
        discussion: """
            The node accepts no new chunks, and its partitions move to other nodes. Exits with \
            code 0 once the node is empty and can be stopped and removed. Exits with code 2 if \
            that takes longer than --wait: the drain continues, and the node is still needed. \
            A disk also hands its catalogue replica to another disk, or the drain is refused.
            """)

    @Argument(help: NodeCommand.nameHelp) var name: String
    @Option(name: DurationOption.waitNames, help: "How long to wait; 0s only starts the drain.")
    var wait: DurationOption = "1h"
    @Flag(help: NodeCommand.chunksOnlyHelp) var chunksOnly = false
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let timeout = try wait.value(of: "--wait")
        let client = try options.client()
        try await client.call(adminAPI.cluster.drain[name].with("chunks-only", if: chunksOnly))
        let end = ContinuousClock.now + timeout
        var last = -1
        var draining = 1
        while true {
            let report = try await client.call(adminAPI.cluster.status)
            try report.requireCurrent()
            let nodes = report.nodes(named: name).filter { $0.membership == "draining" }
            let partitions = nodes.reduce(0) { $0 + $1.partitions }
            // A disk that drops out of its machine's drain still has its data.
            draining = max(draining, nodes.count)
            guard nodes.count == draining else {
                Terminal.printError(
                    "\(name) is no longer draining: it was undrained, removed or marked lost")
                throw ExitCode(1)
            }
            let replica = report.nodes.first { other in
                other.role == "coordinator" && other.membership != "left" && other.disk != nil
                    && nodes.contains { ($0.machine, $0.disk) == (other.machine, other.disk) }
            }
            let canMove = report.nodes.contains {
                $0.role == "storage" && $0.membership == "member" && $0.machine == replica?.machine
            }
            let holds = partitions > 0 ? "\(partitions) partitions" : "a catalogue replica"
            if partitions == 0, replica == nil || chunksOnly || !canMove {
                if let replica {
                    Terminal.print(
                        ("keep \(replica.disk ?? "") while \(replica.label) is a member: it holds "
                            + "that catalogue replica and any generated secrets").printable)
                }
                let steps = nodes[0].disk == nil ? "stopped and removed" : "removed"
                Terminal.print("\(name) is drained: it can be \(steps)")
                return
            }
            if partitions != last {
                Terminal.print("\(name) holds \(holds)")
                last = partitions
            }
            if ContinuousClock.now >= end {
                Terminal.printError(
                    "not yet safe: \(name) holds \(holds); the drain continues"
                )
                throw ExitCode(2)
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}

extension ClusterReport {
    /// Scripts act on these commands, so they must not get the last known state as the current one.
    func requireCurrent() throws(CommandFailure) {
        guard isStale == true else { return }
        throw CommandFailure(
            "the gateway has lost contact with the coordinators: see `dstnode status`")
    }
}
