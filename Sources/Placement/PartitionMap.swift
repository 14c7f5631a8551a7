import Core

/// Where a partition is, and where it is going.
package struct PartitionPlace: Hashable, Sendable {
    /// Holders in order of preference; empty where nothing is assigned yet. More than the
    /// replication factor while that is being raised.
    package var nodes: [NodeID]
    /// While it moves: the nodes it will have. No new chunks until that is done.
    package var next: [NodeID]

    package init(nodes: [NodeID] = [], next: [NodeID] = []) {
        self.nodes = nodes
        self.next = next
    }

    /// The nodes that the move in progress adds.
    package var destinations: [NodeID] { next.filter { !nodes.contains($0) } }

    /// A destination does not count until its move is committed.
    package func redundancy(counting isAvailable: (NodeID) -> Bool) -> Redundancy {
        Redundancy(available: nodes.count(where: isAvailable))
    }
}

/// A view of the cluster map.
package protocol PartitionMap {
    /// By partition number; may be empty before the map exists.
    var partitions: [PartitionPlace] { get }
}

extension PartitionMap {
    /// Where a chunk lives: the only way from a chunk id to nodes. None before the map exists.
    package func place(of chunk: ChunkID) -> PartitionPlace {
        partitions.isEmpty ? PartitionPlace() : partitions[Int(chunk.partition.rawValue)]
    }
}
