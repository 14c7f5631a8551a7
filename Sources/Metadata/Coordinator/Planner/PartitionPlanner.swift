import ClusterView
import Core
import Messages
import Placement

/// Chooses the next change of the cluster map, which assigns partitions to storage nodes. Pure.
/// ``PartitionMover`` calls it repeatedly on the system range's leader.
///
/// A move has three steps: begin (the partition stops accepting new chunks), pull (each destination
/// copies the partition), and commit. The old replica nodes then delete their copies on their own.
/// Moves in progress are recorded in the map, so a new leader continues them.
package struct PartitionPlanner: Sendable {
    /// A copy of a partition that one destination node must make before the move can be committed.
    package struct Pull: Hashable, Sendable {
        package let partition: PartitionID
        package let destination: NodeID
        /// The living replica nodes to copy from, in order of preference.
        package let sources: [NodeID]
        /// A map epoch (version) at which the move had already begun.
        package let epoch: Epoch

        var lossesTolerated: Int {
            Redundancy(available: sources.count, profile: partition.profile).lossesTolerated
        }

        package var id: PullID {
            PullID(partition: partition, destination: destination, epoch: epoch)
        }
    }

    /// Identifies one destination of one move, for recording that its pull has succeeded. The epoch
    /// limits it to that move: the partition accepts new chunks before any later move to the same
    /// node.
    package struct PullID: Hashable, Sendable {
        package let partition: PartitionID
        package let destination: NodeID
        package let epoch: Epoch
    }

    /// A change of the map.
    package struct Change: Equatable, Sendable {
        package let command: ProtoChangePartitions
        /// The partitions whose failing moves this change cancels, to let other moves run.
        package let deferred: [PartitionID]
    }

    private let state: ClusterState
    /// The nodes that are currently up.
    private let up: Set<NodeID>
    /// The nodes that get no partitions for now, because they were full or unreachable.
    private let full: Set<NodeID>
    /// The disk usage of the nodes that have reported it.
    private let disks: [NodeID: DiskUse]
    private let failures: MoveFailures
    /// The placement of every partition of every pool.
    private let places: [PartitionPlace]
    /// The nodes whose copies count: members and draining nodes, even if they are down.
    private let live: Set<NodeID>
    /// The nodes that are marked lost but not removed. They may return with their copies.
    private let lost: Set<NodeID>

    package init(
        state: ClusterState, up: Set<NodeID>, full: Set<NodeID> = [],
        disks: [NodeID: DiskUse] = [:], failures: MoveFailures = MoveFailures()
    ) {
        self.state = state
        self.up = up
        self.full = full
        self.disks = disks
        self.failures = failures
        places = state.allPlaces
        live = Set(
            state.nodes(of: .storage)
                .filter { $0.membership == .member || $0.membership == .draining }.map(\.id))
        lost = Set(state.nodes(of: .storage).filter { $0.membership == .lost }.map(\.id))
    }

    /// Whether every partition has replica nodes. Until then no object can be stored.
    package var isAssigned: Bool { state.partitions.allSatisfy { !$0.nodes.isEmpty } }

    /// The change to propose next, or `nil` if there is none.
    ///
    /// - Parameter isSettled: Whether the set of storage nodes has been stable for a moment. The
    ///   first assignment waits for that: it copies no data, so it should cover all nodes that
    ///   start together.
    package func change(isSettled: Bool) -> Change? { plan(isSettled: isSettled).change }

    /// Like ``change(isSettled:)``, but also returns the target nodes of each partition, in the
    /// order of `allPlaces`.
    func plan(isSettled: Bool) -> (change: Change?, target: [[NodeID]]) {
        guard state.replicationFactor > 0 else { return (nil, []) }
        let candidates = state.nodes(of: .storage).filter(\.isMember)
        // Create erasure-coded pools before the first assignment, which lets writes begin.
        if isAssigned || isSettled, let pool = newPool(on: candidates) {
            return (Change(command: pool, deferred: []), [])
        }
        if isAssigned { return plan(with: candidates) }
        let ready = candidates.filter { up.contains($0.id) }
        guard isSettled, ready.count >= state.targetReplicationFactor else { return (nil, []) }
        return plan(with: ready)
    }

    /// Assigns the partitions of one erasure profile that a policy needs and that has no pool yet.
    /// Several pools would not fit in one command.
    private func newPool(on nodes: [ClusterState.Node]) -> ProtoChangePartitions? {
        guard let profile = state.activeProfiles.subtracting(state.codedPartitions.keys).min(),
            nodes.count >= profile.width
        else { return nil }
        let partitions = Array(PartitionID.all(of: profile))
        let target = Layout.target(
            current: partitions.map { _ in [] }, nodes: nodes.map(layoutNode), profile: profile)
        return .with {
            $0.epoch = state.epoch.rawValue
            $0.assign = zip(partitions, target).map { .of($0, nodes: $1) }
        }
    }

    private func layoutNode(_ node: ClusterState.Node) -> LayoutNode {
        LayoutNode(
            id: node.id, zone: node.zone,
            machine: node.machine, capacityBytes: node.capacityBytes,
            usableBytes: disks[node.id]?.usableBytes, usedBytes: disks[node.id]?.usedBytes,
            isFull: full.contains(node.id))
    }

    /// The planned nodes of each partition of a pool. A `nil` profile means the replicated pool.
    private func target(of profile: ErasureProfile?, on nodes: [LayoutNode]) -> [[NodeID]] {
        let pool = state.pool(of: profile)
        let base = MovePlan.base(of: pool)
        let bytes = DiskUse.partitionBytes(of: pool, on: disks)
        guard let profile else {
            return Layout.target(
                current: base, nodes: nodes, replicas: state.targetReplicationFactor,
                partitionBytes: bytes, sharesDisks: !state.codedPartitions.isEmpty)
        }
        guard isAssigned else { return base }
        return Layout.target(current: base, nodes: nodes, profile: profile, partitionBytes: bytes)
    }

    private func plan(with nodes: [ClusterState.Node]) -> (change: Change?, target: [[NodeID]]) {
        let target = state.poolProfiles.flatMap { self.target(of: $0, on: nodes.map(layoutNode)) }
        let plan = MovePlan(
            places: places, target: target, live: live, lost: lost, full: full,
            unresponsive: Set(nodes.map(\.id)).subtracting(up),
            draining: live.subtracting(nodes.map(\.id)), failures: failures,
            replicas: state.targetReplicationFactor,
            limits: MoveLimits(
                movesMax: CoordinatorLimits.movesMax,
                receivesPerNodeMax: CoordinatorLimits.movesPerNodeMax,
                lastCopyExtra: CoordinatorLimits.lastCopyMovesMax))
        // A renewal reassigns a partition whose data is permanently lost. Like a reordering it
        // copies nothing, so it begins and commits in one command.
        let renew = plan.recreate.filter { step in
            step.nodes.allSatisfy { up.contains($0) || state[step.partition].nodes.contains($0) }
        }
        let immediate =
            plan.reorder + renew.filter { $0.partition.profile == nil }
            + renew.filter { $0.partition.profile != nil }.prefix(CoordinatorLimits.renewalsMax)
        let cancel = plan.cancel + plan.deferred
        if plan.assign.isEmpty, plan.begin.isEmpty, immediate.isEmpty, cancel.isEmpty {
            return (nil, target)
        }
        let command = ProtoChangePartitions.with {
            $0.epoch = state.epoch.rawValue
            $0.assign = plan.assign.map { .of($0.partition, nodes: $0.nodes) }
            $0.begin = (plan.begin + immediate).map { .of($0.partition, next: $0.nodes) }
            $0.commit = immediate.map { UInt32($0.partition.rawValue) }
            $0.cancel = cancel.map { UInt32($0.rawValue) }
            // A renewed partition has lost its chunks. This flag requests a census (a check of all
            // referenced chunks), the only way to identify the affected objects.
            $0.isIncomplete = !renew.isEmpty
        }
        return (Change(command: command, deferred: plan.deferred), target)
    }

    /// The moves in progress. A fenced partition, which is closed to writes before its pool is
    /// removed, only looks like a move; ``PoolController`` handles it.
    private var moves: [(PartitionID, PartitionPlace)] {
        zip(state.allPartitions, places).filter { !$1.next.isEmpty && !$1.isFenced }
    }

    /// The pulls that the moves in progress need. A move without enough living sources gets none,
    /// because an empty copy must not count as a replica.
    package var pulls: [Pull] {
        moves.flatMap { partition, place -> [Pull] in
            let sources = place.nodes.filter { live.contains($0) }
            guard place.hasSources(among: live) else { return [] }
            return place.receivers(among: live).filter(up.contains).map { destination in
                Pull(
                    partition: partition, destination: destination,
                    sources: sources.filter { $0 != destination },
                    epoch: state.epoch(of: partition))
            }
        }
    }

    /// Every destination of the moves in progress, including those that are down.
    package var pullIDs: Set<PullID> {
        Set(
            moves.flatMap { partition, place in
                place.receivers(among: live).map {
                    PullID(partition: partition, destination: $0, epoch: state.epoch(of: partition))
                }
            })
    }

    /// The command that commits each move whose destinations have all pulled and are not lost, or
    /// `nil` if no move is ready.
    ///
    /// - Parameter incomplete: Those of `done` that could not copy every chunk. Their commit also
    ///   requests a census.
    package func commit(done: Set<PullID>, incomplete: Set<PullID> = []) -> ProtoChangePartitions? {
        let ready = moves.filter { partition, place in
            let epoch = state.epoch(of: partition)
            return place.receivers(among: live).allSatisfy {
                let pullID = PullID(partition: partition, destination: $0, epoch: epoch)
                return Mutation.isOnForTest(.commitUnpulledMove)
                    || live.contains($0) && done.contains(pullID)
            }
        }
        if ready.isEmpty { return nil }
        return .with {
            $0.epoch = state.epoch.rawValue
            $0.commit = ready.map { UInt32($0.0.rawValue) }
            $0.isIncomplete = incomplete.contains { pullID in
                pullID.epoch == state.epoch(of: pullID.partition)
                    && ready.contains { $0.0 == pullID.partition }
            }
        }
    }

    /// The number of partitions with fewer copies than required on nodes that are up.
    package var underReplicatedCount: Int {
        // A node that was just removed stays up until its last heartbeat is too old.
        let serving = up.filter { state.nodes[$0]?.membership != .left }
        return places.count { place in
            let live = place.redundancy(counting: serving.contains)
            return !place.nodes.isEmpty && live.isShort(of: state.requiredCopies(on: place.nodes))
        }
    }

    package var movingCount: Int { places.count { !$0.next.isEmpty && !$0.isFenced } }
}

extension ProtoPartitionNodes {
    static func of(
        _ partition: PartitionID, nodes: [NodeID] = [], next: [NodeID] = []
    ) -> Self {
        .with {
            $0.partition = UInt32(partition.rawValue)
            $0.nodes = nodes.map(\.data)
            $0.next = next.map(\.data)
        }
    }
}
