import AdminAPI
import ClusterView
import Core
import Messages

/// Which coordinators are missing, and what an operator does about it. Pure.
struct QuorumReport {
    private let survey: ClusterSurvey
    let responding: Set<NodeID>
    /// Of the system range; the member coordinators if none of them responds.
    private let voters: Set<NodeID>
    let missing: Set<NodeID>

    init(_ survey: ClusterSurvey) {
        self.survey = survey
        responding = Set(survey.replies.compactMap { NodeID(bytes: $0.node) })
        let members = Set(survey.state.nodes(of: .coordinator).filter(\.isMember).map(\.id))
        let group = survey.replies.compactMap(\.systemGroup).filter { !$0.voters.isEmpty }
            .max { $0.commitIndex < $1.commitIndex }
        voters = group.map { Set($0.voters.compactMap { NodeID(bytes: $0) }) } ?? members
        missing = (survey.leader == nil ? members.union(voters) : members).subtracting(responding)
    }

    var problems: [StatusProblem] {
        var lines: [StatusProblem] = []
        if let rollback = survey.unresolvedRollback {
            lines.append(StatusProblem(.rollback, rollback))
        } else if !survey.isFresh {
            let text =
                "this gateway has lost contact with the coordinators' leader and refuses requests"
                + (survey.isStale ? "; the state of storage nodes and gateways is unknown" : "")
            lines.append(StatusProblem(.noContact, text))
        }
        if !missing.isEmpty {
            let text =
                "\(responding.count) of \(responding.count + missing.count) coordinators answer; "
                + "missing: \(names(of: missing))"
            let ids = missing.sorted().map { "\($0)" }.joined(separator: ",")
            lines.append(StatusProblem(.coordinatorsMissing, text, values: ["ids": ids]))
        }
        guard survey.leader == nil else { return lines + stuckRanges }
        lines += localFaults.map { StatusProblem(.nodeReport, $0) }
        // A leader that cannot read its replica replies as a follower does, and says why.
        if survey.replies.contains(where: { $0.systemGroup?.leader == $0.node }),
            !localFaults.isEmpty
        {
            return lines
        }
        // An election takes less time than a gateway needs to go stale.
        if survey.isStale { return lines + diagnosis }
        return lines + [
            StatusProblem(.noLeader, "the system range has no leader", subject: "system")
        ]
    }

    /// While the system range has a quorum, another range may have lost its own in a change of
    /// voters.
    private var stuckRanges: [StatusProblem] {
        let groups = Dictionary(grouping: survey.replies.flatMap(\.groups), by: \.range)
        let stuck: [RangeID] = groups.filter { _, views in
            let voters = Set(views.flatMap(\.voters).compactMap { NodeID(bytes: $0) })
            return views.allSatisfy(\.leader.isEmpty) && !voters.isEmpty
                && voters.intersection(responding).count * 2 <= voters.count
        }.keys.sorted().map { RangeID(rawValue: $0) }
        guard !stuck.isEmpty else { return [] }
        let text =
            "\(stuck.map { "\($0)" }.joined(separator: ", ")) cannot elect a leader without the "
            + "missing coordinators: start them; if their disks are gone, stop all "
            + "coordinators and run `dstnode recover` on \(names(of: newestSurvivor))"
        return [StatusProblem(.electionFails, text)]
    }

    /// Slow disks and stalls, as the coordinators report them while there is no leader.
    private var localFaults: [String] {
        survey.replies.flatMap { reply in
            reply.problems.filter { $0.node == reply.node }.compactMap { problem in
                NodeID(bytes: problem.node).map { "\(names(of: [$0])): \(problem.text)" }
            }
        }.sorted()
    }

    private var diagnosis: [StatusProblem] {
        let start = StatusProblem.next(
            "start the missing coordinators on their own disks; if they are running, "
                + "check the network", kind: .startCoordinators)
        if responding.isEmpty, !survey.superseded.isEmpty {
            return [
                StatusProblem(
                    .coordinatorsSuperseded,
                    "these coordinators are refused, because their catalogue is from before the "
                        + "last restore or recovery: \(names(of: survey.superseded))"),
                .next(
                    "put the newer data directories back; or, to go on from this catalogue, "
                        + "stop all coordinators and run `dstnode recover` on one of them"),
            ]
        }
        if responding.isEmpty {
            let restore = StatusProblem.conditional(
                "all disks are gone but one, run `dstnode recover` on that coordinator; "
                    + "if all are gone, run `dstnode restore` with a backup")
            guard missing.isEmpty else { return [start, restore] }
            guard let problem = survey.contactProblem else {
                let text = "this gateway is still looking for the coordinators: try again"
                return [StatusProblem(.noContact, text)]
            }
            return [
                StatusProblem(.noContact, "no coordinator answers: \(problem.brief)"), start,
                restore,
            ]
        }
        let reportedLeaders = survey.replies.compactMap {
            $0.systemGroup.flatMap { NodeID(bytes: $0.leader) }
        }
        if let leader = reportedLeaders.first(where: { !responding.contains($0) }) {
            return [
                StatusProblem(
                    .noContact,
                    "the system range's leader, \(names(of: [leader])), does not answer this gateway"
                ),
                .next("check the network between them"),
            ]
        }
        guard responding.intersection(voters).count <= voters.count / 2 else {
            return [
                StatusProblem(
                    .electionFails,
                    "the system range has no leader, although a majority of its voters answers"),
                localFaults.isEmpty
                    ? .next(
                        "check the network between the coordinators, and their logs")
                    : .next(
                        "check the disks of those coordinators; an election needs three syncs"),
            ]
        }
        return [
            StatusProblem(
                .quorumLost,
                "the quorum is lost: the system range has no leader, and needs "
                    + "\(voters.count / 2 + 1) of its \(voters.count) voters"),
            start,
            .conditional(
                "their disks are gone, stop all coordinators and run `dstnode recover` "
                    + "on \(names(of: newestSurvivor)); if no coordinator's disk is left, run "
                    + "`dstnode restore` with a backup"),
        ]
    }

    /// The responding coordinator that has committed the most entries.
    private var newestSurvivor: [NodeID] {
        let progress = survey.replies.compactMap { reply in
            NodeID(bytes: reply.node).map { (reply.groups.reduce(0) { $0 + $1.commitIndex }, $0) }
        }
        return progress.max { $0 < $1 }.map { [$0.1] } ?? []
    }

    private func names(of ids: some Sequence<NodeID>) -> String {
        ids.map { id in
            let node = survey.state.nodes[id]
            let address = (node?.address ?? survey.addresses[id]).map { " (\($0))" } ?? ""
            return (node?.name ?? "\(id)") + address
        }.sorted().joined(separator: ", ")
    }
}
