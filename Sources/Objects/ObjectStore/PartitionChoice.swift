import Core
import Placement

/// Where one chunk goes. Pure.
struct PartitionChoice: Hashable, Sendable {
    let partition: PartitionID
    /// The replicas, in the map's order.
    let replicas: [NodeID]
    /// Those of them that are not to be asked: down, full, stopping.
    let absent: [NodeID]
    let ackedCountMin: Int

    var nodes: [NodeID] { replicas.filter { !absent.contains($0) } }

    /// Picks at random, in this order of preference: all replicas can take the chunk and none has
    /// failed a moment ago; all can take it; a write quorum can. Never a partition that moves.
    ///
    /// - Returns: `nil` where there is none.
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
            // Few partitions serve, or none.
            for offset in 0..<PartitionID.count {
                let number = (start + offset) % PartitionID.count
                if let choice = tier.choice(number, snapshot, avoiding) { return choice }
            }
        }
        return nil
    }

    /// Picks a partition of the profile at random. All its nodes must be able to take a fragment,
    /// so that one of them may still fail during the write.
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

    /// Whether free space alone is missing: a write quorum of nodes is up, counting the full ones.
    static func isClusterFull(_ snapshot: ClusterSnapshot) -> Bool {
        let up = snapshot.health.values.filter {
            $0.state == .up && ($0.acceptsWrites || $0.isFull)
        }
        return up.count >= Redundancy.writeQuorum(of: snapshot.replicationFactor)
            && up.contains(where: \.isFull)
    }

    private enum Tier: CaseIterable {
        case all, allOfMap, quorum

        /// Whether there are nodes enough, wherever they are: spares a look at every partition.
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
            // While the factor is raised, a partition's quorum follows its copies (decision 47).
            let factor = max(snapshot.replicationFactor, partition.nodes.count)
            let isAtRest = partition.next.isEmpty || Mutation.isOn(.writeDuringMove)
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

/// In which order the copies of a chunk are read. Pure.
enum ReadOrder {
    /// Nodes whose round trips differ by less share the load, as those of one region should.
    private static let distanceStepMilliseconds = 5

    /// All nodes that may hold a copy: healthy ones first, then local, same zone, nearest, and
    /// spread by `spread`; those that failed a moment ago, or that are down, last.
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
            // Nodes that partition is moving to may not have it yet.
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
