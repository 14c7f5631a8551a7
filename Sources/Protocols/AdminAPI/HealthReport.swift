import Core

/// The verdict of `dstnode status`, as part of ``ClusterReport``.
package struct HealthReport: Codable, Sendable, Equatable {
    package struct Problem: Codable, Sendable, Equatable {
        /// One line of `dstnode status`.
        package var text: String
        /// `nil` for the cluster's own problems, whose lines include what to do.
        package var remedy: String?
        /// The name of the node that it concerns.
        package var node: String?
    }

    package var isHealthy: Bool
    package var problems: [Problem]

    package init(of report: ClusterReport) {
        problems = Self.problems(of: report)
        isHealthy = problems.isEmpty
    }

    private static func problems(of report: ClusterReport) -> [Problem] {
        var problems = report.problems.map { Problem(text: $0) }
        // The report names the cause, which a line for each node and range would obscure.
        if report.isStale == true, !problems.isEmpty { return problems }
        problems += nodeProblems(of: report)
        for range in report.ranges where range.leader == nil {
            problems.append(
                Problem(
                    text: "\(range.name) has no leader",
                    remedy: "An election takes a few seconds. If this persists, start the missing "
                        + "coordinators, and check their disks and the network between them."))
        }
        if report.partitions.underReplicated > 0 {
            problems.append(
                Problem(
                    text: "\(report.partitions.underReplicated) partitions are under-replicated",
                    remedy: "Start the storage nodes that are down, or wait for repair: see "
                        + "`dstnode repair status`. Stop no other storage node until then."))
        }
        return problems
    }

    private static func nodeProblems(of report: ClusterReport) -> [Problem] {
        var problems: [Problem] = []
        let members = Set(report.nodes.filter { $0.membership == "member" }.map(\.label))
        let voters = Set(report.ranges.flatMap(\.voters))
        for node in report.nodes where node.membership != "left" {
            func add(_ text: String, remedy: String) {
                problems.append(Problem(text: text, remedy: remedy, node: node.label))
            }
            if node.membership == "lost" {
                // The cluster is complete without it once others have its partitions and votes.
                guard node.partitions > 0 || voters.contains(node.id) else { continue }
                if members.contains(node.label) {
                    add(
                        "\(node.label) has not taken over from its lost predecessor yet",
                        remedy: "Wait until it has, and stop no other node until then.")
                    continue
                }
            }
            // Neither a stopped gateway nor a drained node holds any data.
            let isStoppedGateway = node.role == "gateway" && node.state == "stopped"
            let isDrained = node.membership == "draining" && node.partitions == 0
            let hasDeparted = node.state != "up" && (isStoppedGateway || isDrained)
            if node.state != "up", !hasDeparted {
                add("\(node.label) is \(node.state)", remedy: remedy(forAbsent: node))
            }
            for problem in node.problems {
                if report.backup?.problems.contains(problem) == true {
                    // It is the cluster's problem, and includes its remedy.
                    if !problems.contains(where: { $0.text == problem }) {
                        problems.append(Problem(text: problem))
                    }
                    continue
                }
                // Its last heartbeat is outdated, such as the notice of its termination.
                if hasDeparted || problem == RepairDelay.startingProblem { continue }
                if node.concernsAnotherDisk(problem) {
                    if report.nodes.contains(where: { $0.isStarting(namedIn: problem) }) {
                        continue
                    }
                    let remedy =
                        "Mount or replace the disk: see \"Machines and disks\" in the manual."
                    problems.append(Problem(text: problem, remedy: remedy, node: node.machine))
                    continue
                }
                add(
                    "\(node.label): \(problem)",
                    remedy: "Read the node's log, and look the message up in "
                        + "\"Troubleshooting\" in the manual.")
            }
        }
        return problems
    }

    private static func remedy(forAbsent node: ClusterReport.Node) -> String {
        if node.isStarting { return ClusterReport.Node.startingRemedy }
        if node.state == "suspect" || node.state == "unknown" {
            return "It has sent no recent heartbeat. If this persists, check its process and its "
                + "network."
        }
        if node.role == "storage", let machine = node.machine, let disk = node.disk {
            return "Check the process \(machine) and its disk \(disk). The disk's data is rebuilt "
                + "after REPAIR_DELAY, or as soon as a blank disk is mounted there: see "
                + "\"Machines and disks\" in the manual."
        }
        let start = "Start it; if it is running, check its network and its log. "
        switch (node.role, node.membership) {
        case ("storage", "lost"):
            return start + "Meanwhile its copies are rebuilt on other nodes: see "
                + "`dstnode repair status`."
        case ("storage", _):
            return start + "After REPAIR_DELAY its copies are rebuilt on other nodes."
        case ("coordinator", _):
            return start + "If its disk is lost, start a new coordinator with the same NODE_ID."
        default: return start + "If it will not return, remove it with `dstnode node remove`."
        }
    }
}

extension ClusterReport.Node {
    static let startingRemedy =
        "Wait: \(RepairDelay.startingProblem). Its data is not rebuilt meanwhile, for up to an hour."

    var isStarting: Bool {
        state == "stopped" && membership != "lost" && problems.contains(RepairDelay.startingProblem)
    }

    /// A machine reports a disk as out of service if it starts much later than its others.
    fileprivate func isStarting(namedIn problem: String) -> Bool {
        guard isStarting, let machine, let disk else { return false }
        return problem.hasPrefix(DiskName.problemPrefix(machine: machine, path: disk) + " ")
    }
}
