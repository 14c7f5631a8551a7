import Core

/// What a storage node says of its disk.
package struct DiskUse: Hashable, Sendable {
    /// Of chunks.
    package let usedBytes: UInt64
    /// What new chunks may still take.
    package let freeBytes: UInt64

    package init(usedBytes: UInt64, freeBytes: UInt64) {
        self.usedBytes = min(usedBytes, PlacementLimits.diskBytesMax)
        self.freeBytes = min(freeBytes, PlacementLimits.diskBytesMax)
    }

    /// All that chunks may take before the node refuses them: less than its capacity where the disk
    /// is smaller than was promised, or holds other things as well.
    package var roomBytes: UInt64 {
        usedBytes + freeBytes - min(freeBytes, UInt64(PlacementLimits.refusalBytes))
    }

    /// The free space that conversion leaves: twice the levels at which backup pins are released
    /// for space, so that it never costs a backup its chunks.
    package var conversionReserveBytes: UInt64 {
        max(4 * UInt64(PlacementLimits.refusalBytes), (usedBytes + freeBytes) / 10)
    }

    package var acceptsConversion: Bool { freeBytes >= conversionReserveBytes }

    /// What a partition takes on a node: the lower median of the nodes. Some hold more than their
    /// partitions, such as chunks that have moved away and are not dropped yet; none holds less.
    ///
    /// With several pools, each is charged with all used bytes, so a disk sheds the same fraction
    /// of each.
    ///
    /// - Parameter disks: Of nodes that were heard; others are left out.
    /// - Returns: 0 while there are no chunks to speak of.
    package static func partitionBytes(
        of places: [PartitionPlace], on disks: [NodeID: DiskUse]
    ) -> UInt64 {
        var held: [NodeID: UInt64] = [:]
        for place in places { for node in place.nodes { held[node, default: 0] += 1 } }
        let sizes = held.compactMap { node, count in disks[node].map { $0.usedBytes / count } }
            .sorted()
        return sizes.isEmpty ? 0 : sizes[(sizes.count - 1) / 2]
    }
}

/// How many replicas each node's disk has room for, so that a node which fills up sheds some to
/// others long before it refuses writes.
///
/// ```
///  0 % ──────────────── 70 % ─────────────── 85 % ─── 90 % ── 100 %
///   takes more, up to here │ keeps what it has          │ sheds some, down to 85 %
/// ```
///
/// The percentages are of the room on the disk, and of what a node will hold once moves under way
/// have ended and what moved away is dropped: so a node is not relieved twice of the same. That is
/// too much while most nodes have yet to drop something, as after others have joined: so a node
/// sheds nothing before its own disk is as full. Nothing is remembered, so that the next leader
/// decides the same; the gap between taking and shedding keeps partitions from going to and fro.
///
/// No node is held to less than its fair share, by the room on the disks: where all are full, none
/// sheds, and all copies have a place whatever the percentages say.
struct ReplicaLimits {
    /// By node, at most one for each partition. Their sum is enough for all copies.
    let most: [Int]
    /// Whether it has more than that: it takes nothing instead.
    let isShedding: [Bool]

    /// - Parameters:
    ///   - partitionBytes: What one replica takes on a disk; 0: nothing to speak of.
    ///   - sharesDisks: Other pools use the same disks, so the replicas of this one may understate
    ///     how full a disk is.
    init(nodes: [LayoutNode], shares: PoolShares, partitionBytes: UInt64, sharesDisks: Bool) {
        let held = shares.held
        let partitions = shares.partitions
        guard partitionBytes > 0 else {
            most = nodes.map { _ in partitions }
            isShedding = nodes.map { _ in false }
            return
        }
        let fair = shares.fair(by: nodes.map { Quota.weight(ofBytes: $0.roomBytes) })
        var most: [Int] = []
        var isShedding: [Bool] = []
        for (index, node) in nodes.enumerated() {
            func replicas(filling percent: Int) -> Int {
                let count = node.roomBytes / 100 * UInt64(percent) / partitionBytes
                return max(fair[index], Int(min(count, UInt64(partitions))))
            }
            let slack = 1 + fair[index] * PlacementLimits.fairSlackPercent / 100
            let isOver =
                node.isFilled(toPercent: PlacementLimits.sheddingPercent)
                && held[index]
                    > max(fair[index] + slack, replicas(filling: PlacementLimits.sheddingPercent))
            isShedding.append(isOver)
            let isFilling =
                sharesDisks && node.usedBytes != nil
                && node.isFilled(toPercent: PlacementLimits.takingPercent)
            let taking = isFilling ? fair[index] : replicas(filling: PlacementLimits.takingPercent)
            most.append(
                isOver
                    ? replicas(filling: PlacementLimits.relievedPercent)
                    : max(held[index], taking))
        }
        self.most = most
        self.isShedding = isShedding
    }
}

extension LayoutNode {
    /// Whether chunks take more of the room than that now, as far as is known.
    fileprivate func isFilled(toPercent percent: Int) -> Bool {
        usedBytes.map { $0 > roomBytes / 100 * UInt64(percent) } ?? true
    }
}
