import ClusterView
import Core
import Messages
import Placement

/// Decides the next change of the cluster map. Pure; asked by the system range's leader again and
/// again.
///
/// A move takes three steps, each a command: begin (no new chunks go to the partition), copy,
/// commit. The old holders drop their copies afterwards, by themselves. Whoever leads next finds
/// the moves that are under way in the map and goes on.
package struct PartitionPlanner: Sendable {
    /// A pull that one node has to make so that one move can be committed.
    package struct Pull: Hashable, Sendable {
        package let partition: PartitionID
        package let taker: NodeID
        /// Living holders, in order of preference.
        package let sources: [NodeID]
        /// Of the map, when the move was there already.
        package let epoch: Epoch

        var lossesTolerated: Int {
            Redundancy(available: sources.count, profile: partition.profile).lossesTolerated
        }

        package var arrival: Arrival {
            Arrival(partition: partition, taker: taker, epoch: epoch)
        }
    }

    /// That a node has all that a move is to bring it. It counts for that move alone: before the
    /// next one to the same node the partition takes new chunks.
    package struct Arrival: Hashable, Sendable {
        package let partition: PartitionID
        package let taker: NodeID
        package let epoch: Epoch
    }

    /// A change of the map.
    package struct Change: Equatable, Sendable {
        package let command: ProtoChangePartitions
        /// Partitions whose moves it cancels to make others.
        package let putOff: [PartitionID]
    }

    private let state: ClusterState
    /// Nodes that answer just now.
    private let up: Set<NodeID>
    /// Nodes that could take no more when they last tried.
    private let full: Set<NodeID>
    /// Of the nodes that have said how full they are.
    private let disks: [NodeID: DiskUse]
    private let trials: MoveTrials
    /// Of all pools.
    private let places: [PartitionPlace]
    /// Nodes whose copies count.
    private let living: Set<NodeID>
    /// Nodes that were given up, not removed: their copies may come back with them.
    private let lost: Set<NodeID>

    package init(
        state: ClusterState, up: Set<NodeID>, full: Set<NodeID> = [],
        disks: [NodeID: DiskUse] = [:], trials: MoveTrials = MoveTrials()
    ) {
        self.state = state
        self.up = up
        self.full = full
        self.disks = disks
        self.trials = trials
        places = state.allPlaces
        living = Set(
            state.nodes(of: .storage)
                .filter { $0.membership == .member || $0.membership == .draining }.map(\.id))
        lost = Set(state.nodes(of: .storage).filter { $0.membership == .lost }.map(\.id))
    }

    /// Whether every partition has holders: until then no object can be stored.
    package var isAssigned: Bool { state.partitions.allSatisfy { !$0.nodes.isEmpty } }

    /// What to propose now; `nil` for nothing.
    ///
    /// - Parameter isSettled: No storage node has come or gone for a moment, so that the first
    ///   assignment, which costs nothing, covers all that start together.
    package func change(isSettled: Bool) -> Change? { plan(isSettled: isSettled).change }

    /// The same, with the nodes that each partition should have in the end, in the order of
    /// `allPlaces`.
    func plan(isSettled: Bool) -> (change: Change?, target: [[NodeID]]) {
        guard state.replicationFactor > 0 else { return (nil, []) }
        let candidates = state.nodes(of: .storage).filter(\.isMember)
        // Before the first map, which lets writes begin.
        if let pool = newPool(on: candidates) { return (Change(command: pool, putOff: []), []) }
        if isAssigned { return plan(with: candidates) }
        let ready = candidates.filter { up.contains($0.id) }
        guard isSettled, ready.count >= state.targetReplicationFactor else { return (nil, []) }
        return plan(with: ready)
    }

    /// Assigns one pool that a policy needs: several would not fit a command.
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
            roomBytes: disks[node.id]?.roomBytes, usedBytes: disks[node.id]?.usedBytes,
            isFull: full.contains(node.id))
    }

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
            places: places, target: target, living: living, lost: lost, full: full,
            silent: Set(nodes.map(\.id)).subtracting(up),
            draining: living.subtracting(nodes.map(\.id)), trials: trials,
            replicas: state.targetReplicationFactor,
            limits: MoveLimits(
                movesMax: CoordinatorLimits.movesMax,
                receivesPerNodeMax: CoordinatorLimits.movesPerNodeMax,
                lastCopyExtra: CoordinatorLimits.lastCopyMovesMax))
        // Nothing is copied.
        let renew = plan.renew.filter { step in
            step.nodes.allSatisfy { up.contains($0) || state[step.partition].nodes.contains($0) }
        }
        let atOnce =
            plan.reorder + renew.filter { $0.partition.profile == nil }
            + renew.filter { $0.partition.profile != nil }.prefix(CoordinatorLimits.renewalsMax)
        let cancel = plan.cancel + plan.putOff
        if plan.assign.isEmpty, plan.begin.isEmpty, atOnce.isEmpty, cancel.isEmpty {
            return (nil, target)
        }
        let command = ProtoChangePartitions.with {
            $0.epoch = state.epoch.rawValue
            $0.assign = plan.assign.map { .of($0.partition, nodes: $0.nodes) }
            $0.begin = (plan.begin + atOnce).map { .of($0.partition, next: $0.nodes) }
            $0.commit = atOnce.map { UInt32($0.partition.rawValue) }
            $0.cancel = cancel.map { UInt32($0.rawValue) }
            // A renewed partition has lost what it held, and only a census names those objects.
            $0.isIncomplete = !renew.isEmpty
        }
        return (Change(command: command, putOff: plan.putOff), target)
    }

    /// ``PoolController`` ends the fence of a pool.
    private var moves: [(PartitionID, PartitionPlace)] {
        zip(state.allPartitions, places).filter { !$1.next.isEmpty && !$1.isFenced }
    }

    /// Pulls that the moves under way need. Where no holder lives there is nothing to pull: an
    /// empty copy must not count as one.
    package var pulls: [Pull] {
        moves.flatMap { partition, place -> [Pull] in
            let sources = place.nodes.filter { living.contains($0) }
            guard place.hasSources(among: living) else { return [] }
            return place.receivers(among: living).filter(up.contains).map { taker in
                Pull(
                    partition: partition, taker: taker, sources: sources.filter { $0 != taker },
                    epoch: state.epoch(of: partition))
            }
        }
    }

    /// All that moves under way need, also where a node is away just now.
    package var arrivals: Set<Arrival> {
        Set(
            moves.flatMap { partition, place in
                place.receivers(among: living).map {
                    Arrival(partition: partition, taker: $0, epoch: state.epoch(of: partition))
                }
            })
    }

    /// Moves that can be committed: every taker has pulled, and none was given up since.
    ///
    /// - Parameter incomplete: Those of `done` that could not copy every chunk. Their commit also
    ///   requests a census.
    package func commit(done: Set<Arrival>, incomplete: Set<Arrival> = []) -> ProtoChangePartitions?
    {
        let ready = moves.filter { partition, place in
            let epoch = state.epoch(of: partition)
            return place.receivers(among: living).allSatisfy {
                let arrival = Arrival(partition: partition, taker: $0, epoch: epoch)
                return Mutation.isOn(.commitUnpulledMove)
                    || living.contains($0) && done.contains(arrival)
            }
        }
        if ready.isEmpty { return nil }
        return .with {
            $0.epoch = state.epoch.rawValue
            $0.commit = ready.map { UInt32($0.0.rawValue) }
            $0.isIncomplete = incomplete.contains { arrival in
                arrival.epoch == state.epoch(of: arrival.partition)
                    && ready.contains { $0.0 == arrival.partition }
            }
        }
    }

    /// Partitions with fewer copies on nodes that answer than the cluster promises.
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
