import Core

/// Finds the causes of a report's problems, each with a remedy that is possible in this cluster. A
/// problem that it does not recognize as a consequence is kept. Pure.
struct Diagnosis {
    private typealias Node = ClusterReport.Node
    private typealias Machine = MachineSummary.Machine

    private let report: ClusterReport
    private let symptoms: [StatusProblem]
    private let machineOf: [String: Machine]
    /// The nodes that are not up although the cluster needs them.
    private let absent: [Node]

    init(_ report: ClusterReport, machines: [MachineSummary.Machine]) {
        self.report = report
        let symptoms = report.symptoms
        let machineOf: [String: Machine] = Dictionary(
            machines.flatMap { machine in machine.nodes.map { ($0, machine) } },
            uniquingKeysWith: { first, _ in first })
        (self.symptoms, self.machineOf) = (symptoms, machineOf)
        let down = Set(symptoms.filter { $0.knownKind == .nodeDown }.map { $0.values?["id"] })
        absent = report.nodes.filter { node in
            guard machineOf[node.id] != nil else { return false }
            // A stale report has no line for a node.
            if report.isStale == true { return node.role == "coordinator" && node.state == "down" }
            return down.contains(node.id)
        }
    }

    /// Every problem. A node that is down has the remedy of its cause.
    var lines: [StatusProblem] { report.typedProblems + symptoms.map(withRemedy) }

    /// One problem for each cause.
    var causes: [StatusProblem] {
        let lines = lines
        let all = absent.compactMap(outage) + failedDisks + others(in: lines)
        var seen: Set<String> = []
        let causes = all.filter { seen.insert($0.text).inserted }
        // The verdict must agree with the exit code.
        return causes.isEmpty ? lines : causes
    }

    var service: String? {
        if report.lacksQuorum { return "Reads and writes fail." }
        if report.lacksData { return "Some objects cannot be read." }
        guard !absent.isEmpty else { return nil }
        if disksUp <= report.replicationFactor / 2 {
            return "Reads work. Writes fail, except those of small objects."
        }
        // Any other problem of the whole cluster may be one that refuses writes.
        let isOnlyOutage = others(in: report.typedProblems).isEmpty
        let hasSpace = (report.space?.usableBytes ?? 0) > 0
        return isOnlyOutage && hasSpace ? "Reads and writes work." : "Reads work."
    }

    private func withRemedy(_ symptom: StatusProblem) -> StatusProblem {
        var problem = symptom
        switch symptom.knownKind {
        case .nodeDown:
            let node = report.nodes.first { $0.id == symptom.values?["id"] }
            problem.remedy =
                node.flatMap(outage)?.remedy
                ?? "It has been replaced. Stop no other node until its successor has taken over."
        case .diskOutOfService: problem.remedy = diskRemedy
        case .underReplicated where isConsequence(symptom):
            problem.remedy = "Stop no other machine until the data has all its copies again."
        case .underReplicated:
            problem.remedy =
                disksUp >= disksNeeded
                ? "Stop no machine. `dstnode repair status` shows the repair's progress."
                : "Stop no machine, and add machines or disks: too few are left for all copies."
        default: break
        }
        return problem
    }

    // MARK: Machines and disks that are down

    /// - Returns: `nil` for a node that has been replaced, unless its disk is out of service.
    private func outage(of node: Node) -> StatusProblem? {
        // The machine's own report of a disk also says why it failed.
        let reported = failedDisks.first { $0.subject == node.diskName }
        guard let machine = machineOf[node.id] else { return reported }
        let name = machine.name
        if node.isStarting {
            return StatusProblem(
                .starting, "\(name) is starting", subject: name,
                remedy: "Wait: \(RepairDelay.startingProblem). Its data is not rebuilt meanwhile, "
                    + "for up to an hour.", node: name)
        }
        if !["up", "degraded"].contains(machine.state) {
            return StatusProblem(
                .machineDown, "\(name) \(Self.predicate(of: machine.state))", subject: name,
                values: ["state": machine.state], remedy: remedy(for: machine), node: name)
        }
        if let reported { return reported }
        let predicate = Self.predicate(of: node.state)
        if let disk = node.diskName,
            report.isStale == true
                || absent.contains(where: { $0.role == "storage" && $0.diskName == disk })
        {
            return StatusProblem(
                .diskDown, "disk \(disk) \(predicate)", subject: disk,
                values: ["state": node.state], remedy: diskRemedy, node: name)
        }
        return StatusProblem(
            .roleDown, "the \(node.role) role of \(name) \(predicate)", subject: name,
            values: ["state": node.state, "role": node.role],
            remedy: "If this persists, read the log of \(name), and restart it.", node: name)
    }

    private var failedDisks: [StatusProblem] {
        symptoms.filter { $0.knownKind == .diskOutOfService }.map(withRemedy)
    }

    private static func predicate(of state: String) -> String {
        ["down", "stopped"].contains(state) ? "is \(state)" : "is not responding"
    }

    private var diskRemedy: String {
        report.lacksData || report.lacksQuorum
            ? "Mount the disk again, and do not erase it: its data cannot be rebuilt now."
            : "Mount the disk again, or mount a blank one at the same path."
    }

    private func remedy(for machine: Machine) -> String {
        let start: String = "Start it; if it is running, check its network and its log."
        if report.lacksQuorum && machine.roles.contains("coordinator")
            || report.lacksData && machine.disks > 0
        {
            return start + " Keep its disks: their data cannot be rebuilt now."
        }
        let replace: String = "start a blank machine with NODE_ID=\(machine.name)"
        guard absent.contains(where: { machine.nodes.contains($0.id) && $0.partitions > 0 }) else {
            return machine.roles.contains("coordinator")
                ? start + " If its disk is lost, \(replace)."
                : start + " If it will not return, run `dstnode node remove \(machine.name)`."
        }
        guard disksUp >= disksNeeded else {
            return start + " If its disks are lost, \(replace): no other can take over its data."
        }
        return machine.membership == "lost"
            ? start + " Meanwhile its data is rebuilt elsewhere: see `dstnode repair status`."
            : start + " If it stays down for REPAIR_DELAY, its data is rebuilt elsewhere."
    }

    private var disksUp: Int {
        report.nodes.count { $0.role == "storage" && $0.state == "up" && $0.membership != "left" }
    }

    /// For every copy and every fragment to be on a disk of its own.
    private var disksNeeded: Int {
        let widths: [Int] = (report.erasure?.pools ?? []).compactMap { ErasureProfile($0)?.width }
        return max(Int(report.replicationFactor), widths.max() ?? 0)
    }

    // MARK: Other problems

    /// Drops consequences, makes advice the remedy of the problem before it, and puts a hold last.
    private func others(in lines: [StatusProblem]) -> [StatusProblem] {
        var kept: [StatusProblem] = []
        var isAdviceWanted = true
        for problem in lines {
            switch problem.knownKind {
            case .diskOutOfService: continue
            // The machines that are down have this remedy already.
            case .startCoordinators where !absent.isEmpty: continue
            case .advice, .startCoordinators, .holdDetail:
                // The ways back from a lost quorum are part of no machine's remedy.
                guard isAdviceWanted || report.lacksQuorum else { continue }
                guard let last = kept.indices.last else { fallthrough }
                let step = Self.sentence(problem.values?["step"] ?? problem.text)
                kept[last].remedy = (kept[last].remedy.map { $0 + " " } ?? "") + step
            default:
                isAdviceWanted = !isConsequence(problem)
                if isAdviceWanted { kept.append(reworded(problem)) }
            }
        }
        return kept.filter { $0.knownKind != .hold } + kept.filter { $0.knownKind == .hold }
    }

    private static func sentence(_ text: String) -> String {
        text.prefix(1).uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }

    private func isConsequence(_ problem: StatusProblem) -> Bool {
        if let label = problem.node { return absent.contains { $0.label == label } }
        let coordinators = absent.filter { $0.role == "coordinator" }.map(\.id)
        switch problem.knownKind {
        case .underReplicated, .copiesMissing: return absent.contains { $0.role == "storage" }
        case .coordinatorsMissing:
            guard let ids = problem.values?["ids"] else { return false }
            return ids.split(separator: ",").allSatisfy { coordinators.contains(String($0)) }
        case .noContact:
            return !coordinators.isEmpty
                && report.typedProblems.contains { $0.knownKind == .quorumLost }
        default: return false
        }
    }

    /// Names machines and disks in place of nodes, ranges and partitions.
    private func reworded(_ problem: StatusProblem) -> StatusProblem {
        var problem = problem
        switch problem.knownKind {
        case .underReplicated: problem.text = "some data has fewer copies than it should"
        case .quorumLost:
            problem.text = "the quorum is lost: too few of the machines with the metadata are up"
        case .coordinatorsMissing where !report.lacksQuorum:
            problem.remedy = "If this persists, check those machines and their network."
        case .noLeader: problem.text = "the metadata has no leader"
        default: break
        }
        guard let label = problem.node,
            let node = report.nodes.first(where: { $0.label == label && machineOf[$0.id] != nil }),
            let machine = machineOf[node.id]?.name
        else { return problem }
        let name = machine + ((node.role == "storage" ? node.disk : nil).map { ":" + $0 } ?? "")
        (problem.text, problem.subject, problem.node) = (problem.text(naming: name), name, machine)
        return problem
    }
}

extension ClusterReport {
    package var lacksQuorum: Bool { isStale == true || (failuresTolerated?.coordinators ?? 0) < 0 }
    package var lacksData: Bool { (failuresTolerated?.storageNodes ?? 0) < 0 }
}
