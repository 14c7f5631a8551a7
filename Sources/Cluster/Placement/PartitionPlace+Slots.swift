import Core

/// Moves of erasure-coded partitions. A node's index in `nodes` is its slot, which determines the
/// fragment that it stores, so a move replaces the nodes of some slots and never reorders the
/// others.
extension PartitionPlace {
    /// The nodes after a move towards `target`. If there are too few destinations, the slots of
    /// removed nodes get one first, then those of lost nodes.
    ///
    /// - Parameters:
    ///   - live: Nodes whose fragments count. A node in neither this set nor `lost` was removed.
    ///   - lost: Nodes that have been down for too long, but may return with their fragments.
    ///   - unable: Nodes that cannot be destinations.
    ///   - mayLeave: Which of the nodes that are not in `target` to replace.
    package func slots(
        towards target: [NodeID], live: Set<NodeID>, lost: Set<NodeID>, unable: Set<NodeID> = [],
        replacing mayLeave: (NodeID) -> Bool = { _ in true }
    ) -> [NodeID] {
        func rank(_ slot: Int) -> (Int, Int) {
            (live.contains(nodes[slot]) ? 2 : lost.contains(nodes[slot]) ? 1 : 0, slot)
        }
        if nodes == target { return nodes }
        let vacated = nodes.indices.filter { !target.contains(nodes[$0]) && mayLeave(nodes[$0]) }
        let arriving = target.filter { !nodes.contains($0) && !unable.contains($0) }
        var result = nodes
        for (slot, node) in zip(vacated.sorted { rank($0) < rank($1) }, arriving) {
            result[slot] = node
        }
        return result
    }

    /// Whether the move in progress has sources: either enough live nodes to read every chunk, or a
    /// live node in every slot that moves, from which the fragment can be copied directly.
    package func hasSources(among live: Set<NodeID>) -> Bool {
        redundancy(counting: live.contains).isReadable
            || profile != nil && zip(nodes, next).allSatisfy { $0 == $1 || live.contains($0) }
    }
}
