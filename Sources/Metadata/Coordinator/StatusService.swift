import ClusterView
@_spi(ChunkPartition) import Core
import Messages

/// Serves `cluster.status`, for `dstnode status`. Every coordinator reports its Raft groups. The
/// system range's leader adds the nodes, the cluster map and each node's health. A coordinator that
/// knows no leader sends its own copy of the nodes and the map, since the calling gateway may have
/// none.
struct StatusService: Sendable {
    let me: NodeID
    let proposal: FormationProposal
    let consensus: any Consensus
    /// This node's in-memory copy of the system range.
    let mirror: SystemMirror
    let nodes: NodeController
    /// The unreachable nodes that block partition moves.
    let blockers: MoveBlockers
    let clocks: any Clocks

    /// The most queued repairs of one range that are examined per request.
    private static let repairRowsMax: UInt32 = 1_000

    /// - Parameter mayRead: `false` while catalogue reads are stalled. The response then has only
    ///   in-memory state, and does not claim to come from the leader.
    func handle(_ request: ProtoStatusRequest, mayRead: Bool = true) async throws
        -> ProtoStatusReply
    {
        var reply = ProtoStatusReply()
        reply.node = me.data
        reply.cluster = proposal.cluster.data
        reply.clusterName = proposal.settings.clusterName
        reply.isSystemLeader = mayRead && consensus.isLeader(.system)
        for range in consensus.ranges {
            guard let state = await consensus.state(of: range) else { continue }
            var group = ProtoGroupStatus.of(range, state)
            // Ignore read errors: other coordinators have replicas of the range too.
            if mayRead, range != .system { try? await addUsage(of: range, to: &group) }
            if mayRead, range != .system,
                let missing = try? await RepairCount.read(range, consensus, now: clocks.wall)
            {
                group.missingCopies = missing.copies
                group.missingS = missing.seconds
            }
            reply.groups.append(group)
        }
        guard reply.isSystemLeader else {
            let hasLeader = await consensus.state(of: .system)?.leader != nil
            // A replica that cannot be read still reports its groups.
            reply.state =
                (hasLeader || !mayRead ? nil : try? await localState()) ?? coordinatorsOnly
            return reply
        }
        reply.state = try await localState(nodesOnly: request.omitsMap)
        let liveness = await nodes.livenessSnapshot
        reply.liveness = liveness.entries.map { .of($0, $1) }
        reply.details = liveness.entries.filter { $0.value.state == .up }.map { node, entry in
            .with {
                $0.node = node.data
                $0.notes = entry.report.notes
                $0.uptimeMs = entry.report.uptimeMilliseconds
                $0.repairDelayMs = entry.report.repairDelayMilliseconds
                if let skew = node == me ? 0 : entry.clockSkew.milliseconds {
                    $0.clockSkewMs = skew
                }
            }
        }
        for (node, entry) in liveness.entries {
            for text in entry.report.problems {
                var problem =
                    entry.report.typedProblems.first { $0.text == text }
                    ?? ProtoNodeProblem(.unspecified, text)
                problem.node = node.data
                reply.problems.append(problem)
            }
        }
        for node in blockers.unreachable.sorted()
        where liveness.entries[node]?.state == .up {
            reply.problems.append(
                .with {
                    $0.node = node.data
                    ($0.kind, $0.text) = (.other, MoveBlockers.text)
                })
        }
        let up = Set(liveness.entries.filter { $0.value.state == .up }.keys)
        let planner = PartitionPlanner(state: mirror.state, up: up)
        reply.partitionsMoving = UInt64(planner.movingCount)
        reply.underReplicatedPartitions = UInt64(planner.underReplicatedCount)
        return reply
    }

    private func addUsage(of range: RangeID, to group: inout ProtoGroupStatus) async throws {
        func read(_ query: ProtoRangeQuery) async throws -> ProtoRangeResponse {
            let bytes = try await consensus.localQuery(range, try query.serializedBytes())
            return try ProtoRangeResponse(serializedBytes: bytes)
        }
        guard case .usage(let usage) = try await read(.with { $0.usage = .init() }).kind else {
            return
        }
        group.objectCount = usage.objectCount
        group.objectBytes = usage.objectBytes
        group.history = try await read(.with { $0.getHistoryTotals = .init() }).historyTotals
        // Writes cannot reference chunks created before the sweep fence, a cut-off time. Report how
        // far it is ahead of this node's clock.
        group.fenceAheadS = UInt32(
            clamping: Int64(usage.sweepFenceS) - clocks.wall.milliseconds / 1000)
        guard usage.repairCount > 0, consensus.isLeader(range) else { return }
        let page = try await read(.with { $0.listRepairs.limit = Self.repairRowsMax })
        group.shortfalls = Self.shortfalls(in: page.repairs.rows)
    }

    /// For each chunk that is still referenced, its partition and the nodes that lack it.
    static func shortfalls(in rows: [ProtoRepairRow]) -> [ProtoPartitionNodes] {
        Dictionary(grouping: rows.filter { !$0.isUnreferenced }, by: \.chunk).compactMap {
            id, rows in
            ChunkID(bytes: id).map { chunk in
                .with {
                    $0.partition = UInt32(chunk.partition.rawValue)
                    $0.nodes = rows.map(\.node)
                }
            }
        }
    }

    /// The system range's state from the local replica, without access keys, buckets and users.
    private func localState(nodesOnly: Bool = false) async throws -> ProtoChanges {
        let query = ProtoSystemQuery.with { $0.getChanges.nodesOnly = nodesOnly }
        let bytes = try await consensus.localQuery(.system, try query.serializedBytes())
        var state = try ProtoSystemResponse(serializedBytes: bytes).changes
        state.accessKeys = []
        state.buckets = []
        state.users = []
        return state
    }

    /// The coordinators alone, with revision 0. That is enough for a gateway without cluster state
    /// to find and name the leader.
    private var coordinatorsOnly: ProtoChanges {
        .with { state in
            state.nodes = mirror.state.nodes(of: .coordinator).filter(\.isMember).map { node in
                .with {
                    $0.id = node.id.data
                    $0.name = node.name
                    $0.role = .coordinator
                    $0.address = node.address
                    $0.zone = node.zone
                    $0.membership = node.membership
                    $0.version = node.version
                }
            }
        }
    }
}

extension ProtoGroupStatus {
    static func of(_ range: RangeID, _ state: ConsensusState) -> Self {
        .with {
            $0.range = range.rawValue
            if let leader = state.leader { $0.leader = leader.data }
            $0.term = state.term
            $0.commitIndex = state.commitIndex
            $0.appliedIndex = state.appliedIndex
            $0.voters = state.voters.map(\.data)
            $0.learners = state.learners.keys.sorted().map(\.data)
            $0.logFirstIndex = state.logFirstIndex
        }
    }
}
