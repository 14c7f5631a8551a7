import Core

/// A storage node as the layout sees it.
package struct LayoutNode: Hashable, Sendable {
    package let id: NodeID
    package let zone: String
    /// Nodes of a zone with the same value fail together. Empty: a machine of its own.
    package let machine: String
    package let capacityBytes: UInt64
    /// What chunks may take on its disk (``DiskUse/roomBytes``).
    package let roomBytes: UInt64
    /// What chunks take there now; `nil` where it is not known.
    package let usedBytes: UInt64?
    /// It keeps what it has, and takes nothing more.
    package let isFull: Bool

    /// - Parameter roomBytes: `nil` where it is not known: as much as was promised.
    package init(
        id: NodeID, zone: String, machine: String = "", capacityBytes: UInt64,
        roomBytes: UInt64? = nil,
        usedBytes: UInt64? = nil, isFull: Bool = false
    ) {
        self.id = id
        self.zone = zone
        self.machine = machine
        self.capacityBytes = capacityBytes
        self.roomBytes = roomBytes ?? capacityBytes
        self.usedBytes = usedBytes
        self.isFull = isFull
    }
}

/// Decides which nodes each partition should be on.
///
/// ```
/// nodes: zone, capacity ─▶ quotas ─▶ keep what may stay ─▶ fill gaps ─▶ balance ─▶ firsts
/// ```
///
/// - Copies of a partition are on distinct nodes, spread over zones as evenly as zones allow, each
///   node loaded by its capacity.
/// - Copies share a machine only if there are too few machines. A zone or machine holds more than M
///   fragments only if the others have too few nodes.
/// - What is already in place stays: an added node takes its share from the others and nothing else
///   moves; the replicas of a removed node go to the others and nothing else moves (exceptions: a
///   few replicas where the rules leave no direct move).
/// - A full node gets nothing, unless there are too few others to hold all copies. One that is
///   nearly full hands some of what it has to others, also where that costs zone spread.
/// - The same input gives the same answer on every machine, in any order of `nodes`.
package enum Layout {
    /// - Parameters:
    ///   - current: The nodes of each partition, in order, or what it is moving to; ids that are
    ///     not in `nodes` are gone. Empty lists where nothing is assigned yet.
    ///   - nodes: The storage nodes that may hold chunks, each once, at most
    ///     `Limits.nodeCountMax`.
    ///   - replicas: Copies wanted, 1...`Limits.replicationFactorMax`. With fewer nodes, as many
    ///     as there are.
    ///   - partitionBytes: What a partition takes on a node
    ///     (``DiskUse/partitionBytes(of:on:)``); 0: nothing to speak of.
    ///   - sharesDisks: Whether pools of fragments use the same disks.
    /// - Returns: One list for each partition; the first of a list is its preferred reader,
    ///   balanced over the nodes.
    /// - Complexity: O(partitions × nodes) where everything is new, O(changes × partitions) where
    ///   little changes.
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

    /// The same for a pool of fragments.
    ///
    /// - Returns: K+M nodes for each partition, or all if there are fewer. Their order is that of
    ///   the slots only for a partition that had no nodes: ``MovePlan`` keeps existing slots.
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
