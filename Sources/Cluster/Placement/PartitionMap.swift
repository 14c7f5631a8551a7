@_spi(ChunkPartition) import Core

/// Where a partition is, and where it is going.
package struct PartitionPlace: Hashable, Sendable {
    /// Holders in order of preference; empty where nothing is assigned yet. More than the
    /// replication factor while that is being changed. With a profile: K+M nodes, by slot.
    package var nodes: [NodeID]
    /// While it moves: the nodes it will have. No new chunks until that is done.
    package var next: [NodeID]
    /// `nil` for copies.
    package let profile: ErasureProfile?

    package init(nodes: [NodeID] = [], next: [NodeID] = [], profile: ErasureProfile? = nil) {
        self.profile = profile
        self.nodes = nodes
        self.next = next
    }

    /// The nodes that the move in progress adds.
    package var destinations: [NodeID] { next.filter { !nodes.contains($0) } }

    /// The nodes that must pull the partition before its move is committed. If the move gives up
    /// a copy without replacing it, that includes the nodes that stay: a chunk may be missing or
    /// corrupt on all of them.
    package func receivers(among living: Set<NodeID>) -> [NodeID] {
        let isNarrowing: Bool =
            next.count < nodes.count
            && next.count(where: living.contains) < max(1, nodes.count(where: living.contains))
        return isNarrowing ? next : destinations
    }

    /// Whether its pool is about to be retired: a move without a destination keeps writes out.
    package var isFenced: Bool { profile != nil && !next.isEmpty && next == nodes }

    /// The fragment that a node should hold, now or after the move: a move never changes the slot
    /// of a node that stays.
    package func slot(of node: NodeID) -> Int? {
        profile == nil ? nil : nodes.firstIndex(of: node) ?? next.firstIndex(of: node)
    }

    /// A destination does not count until its move is committed.
    package func redundancy(counting isAvailable: (NodeID) -> Bool) -> Redundancy {
        Redundancy(available: nodes.count(where: isAvailable), profile: profile)
    }
}

/// A view of the cluster map.
package protocol PartitionMap {
    /// Of replicated chunks, by partition number; may be empty before the map exists.
    var partitions: [PartitionPlace] { get }
    /// The same for each erasure profile that has a partition with nodes.
    var codedPartitions: [ErasureProfile: [PartitionPlace]] { get }
}

extension PartitionMap {
    /// Where a chunk lives: the only way from a chunk id to nodes. None before the map exists.
    package func place(of chunk: ChunkID) -> PartitionPlace { self[chunk.partition] }

    /// For work on a whole partition. For one chunk, use ``place(of:)``.
    package subscript(partition: PartitionID) -> PartitionPlace {
        let profile = partition.profile
        let pool = pool(of: profile)
        // With an unknown profile code, the raw value is beyond the replicated partitions.
        let index = profile == nil ? Int(partition.rawValue) : partition.number
        return index < pool.count ? pool[index] : PartitionPlace(profile: profile)
    }

    /// The places of one profile, or of replicated chunks, by partition number.
    package func pool(of profile: ErasureProfile?) -> [PartitionPlace] {
        profile.map { codedPartitions[$0] ?? [] } ?? partitions
    }

    /// The pools that exist, replicated chunks first.
    package var poolProfiles: [ErasureProfile?] { [nil] + codedPartitions.keys.sorted() }

    /// Of all pools, in the order of ``allPlaces``.
    package var allPartitions: [PartitionID] {
        poolProfiles.flatMap { PartitionID.all(of: $0).prefix(pool(of: $0).count) }
    }

    package var allPlaces: [PartitionPlace] {
        codedPartitions.isEmpty ? partitions : poolProfiles.flatMap(pool)
    }
}
