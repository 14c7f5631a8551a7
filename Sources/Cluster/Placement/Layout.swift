import Core

/// A storage node's failure domains and disk space, as input to ``Layout``.
package struct LayoutNode: Hashable, Sendable {
    package let id: NodeID
    package let zone: String
    /// Nodes of a zone with the same value fail together. If empty, the node is its own machine.
    package let machine: String
    package let capacityBytes: UInt64
    /// The bytes that chunks may occupy on its disk (``DiskUse/usableBytes``).
    package let usableBytes: UInt64
    /// The bytes that chunks occupy now; `nil` if unknown.
    package let usedBytes: UInt64?
    /// A full node keeps its replicas but gets no new ones.
    package let isFull: Bool

    /// - Parameter usableBytes: `nil` if unknown, in which case `capacityBytes` is used.
    package init(
        id: NodeID, zone: String, machine: String = "", capacityBytes: UInt64,
        usableBytes: UInt64? = nil,
        usedBytes: UInt64? = nil, isFull: Bool = false
    ) {
        self.id = id
        self.zone = zone
        self.machine = machine
        self.capacityBytes = capacityBytes
        self.usableBytes = usableBytes ?? capacityBytes
        self.usedBytes = usedBytes
        self.isFull = isFull
    }
}

/// Computes the target layout: the storage nodes that each partition (a group of chunks) should be
/// on. ``MovePlan`` turns the difference from the current map into moves.
///
/// ```
/// nodes: zone, capacity ─▶ quotas ─▶ keep valid replicas ─▶ fill gaps ─▶ balance ─▶ order
/// ```
///
/// - Copies of a partition are on distinct nodes, spread over zones as evenly as the zones allow.
///   Each node's load is proportional to its capacity.
/// - Copies share a machine only if there are too few machines. A zone or machine holds more than M
///   fragments of a K+M erasure code only if the others have too few nodes.
/// - Movement is minimal. An added node takes its share from the others, a removed node's replicas
///   go to the others, and nothing else moves, except a few replicas where the constraints allow no
///   direct move.
/// - A full node gets nothing, unless there are too few others to hold all copies. A nearly full
///   node sheds some replicas to others, even at the cost of zone spread.
/// - The same input gives the same result on every machine, in any order of `nodes`.
package enum Layout {
    /// - Parameters:
    ///   - current: The nodes of each partition, in order, or those that it is moving to; empty
    ///     if none are assigned yet. Ids that are not in `nodes` are dropped.
    ///   - nodes: The storage nodes that may hold chunks, each once, at most
    ///     `Limits.nodeCountMax`.
    ///   - replicas: The replication factor, 1...`Limits.replicationFactorMax`. If there are fewer
    ///     nodes, each gets one copy.
    ///   - partitionBytes: The size of one replica (``DiskUse/partitionBytes(of:on:)``);
    ///     0 if negligible, in which case no node sheds replicas for lack of space.
    ///   - sharesDisks: Whether erasure-coded partitions use the same disks. If so, a node whose
    ///     reported usage exceeds ``PlacementLimits/acceptPercent`` gains no replicas beyond its
    ///     fair share, because the replicas counted here understate how full it is.
    /// - Returns: The nodes of each partition. Reads try the first node of a list first, so that
    ///   position is balanced over the nodes.
    /// - Complexity: O(partitions × nodes) for a new layout, O(changes × partitions) for a small
    ///   change.
    package static func target(
        current: [[NodeID]], nodes: [LayoutNode], replicas: Int, partitionBytes: UInt64 = 0,
        sharesDisks: Bool = false
    ) -> [[NodeID]] {
        precondition(replicas >= 1 && replicas <= Limits.replicationFactorMax)
        precondition(nodes.count <= Limits.nodeCountMax)
        if nodes.isEmpty { return current.map { _ in [] } }
        var solver = LayoutSolver(
            current: current, nodes: nodes, replicas: replicas, partitionBytes: partitionBytes,
            sharesDisks: sharesDisks)
        solver.fill()
        solver.balance()
        solver.orderFirsts(current: current)
        return solver.lists
    }

    /// The target layout for the partitions of one erasure profile (K data + M parity fragments).
    ///
    /// - Returns: K+M nodes for each partition, or all nodes if there are fewer. They are in slot
    ///   (fragment number) order only for a partition that had no nodes: ``MovePlan`` keeps
    ///   existing slots.
    package static func target(
        current: [[NodeID]], nodes: [LayoutNode], profile: ErasureProfile,
        partitionBytes: UInt64 = 0
    ) -> [[NodeID]] {
        precondition(nodes.count <= Limits.nodeCountMax)
        if nodes.isEmpty { return current.map { _ in [] } }
        var solver = LayoutSolver(
            current: current, nodes: nodes, replicas: profile.width, parity: profile.parityCount,
            partitionBytes: partitionBytes, sharesDisks: true)
        solver.fill()
        solver.balance()
        solver.shuffleSlots(of: current.indices.filter { current[$0].isEmpty })
        return solver.lists
    }
}
