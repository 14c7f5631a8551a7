import Core

/// Reduces the problems of a ``HealthReport`` to their causes, each with a remedy that is possible
/// in this cluster. A problem that it does not recognize as a consequence is kept. Pure.
struct Diagnosis {
    private typealias Problem = HealthReport.Problem
    private typealias Node = ClusterReport.Node
    private typealias Machine = MachineSummary.Machine

    private let report: ClusterReport
    private let all: [Problem]
    private let machineOf: [String: Machine]
    /// The nodes that are not up although the cluster needs them.
    private let absent: [Node]

    init(_ report: ClusterReport, machines: [MachineSummary.Machine]) {
        self.report = report
        let all: [Problem] = HealthReport(of: report).problems
        let machineOf: [String: Machine] = Dictionary(
            machines.flatMap { machine in machine.nodes.map { ($0, machine) } },
            uniquingKeysWith: { first, _ in first })
        (self.all, self.machineOf) = (all, machineOf)
        absent = report.nodes.filter { node in
            guard machineOf[node.id] != nil, node.state != "up" else { return false }
            // A stale report has no line for a node.
            if report.isStale == true { return node.role == "coordinator" && node.state == "down" }
            return all.contains { $0.text == "\(node.label) is \(node.state)" }
        }
    }

    var problems: [HealthReport.Problem] {
        var seen: Set<String> = []
        let causes: [Problem] = (outages + failedDisks + others).filter {
            seen.insert($0.text).inserted
        }
        // The verdict must agree with the exit code, whatever another release's lines look like.
        return causes.isEmpty ? all : causes
    }

    var service: String? {
        if report.lacksQuorum { return "Reads and writes fail." }
        if report.lacksData { return "Some objects cannot be read." }
        guard !absent.isEmpty else { return nil }
        if disksUp <= report.replicationFactor / 2 {
            return "Reads work. Writes fail, except those of small objects."
        }
        // Any other problem of the whole cluster may be one that refuses writes.
        let isOnlyOutage: Bool = !others.contains { report.problems.contains($0.text) }
        let hasSpace: Bool = (report.space?.usableBytes ?? 0) > 0
        return isOnlyOutage && hasSpace ? "Reads and writes work." : "Reads work."
    }

    // MARK: Machines and disks that are down

    private var outages: [Problem] {
        absent.compactMap { node in
            guard let machine = machineOf[node.id] else { return nil }
            if node.isStarting {
                return Problem(
                    text: "\(machine.name) is starting", remedy: Node.startingRemedy,
                    node: machine.name)
            }
            if !["up", "degraded"].contains(machine.state) {
                let text: String = "\(machine.name) \(Self.predicate(of: machine.state))"
                return Problem(text: text, remedy: remedy(for: machine), node: machine.name)
            }
            return outage(of: node, in: machine)
        }
    }

    private func outage(of node: Node, in machine: Machine) -> Problem? {
        let predicate: String = Self.predicate(of: node.state)
        let disk: Node? = absent.first {
            $0.role == "storage" && $0.disk != nil
                && ($0.machine, $0.disk) == (node.machine, node.disk)
        }
        // The machine's own report of a disk also says why it failed.
        let prefix: String = DiskName.problemPrefix(machine: machine.name, path: node.disk ?? "")
        let isReported: Bool = failedDisks.contains {
            $0.text.hasPrefix(prefix + " ") || $0.text.hasPrefix(prefix + ":")
        }
        if node.disk != nil, isReported { return nil }
        if disk != nil || node.disk != nil && report.isStale == true {
            return Problem(text: "\(prefix) \(predicate)", remedy: diskRemedy, node: machine.name)
        }
        return Problem(
            text: "the \(node.role) role of \(machine.name) \(predicate)",
            remedy: "If this persists, read the log of \(machine.name), and restart it.",
            node: machine.name)
    }

    private var failedDisks: [Problem] {
        all.filter(isAboutDisk).map { Problem(text: $0.text, remedy: diskRemedy, node: $0.node) }
    }

    private func isAboutDisk(_ problem: Problem) -> Bool {
        report.nodes.contains { $0.concernsAnotherDisk(problem.text) }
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

    private var others: [Problem] {
        let hold: [String] = report.hold?.explanation ?? []
        var kept: [Problem] = []
        var isAdviceWanted: Bool = true
        for problem in all where !isAboutDisk(problem) && !hold.contains(problem.text) {
            guard report.problems.contains(problem.text),
                let step = StatusAdvice.step(in: problem.text), !kept.isEmpty
            else {
                isAdviceWanted = !isConsequence(problem)
                if isAdviceWanted { kept.append(reworded(problem)) }
                continue
            }
            // The machines that are down have this remedy already.
            if !absent.isEmpty, step.hasPrefix("start the missing coordinators") { continue }
            guard isAdviceWanted else { continue }
            let last: Int = kept.count - 1
            kept[last].remedy = (kept[last].remedy.map { $0 + " " } ?? "") + Self.sentence(step)
        }
        guard let first = all.first(where: { $0.text == hold.first }) else { return kept }
        let advice: [String] = hold.dropFirst().filter(report.problems.contains)
            .map { Self.sentence(StatusAdvice.step(in: $0) ?? $0) }
        let remedy: String? = advice.isEmpty ? nil : advice.joined(separator: " ")
        return kept + [Problem(text: first.text, remedy: remedy)]
    }

    private static func sentence(_ text: String) -> String {
        text.prefix(1).uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }

    /// The texts are those of the gateway's `QuorumReport` and `StatusReport`.
    private func isConsequence(_ problem: Problem) -> Bool {
        if let label = problem.node { return absent.contains { $0.label == label } }
        let text: String = problem.text
        if text.hasSuffix(" partitions are under-replicated")
            || text.contains(" copies of chunks are missing, ")
        {
            return absent.contains { $0.role == "storage" }
        }
        let coordinators: [String] = absent.filter { $0.role == "coordinator" }.map(\.label)
        if let list = text.firstRange(of: " coordinators answer; missing: ") {
            return text[list.upperBound...].split(separator: ", ").allSatisfy { entry in
                coordinators.contains(String(entry.prefix { $0 != " " }))
            }
        }
        return text.hasPrefix("this gateway has lost contact") && !coordinators.isEmpty
            && all.contains { $0.text.hasPrefix("the quorum is lost") }
    }

    /// Names machines and disks in place of nodes, ranges and partitions.
    private func reworded(_ problem: Problem) -> Problem {
        var problem: Problem = problem
        if problem.text.hasSuffix(" partitions are under-replicated") {
            problem.text = "some data has fewer copies than it should"
            problem.remedy = "Stop no machine. `dstnode repair status` shows the repair's progress."
        } else if problem.text.hasPrefix("the quorum is lost") {
            problem.text = "the quorum is lost: too few of the machines with the metadata are up"
        } else if problem.text.contains(" coordinators answer; missing: "), !report.lacksQuorum {
            problem.remedy = "If this persists, check those machines and their network."
        } else if problem.node == nil, problem.text.hasSuffix(" has no leader") {
            problem.text = "the metadata has no leader"
        }
        guard let label = problem.node, problem.text.hasPrefix(label),
            let node = report.nodes.first(where: { $0.label == label && machineOf[$0.id] != nil }),
            let machine = machineOf[node.id]?.name
        else { return problem }
        let disk: String = (node.role == "storage" ? node.disk : nil).map { ":" + $0 } ?? ""
        problem.text = machine + disk + problem.text.dropFirst(label.count)
        problem.node = machine
        return problem
    }
}

extension ClusterReport {
    package var lacksQuorum: Bool { isStale == true || (failuresTolerated?.coordinators ?? 0) < 0 }
    package var lacksData: Bool { (failuresTolerated?.storageNodes ?? 0) < 0 }
}
