import AdminAPI
import ArgumentParser
import Core

/// `dstnode node`: what an operator decides about nodes, through the admin API of a gateway.
struct NodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "List, drain and remove nodes.",
        discussion: """
            To decommission a storage node: drain it, wait until it is empty, stop it, remove it. \
            Nodes are named by NODE_ID or UUID; see `dstnode node list`.
            """,
        subcommands: [List.self, DrainCommand.self, Undrain.self, Remove.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the nodes with their state, usage and version.",
            discussion: "Exits with code 0 even if nodes are down; `dstnode status` checks health.")

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let report = try await options.client().json(
                "GET", AdminPaths.status, as: ClusterReport.self)
            try report.requireCurrent()
            let nodes = report.nodes
            if json { return try Terminal.sayJSON(NodeList(nodes: NodeTable.sorted(nodes))) }
            Terminal.say(NodeTable.text(of: nodes, withVersions: true))
        }
    }

    struct Undrain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Cancel a drain: the node accepts new chunks again.")

        @Argument(help: "NODE_ID or UUID.") var name: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().checked("POST", AdminPaths.node(name) + "/undrain")
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a node permanently and reject its certificate.",
            discussion: """
                Its machine can rejoin only with an empty data directory, as a new node. \
                Refused while the node is running or holds copies.
                """)

        @Argument(help: "NODE_ID or UUID.") var name: String
        @Flag(
            help:
                "Remove it even if it is running or holds copies; they are rebuilt on other nodes.")
        var force = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().checked(
                "POST", AdminPaths.node(name) + "/remove" + (force ? "?force" : ""))
        }
    }
}

/// `dstnode drain`, also `dstnode node drain`.
struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Move all data off a storage node.",
        discussion: """
            The node accepts no new chunks, and its partitions move to other nodes. Exits with \
            code 0 once the node is empty and can be stopped and removed. Exits with code 2 if \
            that takes longer than --wait: the drain continues, and the node is still needed.
            """)

    @Argument(help: "NODE_ID or UUID.") var name: String
    @Option(help: "How long to wait; 0s only starts the drain.")
    var wait: DurationOption = "1h"
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let timeout = try wait.value(of: "--wait")
        let client = try options.client()
        try await client.checked("POST", AdminPaths.node(name) + "/drain")
        let end = ContinuousClock.now + timeout
        var last = -1
        while true {
            let report = try await client.json("GET", AdminPaths.status, as: ClusterReport.self)
            try report.requireCurrent()
            let node = report.nodes.first {
                ($0.label == name || $0.id == name) && $0.membership == "draining"
            }
            guard let node else {
                Terminal.complain(
                    "\(name) is no longer draining: it was undrained, removed or marked lost")
                throw ExitCode(1)
            }
            if node.partitions == 0 {
                Terminal.say("\(name) is drained: it can be stopped and removed")
                return
            }
            if node.partitions != last {
                Terminal.say("\(name) holds \(node.partitions) partitions")
                last = node.partitions
            }
            if ContinuousClock.now >= end {
                Terminal.complain(
                    "not yet safe: \(name) holds \(node.partitions) partitions; the drain continues"
                )
                throw ExitCode(2)
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}

extension ClusterReport {
    /// Scripts act on these commands, so they must not get the last known state as the current one.
    fileprivate func requireCurrent() throws(CommandFailure) {
        guard isStale == true else { return }
        throw CommandFailure(
            "the gateway has lost contact with the coordinators: see `dstnode status`")
    }
}
