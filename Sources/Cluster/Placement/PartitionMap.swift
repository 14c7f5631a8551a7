@_spi(ChunkPartition) import Core

/// The cluster map's entry for one partition (a group of chunks): its storage nodes, and the move
/// in progress, if any.
package struct PartitionPlace: Hashable, Sendable {
    /// The replica nodes in order of preference; empty if none are assigned yet. There may be more
    /// than the replication factor while that is being changed. An erasure-coded partition has K+M
    /// nodes, indexed by slot (fragment number).
    package var nodes: [NodeID]
    /// The nodes after the move in progress; empty without one. A moving partition takes no new
    /// chunks.
    package var next: [NodeID]
    /// `nil` for a replicated partition.
    package let profile: ErasureProfile?

    package init(nodes: [NodeID] = [], next: [NodeID] = [], profile: ErasureProfile? = nil) {
        self.profile = profile
        self.nodes = nodes
        self.next = next
    }

    /// The nodes that the move in progress adds.
    package var destinations: [NodeID] { next.filter { !nodes.contains($0) } }

    /// The nodes that must pull the partition before its move is committed. If the move drops a
    /// copy without replacing it, as when the replication factor is lowered, that includes the
    /// nodes that stay: the dropped copy of a chunk may be its only good one.
    ///
    /// - Parameter live: The nodes whose copies count: those not marked lost or removed.
    package func receivers(among live: Set<NodeID>) -> [NodeID] {
        // The list gets shorter, and is left with fewer live nodes than before, or none.
        let reducesCopies: Bool =
            next.count < nodes.count
            && next.count(where: live.contains) < max(1, nodes.count(where: live.contains))
        return reducesCopies ? next : destinations
    }

    /// Whether the partition is closed to writes because all partitions of its erasure profile are
    /// about to be removed from the map. This is recorded as a move to the same nodes, which copies
    /// nothing but, like any move, blocks new chunks.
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

/// Read access to the cluster map, which assigns partitions to storage nodes. A *pool* is the set
/// of partitions for replicated chunks or for one erasure profile.
package protocol PartitionMap {
    /// The replicated pool, by partition number; may be empty before the map exists.
    var partitions: [PartitionPlace] { get }
    /// The pool of each erasure profile that has a partition with nodes.
    var codedPartitions: [ErasureProfile: [PartitionPlace]] { get }
}

extension PartitionMap {
    /// The only way to look up a chunk's nodes. The result has no nodes before the map exists.
    package func place(of chunk: ChunkID) -> PartitionPlace { self[chunk.partition] }

    /// For work on a whole partition. For one chunk, use ``place(of:)``.
    package subscript(partition: PartitionID) -> PartitionPlace {
        let profile = partition.profile
        let pool = pool(of: profile)
        // A partition id has its erasure profile's code in the top bits. An unknown code also gives
        // a `profile` of `nil`. Indexing by the whole raw value then falls beyond the pool, so the
        // result has no nodes instead of those of an unrelated replicated partition.
        let index = profile == nil ? Int(partition.rawValue) : partition.number
        return index < pool.count ? pool[index] : PartitionPlace(profile: profile)
    }

    /// The places of one profile, or of replicated chunks, by partition number.
    package func pool(of profile: ErasureProfile?) -> [PartitionPlace] {
        profile.map { codedPartitions[$0] ?? [] } ?? partitions
    }

    /// The pools that exist, replicated chunks first.
    package var poolProfiles: [ErasureProfile?] { [nil] + codedPartitions.keys.sorted() }

    /// The partition ids of all pools, in the order of ``allPlaces``.
    package var allPartitions: [PartitionID] {
        poolProfiles.flatMap { PartitionID.all(of: $0).prefix(pool(of: $0).count) }
    }

    package var allPlaces: [PartitionPlace] {
        codedPartitions.isEmpty ? partitions : poolProfiles.flatMap(pool)
    }
}
