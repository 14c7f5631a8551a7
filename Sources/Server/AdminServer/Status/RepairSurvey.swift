import AdminAPI
import ClusterView
import Core
import Foundation
import Messages

/// Sums the nodes' responses to `cluster.repair`. Pure.
struct RepairSurvey {
    enum NodeResponse: Sendable {
        case reply(ProtoRepairStatusReply)
        /// Why the node gave no reply, phrased to follow its name.
        case missing(String)
    }

    private let state: ClusterState
    private var moves: ProtoMoveStatus?
    private var queues: [UInt32: ProtoRepairQueueStatus] = [:]
    private var copies: [(node: ClusterState.Node, status: ProtoCopyStatus)] = []
    private var unknown: [String] = []

    init(_ state: ClusterState, _ responses: [NodeID: NodeResponse]) {
        self.state = state
        for node in state.nodes.values.sorted(by: { ($0.name, $0.id) < ($1.name, $1.id) }) {
            switch responses[node.id] {
            case .reply(let reply):
                if reply.hasMoves { moves = reply.moves }
                for queue in reply.queues { queues[queue.range] = queue }
                if reply.hasCopies { copies.append((node, reply.copies)) }
            case .missing(let reason) where node.role == .storage:
                unknown.append("\(node.name) \(reason): its rate and own repair are not counted")
            // Only leaders report statistics, and missing leaders are reported below.
            case .missing, nil: break
            }
        }
        let advice = "there is none, or it is new"
        if moves == nil {
            unknown.append("moves are not counted: no system leader reported (\(advice))")
        }
        let unreportedCount = state.ranges.count { queues[$0.range.rawValue] == nil }
        if unreportedCount > 0 {
            unknown.append(
                "queued repairs of \(unreportedCount) ranges are not counted: no leader reported (\(advice))"
            )
        }
    }

    var report: RepairReport {
        var report = RepairReport()
        let moves = moves ?? ProtoMoveStatus()
        report.queued = work(chunks: queues.values.reduce(0) { $0 + $1.copies })
        // Pulls that have listed their partition know how many chunks are left.
        let unlisted = moves.inProgress - min(moves.inProgress, sum(\.pulls))
        report.moving = work(partitions: unlisted, plus: sum(\.pullChunks))
        report.moving.partitions = moves.inProgress
        report.notBegun = work(partitions: moves.notBegun)
        report.awaitingDelay = work(partitions: moves.awaitingDelay)
        report.noDestination = work(partitions: moves.noDestination)
        report.local.chunks = sum(\.ownChunks)
        report.local.bytes = copies.map(\.status).reduce(0) {
            $0 + ($1.ownBytes > 0 ? $1.ownBytes : work(chunks: $1.ownChunks).bytes)
        }
        report.lastCopies = work(
            partitions: moves.lastCopies, plus: queues.values.reduce(0) { $0 + $1.lastCopies })
        let parts = [
            report.queued, report.moving, report.notBegun, report.local, report.awaitingDelay,
            report.noDestination,
        ]
        report.left.chunks = parts.reduce(0) { $0 + $1.chunks }
        report.left.bytes = parts.reduce(0) { $0 + $1.bytes }
        report.left.partitions = parts.reduce(0) { $0 + ($1.partitions ?? 0) }
        report.left.isEstimate = parts.contains(where: \.isEstimate)
        let isIdle = report.left.chunks == 0 && report.left.partitions == 0 && moves.noSource == 0
        report.isFinished = isIdle && unknown.isEmpty
        report.bytesPerSecond = sum(\.receivedBytesPerS)
        let canFinish = moves.awaitingDelay + moves.noDestination + moves.noSource == 0
        if report.isFinished {
            report.estimatedSeconds = 0
        } else if canFinish, report.bytesPerSecond > 0 {
            report.estimatedSeconds = report.left.bytes / report.bytesPerSecond + 1
        }
        report.blockers = isIdle ? [] : moveBlockers(moves) + queueBlockers
        report.unknown = unknown
        report.nodes = copies.map {
            RepairReport.Node(
                label: $0.node.name, received: $0.status.receivedBytesPerS,
                limit: $0.status.limitBytesPerS, allowed: $0.status.allowedBytesPerS)
        }
        return report
    }

    private func sum(_ field: (ProtoCopyStatus) -> UInt64) -> UInt64 {
        copies.reduce(0) { $0 + field($1.status) }
    }

    /// `count` times the ratio of two sums over the storage nodes, rounded up.
    private func scaled(
        _ count: UInt64, _ field: (ProtoCopyStatus) -> UInt64,
        per unit: (ProtoCopyStatus) -> UInt64
    ) -> UInt64 {
        let exact = Double(count) * Double(sum(field)) / Double(max(1, sum(unit)))
        return UInt64(min(exact.rounded(.up), 0x1p60))
    }

    private func work(chunks: UInt64) -> RepairReport.Work {
        var work = RepairReport.Work()
        work.chunks = chunks
        work.bytes = scaled(chunks, \.storedBytes, per: \.storedChunks)
        return work
    }

    private func work(partitions: UInt64, plus chunks: UInt64 = 0) -> RepairReport.Work {
        var work = work(
            chunks: chunks + scaled(partitions, \.storedChunks, per: \.storedPartitions))
        work.partitions = partitions
        work.isEstimate = partitions > 0
        return work
    }

    private func names(_ ids: some Sequence<Data>) -> String {
        Set(ids).compactMap { NodeID(bytes: $0) }.map { state.nodes[$0]?.name ?? "\($0)" }
            .sorted().joined(separator: ", ")
    }

    private func moveBlockers(_ moves: ProtoMoveStatus) -> [String] {
        let delay = DurationText.format(.milliseconds(state.repairDelayMilliseconds))
        let remaining: Int = state.nodes(of: .storage).count { node in
            node.isMember && !moves.down.contains { $0.node == node.id.data }
        }
        var blockers = moves.down.map { down in
            let outlook: String =
                remaining < state.targetReplicationFactor
                ? "no other disk can take its copies: start it, or add a storage node"
                : "its copies are rebuilt in about \(down.lostInMs / 1000 + 1) s unless it returns"
            return "waiting for REPAIR_DELAY (\(delay)): \(names([down.node])) is down, and "
                + outlook
        }
        if moves.noDestination > 0 {
            let members = state.nodes(of: .storage).count(where: \.isMember)
            let widest = state.codedPartitions.keys.filter { $0.width > members }.max()
            let needed = max(state.targetReplicationFactor, widest?.width ?? 0)
            let purpose = widest.map { " for erasure profile \($0)" } ?? ""
            let reason =
                members < needed
                ? "\(needed) storage nodes are needed\(purpose), and the cluster has \(members)"
                : "no other node has free space"
            let isConverting: Bool = widest.map { !state.activeProfiles.contains($0) } ?? false
            blockers.append(
                "\(moves.noDestination) copies of partitions have no destination: \(reason); add "
                    + "a storage node"
                    + (isConverting ? ", or wait for conversion (`dstnode erasure status`)" : ""))
        }
        if moves.noSource > 0 {
            blockers.append(
                "\(moves.noSource) partitions have no source: start one of their lost nodes")
        }
        let full = Set(moves.full).subtracting(moves.unreachable)
        if !full.isEmpty {
            blockers.append("no free space, or a failed disk, on \(names(full))")
        }
        if !moves.unreachable.isEmpty {
            blockers.append(
                "moves cannot reach \(names(moves.unreachable)): check ADVERTISE_ADDRESS and "
                    + "firewalls")
        }
        if !moves.failure.isEmpty { blockers.append("moves keep failing: \(moves.failure)") }
        return blockers
    }

    private var queueBlockers: [String] {
        var blockers: [String] = []
        let blockedNodes = queues.values.flatMap(\.failedNodes)
        if !blockedNodes.isEmpty {
            blockers.append(
                "queued repairs wait for nodes that are down or full: \(names(blockedNodes))")
        }
        let noSource = queues.values.reduce(0) { $0 + $1.noSource }
        if noSource > 0 {
            blockers.append(
                "\(noSource) queued repairs found no readable source: run `dstnode fsck`")
        }
        return blockers
    }
}
