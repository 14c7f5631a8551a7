import AdminAPI
import ClusterView
import Core
import Placement

/// Reports whether the replication factor can be changed, the progress of a change, and what
/// redundancy is missing. Pure.
struct ReplicationSurvey {
    private let state: ClusterState
    private let members: [ClusterState.Node]

    init(_ state: ClusterState) {
        self.state = state
        members = state.nodes(of: .storage).filter(\.isMember).sorted { $0.name < $1.name }
    }

    /// - Returns: Why the factor cannot be set; `nil` also if it is the target already.
    func refusal(of factor: Int, isForced: Bool = false) -> String? {
        let target = state.targetReplicationFactor
        if factor == target { return nil }
        if let shortage = nodeShortage(for: factor) { return shortage }
        if factor < target { return refusal(ofLoweringTo: factor, isForced: isForced) }
        let disks = disks
        let absent = members.filter { disks[$0.id] == nil }.map(\.name)
        guard members.count - absent.count >= factor else {
            return "\(factor) copies need \(factor) storage nodes that are up; start or wait for "
                + absent.joined(separator: ", ")
        }
        let places = state.partitions
        let (product, overflowed) = DiskUse.partitionBytes(of: places, on: disks)
            .multipliedReportingOverflow(by: UInt64(places.count))
        let stored = overflowed ? .max : product
        let fitting = SpaceReport.usableBytes(free: space(for: factor, disks), copies: factor)
        guard stored >= fitting else { return nil }
        return "too little free space for \(factor) copies: one copy of all chunks takes about "
            + "\(ByteSize.format(Int(clamping: stored))), and the storage nodes can hold \(factor) "
            + "copies of \(ByteSize.format(Int(clamping: fitting))). Add nodes or larger disks"
            + (state.undoWindowMilliseconds > 0 ? ", or run `dstnode undo purge`" : "")
    }

    private func refusal(ofLoweringTo factor: Int, isForced: Bool) -> String? {
        if let profile = state.activeProfiles.filter({ factor < $0.copiesNeeded }).max() {
            return "\(profile) needs \(profile.copiesNeeded) copies of small chunks: first choose "
                + "another profile, or off, with `dstnode erasure set`"
        }
        // The cluster has not reported the copies of an unfinished raise yet.
        if factor >= state.replicationFactor { return nil }
        let absent: [String] = state.nodes(of: .storage).filter {
            ($0.isMember || $0.membership == .draining) && state.liveness[$0.id]?.state != .up
                && state.partitionCount(of: $0.id) > 0
        }.map(\.name).sorted()
        guard absent.isEmpty else {
            return
                "the remaining copies cannot be verified without \(absent.joined(separator: ", "))"
                + ": start each, or run `dstnode node remove --force NAME` if it will not return"
        }
        let dropsCopies: Bool = state.partitions.contains { place in
            place.nodes.count { state.nodes[$0]?.membership != .left } > factor
        }
        guard dropsCopies, !isForced else { return nil }
        let risk: String =
            factor == 1
            ? "losing any storage node loses data"
            : "losing \(factor) storage nodes loses data, and writes need "
                + "\(Redundancy.writeQuorum(of: factor)) of the \(factor) copies"
        return "lowering REPLICATION_FACTOR from \(state.replicationFactor) to \(factor) deletes "
            + "copies, after which \(risk). To accept that, add --force"
    }

    /// Call it after the census and the ranges are in the report.
    func describe(in report: inout ClusterReport) {
        report.replicationChange = change(report)
        report.votersNote = votersNote(report)
        let lines = (report.replicationChange?.lines ?? []) + notes(report)
        if !lines.isEmpty { report.notes = (report.notes ?? []) + lines }
        if state.isRaisingReplication, let text = nodeShortage(for: state.targetReplicationFactor) {
            report.add(.redundancy, "raising REPLICATION_FACTOR cannot finish: \(text)")
        }
        if let erasureProblem { report.add(.redundancy, erasureProblem) }
    }

    /// Missing redundancy that the operator chose, so it leaves the cluster healthy.
    func notes(_ report: ClusterReport) -> [String] {
        [copiesNote, machinesNote, autoNote, votersNote(report), catalogueDiskNote].compactMap {
            $0
        }
    }

    /// The usable space of each machine if copies will be on distinct ones, else of each disk.
    private func space(for factor: Int, _ disks: [NodeID: DiskUse]) -> [UInt64] {
        let isByMachine = state.topology.machineCount >= factor
        return Dictionary(grouping: members) {
            isByMachine && !$0.machine.isEmpty ? $0.machine : "\($0.id)"
        }.values.map { $0.reduce(0) { $0 + (disks[$1.id]?.usableBytes ?? 0) } }
    }

    private var erasureProblem: String? {
        guard case .profile(let profile) = state.pendingErasureSetting else { return nil }
        let fact = "ERASURE_CODING=\(profile) is not in effect, so chunks are stored as copies. "
        return state.topology.refusal(of: profile).map {
            fact + "\($0). `dstnode erasure set` replaces the setting"
        }
    }

    private var autoNote: String? {
        guard state.pendingErasureSetting == .auto, state.erasureProfile == nil else { return nil }
        return state.topology.autoRefusal.map { "ERASURE_CODING=auto stores copies: \($0)" }
    }

    private var machinesNote: String? {
        let machines = state.topology.machineCount
        let factor = state.targetReplicationFactor
        guard machines < factor, members.count >= factor else { return nil }
        return machines == 1
            ? "all disks are in one machine, so losing it loses all data"
            : "\(factor) copies share \(machines) machines, so writes may fail while one is down: "
                + "add \(factor - machines)"
    }

    private var copiesNote: String? {
        guard state.targetReplicationFactor == 1 else { return nil }
        let chunk = state.codedPartitions.isEmpty ? "chunk" : "chunk that is not erasure-coded"
        let fact = "no redundancy: each \(chunk) has one copy, so losing "
        guard members.count > 1 else {
            return fact + "the disk loses data. To add nodes, see \"Grow a cluster\" in the manual"
        }
        return fact + "any of the \(members.count) storage nodes loses data. Run `dstnode settings "
            + "set REPLICATION_FACTOR \(min(3, members.count))`"
    }

    private func votersNote(_ report: ClusterReport) -> String? {
        guard report.ranges.contains(where: { $0.voters.count == 1 }) else {
            return sharedMachineNote(report)
        }
        let missing = 3 - state.nodes(of: .coordinator).count(where: \.isMember)
        return "the metadata has one voter, so losing that coordinator stops the cluster. "
            + (missing > 0
                ? "Three coordinators or `all` nodes are needed: add \(missing)"
                : "The other coordinators vote once two of them are up and have caught up")
    }

    private func sharedMachineNote(_ report: ClusterReport) -> String? {
        let voters = report.nodes.filter { report.ranges.first?.voters.contains($0.id) == true }
        let machines = voters.compactMap(\.machine)
        return machines.first { name in machines.count { $0 == name } * 2 > voters.count }.map {
            "the catalogue's voters share the machine \($0), so losing it stops the cluster. They "
                + "move apart once there are three machines"
        }
    }

    /// The chunks of a machine with several disks may survive a loss that its catalogue does not.
    private var catalogueDiskNote: String? {
        let coordinators = state.nodes(of: .coordinator).filter(\.isMember)
        guard coordinators.count == 1, let only = coordinators.first, !only.machine.isEmpty else {
            return nil
        }
        let disk = only.disk.isEmpty ? "the disk of DATA_PATH" : "disk \(only.disk)"
        return "the only copy of the catalogue is on \(disk) of \(only.machine): if that "
            + "disk fails, no object can be read until a backup is restored. Keep backups on "
            + "another disk or machine, or use three disks: see \"Backup\" in the manual"
    }

    private func change(_ report: ClusterReport) -> ReplicationChange? {
        let isLowering: Bool = !state.isRaisingReplication
        if isLowering, state.surplusPartitionCount == 0 { return nil }
        let target = state.targetReplicationFactor
        var blockers = nodeShortage(for: target).map { [$0] } ?? []
        for node in report.nodes where node.role == NodeRole.storage.rawValue {
            guard node.membership == "member" || node.partitions > 0 else { continue }
            if isLowering, node.membership == "left" { continue }
            if node.state != "up" {
                blockers.append("\(node.label) is \(node.state): start or replace it")
            } else if node.usedBytes > 0, node.freeBytes < PlacementLimits.refusalBytes {
                blockers.append("\(node.label) is full: add space, or delete objects")
            }
        }
        if isLowering {
            return ReplicationChange(
                target: target,
                partitionsDone: state.partitions.count - state.surplusPartitionCount,
                partitionsTotal: state.partitions.count, blockers: blockers, isLowering: true)
        }
        if let count = report.census?.damagedObjects, count > 0 {
            blockers.append(
                "damaged objects: \(count). List them with `dstnode fsck --damaged`, then "
                    + "overwrite or delete them")
        }
        if let count = report.census?.missingCopies, count > 0 {
            blockers.append(
                "chunk copies to repair: \(count). If they remain, run `dstnode fsck --deep`")
        }
        return ReplicationChange(
            target: target, partitionsDone: state.widenedPartitionCount,
            partitionsTotal: state.partitions.count, blockers: blockers)
    }

    private func nodeShortage(for factor: Int) -> String? {
        guard members.count < factor else { return nil }
        let others = state.nodes(of: .storage).contains { !$0.isMember && $0.membership != .left }
        return "\(factor) copies need \(factor) storage nodes, and the cluster has \(members.count)"
            + (others ? " besides draining and lost ones" : "") + ": add \(factor - members.count)"
    }

    /// The disk usage of the nodes that are up and have reported it.
    private var disks: [NodeID: DiskUse] {
        state.liveness.filter { $1.state == .up && ($1.usedBytes > 0 || $1.freeBytes > 0) }
            .mapValues { DiskUse(usedBytes: $0.usedBytes, freeBytes: $0.freeBytes) }
    }
}
