import Core
import Placement

/// The partition, and therefore the storage nodes, that a new chunk is written to. Choosing does no
/// I/O.
struct PartitionChoice: Hashable, Sendable {
    let partition: PartitionID
    /// The replicas, in the map's order.
    let replicas: [NodeID]
    /// The replicas that are not sent the chunk because they are down, full or stopping.
    let absent: [NodeID]
    /// The write quorum.
    let ackedCountMin: Int

    var nodes: [NodeID] { replicas.filter { !absent.contains($0) } }

    /// Picks a random partition for a replicated chunk, in this order of preference:
    /// 1. All replicas accept writes and none has failed recently.
    /// 2. All replicas accept writes.
    /// 3. A write quorum accepts writes.
    ///
    /// A partition that is moving is never chosen.
    ///
    /// - Returns: `nil` if no partition qualifies.
    static func choose(
        _ snapshot: ClusterSnapshot, avoiding: Set<NodeID>,
        random: inout some RandomNumberGenerator
    ) -> PartitionChoice? {
        guard !snapshot.partitions.isEmpty else { return nil }
        let start = Int.random(in: 0..<PartitionID.count, using: &random)
        for tier in Tier.allCases where tier.isPossible(snapshot, avoiding) {
            for _ in 0..<ObjectStoreLimits.partitionDrawsMax {
                let number = Int.random(in: 0..<PartitionID.count, using: &random)
                if let choice = tier.choice(number, snapshot, avoiding) { return choice }
            }
            // Few partitions qualify, if any, so scan them all.
            for offset in 0..<PartitionID.count {
                let number = (start + offset) % PartitionID.count
                if let choice = tier.choice(number, snapshot, avoiding) { return choice }
            }
        }
        return nil
    }

    /// Picks a random partition for an erasure-coded chunk of this profile (K+M). All its nodes
    /// must be able to take a fragment, so that one of them may still fail during the write.
    static func choose(
        _ profile: ErasureProfile, _ snapshot: ClusterSnapshot, avoiding: Set<NodeID>,
        random: inout some RandomNumberGenerator
    ) -> PartitionChoice? {
        let pool = snapshot.pool(of: profile)
        func isAble(_ node: NodeID) -> Bool {
            guard let health = snapshot.health[node] else { return false }
            return health.state == .up && health.acceptsWrites && !avoiding.contains(node)
        }
        func isUsable(_ number: Int) -> Bool {
            let place = pool[number]
            return place.next.isEmpty && place.nodes.count == profile.width
                && place.nodes.allSatisfy(isAble)
        }
        guard var number = pool.indices.randomElement(using: &random) else { return nil }
        if !isUsable(number) {
            guard snapshot.health.keys.count(where: isAble) >= profile.width,
                let other = pool.indices.filter(isUsable).randomElement(using: &random)
            else { return nil }
            number = other
        }
        return PartitionID(number: number, profile: profile).map {
            PartitionChoice(
                partition: $0, replicas: pool[number].nodes, absent: [],
                ackedCountMin: profile.writeQuorum)
        }
    }

    /// Whether only free space is missing: a write quorum of nodes is up, counting the full ones.
    static func isClusterFull(_ snapshot: ClusterSnapshot) -> Bool {
        let up = snapshot.health.values.filter {
            $0.state == .up && ($0.acceptsWrites || $0.isFull)
        }
        return up.count >= Redundancy.writeQuorum(of: snapshot.replicationFactor)
            && up.contains(where: \.isFull)
    }

    /// The three levels of preference for a replicated chunk, best first: all replicas accept
    /// writes and none is avoided; all accept writes; a write quorum does.
    private enum Tier: CaseIterable {
        case all, allOfMap, quorum

        /// Whether the cluster has enough usable nodes at all, which saves scanning every
        /// partition.
        func isPossible(_ snapshot: ClusterSnapshot, _ avoiding: Set<NodeID>) -> Bool {
            let factor = snapshot.replicationFactor
            let count = snapshot.health.count { node, health in
                health.state == .up && health.acceptsWrites
                    && !(self == .all && avoiding.contains(node))
            }
            return factor > 0
                && count >= (self == .quorum ? Redundancy.writeQuorum(of: factor) : factor)
        }

        func choice(
            _ number: Int, _ snapshot: ClusterSnapshot, _ avoiding: Set<NodeID>
        ) -> PartitionChoice? {
            let partition = snapshot.partitions[number]
            // While the replication factor is being raised, a partition's quorum follows its own
            // number of copies (decision 47).
            let factor = max(snapshot.replicationFactor, partition.nodes.count)
            let isAtRest = partition.next.isEmpty || Mutation.isOnForTest(.writeDuringMove)
            guard isAtRest, partition.nodes.count > 0 else { return nil }
            let replicas = partition.nodes
            let absent = replicas.filter { node in
                guard let health = snapshot.health[node] else { return true }
                if self == .all && avoiding.contains(node) { return true }
                return health.state != .up || !health.acceptsWrites
            }
            let ackedCountMin = Redundancy.writeQuorum(of: factor)
            if self == .quorum {
                guard replicas.count - absent.count >= ackedCountMin else { return nil }
            } else {
                guard absent.isEmpty, replicas.count == factor else { return nil }
            }
            guard let id = PartitionID(rawValue: UInt16(number)) else { return nil }
            return PartitionChoice(
                partition: id, replicas: replicas, absent: absent, ackedCountMin: ackedCountMin)
        }
    }
}

/// Decides in which order the copies of a chunk are read. Does no I/O.
enum ReadOrder {
    /// Nodes whose round-trip times differ by less count as equally near and share the load, as the
    /// nodes of one region should.
    private static let distanceStepMilliseconds = 5

    /// Returns all nodes that may hold a copy. They are ordered by health, then by whether they
    /// failed recently, then local before same zone before others, then by distance. `spread`
    /// rotates ties to spread the load.
    ///
    /// - Parameter roundTrips: In milliseconds. A node without one counts as near, so that it is
    ///   tried and thereby measured.
    static func candidates(
        _ snapshot: ClusterSnapshot, _ entry: PartitionPlace, avoiding: Set<NodeID>,
        spread: UInt64, roundTrips: [NodeID: Int] = [:]
    ) -> [NodeID] {
        let nodes = entry.nodes + entry.destinations
        guard !nodes.isEmpty else { return [] }
        let turn = Int(spread % UInt64(nodes.count))
        let turned = nodes[turn...] + nodes[..<turn]
        func rank(_ node: NodeID) -> Int {
            guard let health = snapshot.health[node] else { return 16 }
            // A node that the partition is moving to may not have the chunk yet.
            let arrives = entry.nodes.contains(node) ? 0 : 1
            return health.state.rawValue * 16 + (avoiding.contains(node) ? 8 : 0) + arrives * 4
                + (health.isLocal ? 0 : health.isSameZone ? 1 : 2)
        }
        let nearest = nodes.lazy.map { roundTrips[$0] ?? 0 }.min() ?? 0
        return turned.enumerated().map { offset, node in
            let distance = ((roundTrips[node] ?? 0) - nearest) / distanceStepMilliseconds
            return (order: (rank(node), distance, offset), node: node)
        }.sorted { $0.order < $1.order }.map(\.node)
    }
}
