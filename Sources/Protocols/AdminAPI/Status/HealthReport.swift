/// The verdict of `dstnode status`, as part of ``ClusterReport``.
package struct HealthReport: Codable, Sendable, Equatable {
    package var isHealthy: Bool
    /// One for each line of the full report.
    package var problems: [StatusProblem]
}

extension ClusterReport {
    /// Derives ``health`` and ``summary`` from the rest. The gateway calls it last, and clients
    /// show the result.
    package mutating func diagnose() {
        let machines = MachineSummary.machines(of: self)
        let diagnosis = Diagnosis(self, machines: machines)
        let lines = diagnosis.lines
        health = HealthReport(isHealthy: lines.isEmpty, problems: lines)
        summary = MachineSummary(
            machines: machines, problems: diagnosis.causes, service: diagnosis.service)
    }

    /// Of ``HealthReport/problems``, without the cost of a diagnosis.
    package var problemCount: Int { problems.count + symptoms.count }

    /// The problems that the states of nodes, ranges and partitions show.
    var symptoms: [StatusProblem] {
        // The report names the cause, which a line for each node and range would obscure.
        if isStale == true, !problems.isEmpty { return [] }
        var symptoms = nodeSymptoms
        for range in ranges where range.leader == nil {
            symptoms.append(
                StatusProblem(
                    .noLeader, "\(range.name) has no leader", subject: range.name,
                    remedy: "An election takes a few seconds. If this persists, start the missing "
                        + "coordinators, and check their disks and the network between them."))
        }
        if partitions.underReplicated > 0 {
            symptoms.append(
                StatusProblem(
                    .underReplicated,
                    "\(partitions.underReplicated) partitions are under-replicated",
                    values: ["partitions": "\(partitions.underReplicated)"]))
        }
        return symptoms
    }

    private var nodeSymptoms: [StatusProblem] {
        var symptoms: [StatusProblem] = []
        let members = Set(nodes.filter { $0.membership == "member" }.map(\.label))
        let voters = Set(ranges.flatMap(\.voters))
        // A machine reports a disk as out of service if it starts much later than its others.
        let startingDisks = Set(nodes.filter(\.isStarting).compactMap(\.diskName))
        for node in nodes where node.membership != "left" {
            func add(_ kind: StatusProblem.Kind, _ values: [String: String]?, remedy: String?) {
                var problem = StatusProblem(
                    kind, "", subject: node.label, values: values, remedy: remedy, node: node.label)
                problem.text = problem.text(naming: node.label)
                symptoms.append(problem)
            }
            if node.membership == "lost" {
                // The cluster is complete without it once others have its partitions and votes.
                guard node.partitions > 0 || voters.contains(node.id) else { continue }
                if members.contains(node.label) {
                    add(
                        .successorPending, nil,
                        remedy: "Wait until it has, and stop no other node until then.")
                    continue
                }
            }
            // Neither a stopped gateway nor a drained node holds any data.
            let isStoppedGateway = node.role == "gateway" && node.state == "stopped"
            let isDrained = node.membership == "draining" && node.partitions == 0
            let hasDeparted = node.state != "up" && (isStoppedGateway || isDrained)
            if node.state != "up", !hasDeparted {
                add(.nodeDown, ["state": node.state, "id": node.id], remedy: nil)
            }
            for problem in node.typedProblems {
                if backup?.problems.contains(problem.text) == true {
                    // It is the cluster's problem, and includes its remedy.
                    let shared = StatusProblem(.backup, problem.text)
                    if !symptoms.contains(shared) { symptoms.append(shared) }
                    continue
                }
                // Its last heartbeat is outdated, such as the notice of its termination.
                if hasDeparted || problem.knownKind == .starting { continue }
                if problem.knownKind != .diskOutOfService {
                    add(
                        problem.knownKind ?? .nodeReport, ["message": problem.text],
                        remedy: "Read the node's log, and look the message up in "
                            + "\"Troubleshooting\" in the manual.")
                } else if !startingDisks.contains(problem.subject ?? "") {
                    symptoms.append(problem)
                }
            }
        }
        return symptoms
    }
}

extension ClusterReport.Node {
    var isStarting: Bool {
        state == "stopped" && membership != "lost"
            && typedProblems.contains { $0.knownKind == .starting }
    }

    /// `MACHINE:/PATH`, if its process has `DATA_PATHS`.
    var diskName: String? { machine.flatMap { machine in disk.map { "\(machine):\($0)" } } }
}
