import AdminAPI
import ClusterView
import Core
import Messages
import Placement
import Wire

/// Builds the report of `dstnode status` from a ``ClusterSurvey``.
package enum StatusReport {
    package static func collect(_ pool: WirePool, _ follower: ClusterFollower) async
        -> ClusterReport
    {
        make(await ClusterSurvey.take(pool, follower))
    }

    /// - Parameters:
    ///   - replies: Of the coordinators that answered.
    ///   - state: What this gateway knows by the watch.
    static func make(
        _ replies: [ProtoStatusReply], state: ClusterState, isFresh: Bool
    ) -> ClusterReport {
        make(ClusterSurvey(replies, watched: state, isFresh: isFresh))
    }

    static func make(_ survey: ClusterSurvey) -> ClusterReport {
        let state = survey.state
        let leader = survey.leader
        let problems = Dictionary(grouping: leader?.problems ?? [], by: { NodeID(bytes: $0.node) })
        let quorum = QuorumReport(survey)
        let counts = state.partitionCounts
        let skews = survey.details.compactMapValues { $0.hasClockSkewMs ? $0.clockSkewMs : nil }
        let wrongClocks = ClockReport.problems(of: skews)
        let nodes = state.nodes.values.sorted {
            ($0.role.rawValue, $0.name, $0.id) < ($1.role.rawValue, $1.name, $1.id)
        }.map { member in
            var node = node(
                of: member, state, holds: counts[member.id] ?? 0, problems[member.id] ?? [])
            if survey.isStale, quorum.responding.contains(member.id) { node.state = "up" }
            if survey.isStale, quorum.missing.contains(member.id) { node.state = "down" }
            node.clockSkewMilliseconds = skews[member.id]
            if let text = wrongClocks[member.id] { node.typedProblems += [.init(.clock, text)] }
            node.isLowOnSpace = state.lowersInlineLimit(member) ? true : nil
            node.machine = member.machine.isEmpty ? nil : member.machine
            node.disk = member.disk.isEmpty ? nil : member.disk
            return node
        }
        let groups = newestGroups(survey.replies)
        let hold = HoldReport(state.hold)
        var general = (problems[nil] ?? []).map { StatusProblem($0, machine: "") } + quorum.problems
        if let text = SpaceReport.problem(of: state) { general.append(StatusProblem(.space, text)) }
        if let problem = missing(in: groups) { general.append(problem) }
        general += WriteBlockers.problems(survey).map { StatusProblem(.redundancy, $0) }
        // The hold's advice does not apply while requests are refused.
        let isServing = !survey.isStale && survey.unresolvedRollback == nil
        general += hold?.explanation.prefix(isServing ? .max : 1) ?? []
        let reported = survey.replies.first.flatMap { ClusterID(bytes: $0.cluster) }
        var report = ClusterReport(
            cluster: (state.cluster ?? reported)?.hex ?? "",
            name: state.clusterName.isEmpty
                ? survey.replies.first?.clusterName ?? "" : state.clusterName,
            epoch: state.epoch.rawValue, replicationFactor: UInt32(state.replicationFactor),
            nodes: nodes,
            ranges: groups.map(range),
            partitions: ClusterReport.Partitions(
                total: UInt64(state.allPlaces.count),
                moving: leader?.partitionsMoving
                    ?? UInt64(state.allPlaces.count { !$0.next.isEmpty }),
                underReplicated: leader?.underReplicatedPartitions ?? 0,
                missingCopies: groups.reduce(0) { $0 + $1.missingCopies }),
            problems: general)
        report.hold = hold
        report.notes = notes(survey)
        CensusSummary.describe(survey, in: &report)
        if !survey.isStale { ReplicationSurvey(state).describe(in: &report) }
        if !survey.isStale { CodingSurvey(state).describe(in: &report) }
        report.usage = usage(survey)
        report.space = survey.isStale ? nil : SpaceReport.space(of: state)
        UndoSurvey(survey).describe(in: &report)
        let catalogue = FailureTolerance(of: groups, live: quorum.responding)
        let chunks = survey.isStale ? nil : FailureTolerance(survey, census: report.census)
        report.failuresTolerated = ClusterReport.FailuresTolerated(
            coordinators: catalogue.nodes, storageNodes: chunks?.nodes)
        report.mayFail = mayFail(in: state, catalogue: catalogue, chunks: chunks)
        report.upgrade = UpgradeReport(survey)
        report.isStale = survey.isStale ? true : nil
        return report
    }

    private static func notes(_ survey: ClusterSurvey) -> [String]? {
        let ofNodes = survey.details.flatMap { id, detail in
            detail.notes.map { "\(survey.state.nodes[id]?.name ?? "\(id)"): \($0)" }
        }
        let notes =
            WriteBlockers.notes(survey) + ofNodes.sorted() + CatalogueSizeWarnings.notes(survey)
        return notes.isEmpty ? nil : notes
    }

    /// Sums the usage of each data range, taken from the replica that has applied the most.
    private static func usage(_ survey: ClusterSurvey) -> ClusterReport.Usage? {
        let replicas = survey.replies.flatMap(\.groups).filter(\.hasObjectCount)
        let byRange = Dictionary(grouping: replicas, by: \.range)
        var usage = ClusterReport.Usage(objects: 0, bytes: 0)
        for range in Set(survey.state.ranges.map(\.range.rawValue)) {
            guard let newest = byRange[range]?.max(by: { $0.appliedIndex < $1.appliedIndex }) else {
                return nil
            }
            usage.objects &+= newest.objectCount
            usage.bytes &+= newest.objectBytes
        }
        return survey.state.ranges.isEmpty ? nil : usage
    }

    private static func mayFail(
        in state: ClusterState, catalogue: FailureTolerance, chunks: FailureTolerance?
    ) -> ClusterReport.MayFail? {
        guard let catalogue = catalogue.domains(in: state), let chunks = chunks?.domains(in: state)
        else { return nil }
        return ClusterReport.MayFail(catalogue: catalogue, chunks: chunks)
    }

    private static func node(
        of node: ClusterState.Node, _ state: ClusterState, holds partitions: Int,
        _ problems: [ProtoNodeProblem]
    ) -> ClusterReport.Node {
        let liveness = state.liveness[node.id]
        var problems = problems.map { StatusProblem($0, machine: node.machine) }
        if let text = SpaceReport.problem(of: node, liveness) {
            problems.append(StatusProblem(.space, text))
        }
        return ClusterReport.Node(
            id: "\(node.id)", label: node.name, role: node.role.rawValue,
            address: node.address, zone: node.zone, state: name(of: liveness?.state),
            membership: name(of: node.membership),
            capacityBytes: node.role == .storage ? node.capacityBytes : 0,
            usedBytes: liveness?.usedBytes ?? 0, freeBytes: liveness?.freeBytes ?? 0,
            partitions: partitions,
            version: node.version, problems: problems)
    }

    private static func name(of state: ProtoNodeState?) -> String {
        switch state {
        case .up: "up"
        case .suspect: "suspect"
        case .down: "down"
        case .stopped: "stopped"
        case .unknown, .UNRECOGNIZED, nil: "unknown"
        }
    }

    private static func name(of membership: ProtoMembership) -> String {
        switch membership {
        case .member: "member"
        case .draining: "draining"
        case .lost: "lost"
        case .left: "left"
        case .unknown, .UNRECOGNIZED: "unknown"
        }
    }

    /// The status of each Raft group, from the coordinator with the newest term.
    private static func newestGroups(_ replies: [ProtoStatusReply]) -> [ProtoGroupStatus] {
        var newest: [UInt32: ProtoGroupStatus] = [:]
        for group in replies.flatMap(\.groups) {
            if let known = newest[group.range] {
                let isNewer = (group.term, group.commitIndex) > (known.term, known.commitIndex)
                guard isNewer || known.leader.isEmpty && group.term == known.term else { continue }
            }
            newest[group.range] = group
        }
        return newest.values.sorted { $0.range < $1.range }
    }

    private static func range(_ group: ProtoGroupStatus) -> ClusterReport.Range {
        ClusterReport.Range(
            name: "\(RangeID(rawValue: group.range))",
            leader: NodeID(bytes: group.leader).map { "\($0)" }, term: group.term,
            commitIndex: group.commitIndex,
            voters: group.voters.compactMap { NodeID(bytes: $0) }.map { "\($0)" },
            learners: group.learners.compactMap { NodeID(bytes: $0) }.map { "\($0)" })
    }

    /// Copies that a write could not store are repaired within seconds, unless a node is down or
    /// full.
    private static func missing(in groups: [ProtoGroupStatus]) -> StatusProblem? {
        let late = groups.filter { $0.missingS > AdminLimits.missingSecondsMax }
        guard let longest = late.map(\.missingS).max() else { return nil }
        let copies = late.reduce(0) { $0 + $1.missingCopies }
        return StatusProblem(
            .copiesMissing,
            "\(copies) copies of chunks are missing, some for \(longest / 60) min: the nodes "
                + "that should have them are down or full, or no good copy is left",
            values: ["copies": "\(copies)", "seconds": "\(longest)"])
    }
}

extension StatusReport {
    /// The leader learns of a node's problems from its heartbeats. The answering gateway knows its
    /// own, and must not report health while the next heartbeat is outstanding.
    static func add(_ problems: [String], of node: String, to report: inout ClusterReport) {
        guard let index = report.nodes.firstIndex(where: { $0.id == node }),
            report.nodes[index].problems.isEmpty
        else { return }
        report.nodes[index].typedProblems = problems.map { StatusProblem(.nodeReport, $0) }
    }
}

extension StatusProblem {
    /// - Parameter machine: Of the node that reports it; empty without `DATA_PATHS`.
    init(_ problem: ProtoNodeProblem, machine: String) {
        switch problem.kind {
        case .unspecified:
            self.init(untyped: problem.text, machine: machine.isEmpty ? nil : machine)
        case .starting: self.init(.starting, problem.text)
        case .diskOutOfService where !machine.isEmpty:
            self = .diskOutOfService(problem.text, machine: machine, path: problem.disk)
        case .diskOutOfService, .other, .UNRECOGNIZED: self.init(.nodeReport, problem.text)
        }
    }
}
