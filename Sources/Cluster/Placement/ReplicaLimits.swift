import Core

/// The disk usage that a storage node reports in its heartbeats.
package struct DiskUse: Hashable, Sendable {
    /// The bytes that chunks occupy.
    package let usedBytes: UInt64
    /// The bytes that are still available for chunks.
    package let freeBytes: UInt64

    package init(usedBytes: UInt64, freeBytes: UInt64) {
        self.usedBytes = min(usedBytes, PlacementLimits.diskBytesMax)
        self.freeBytes = min(freeBytes, PlacementLimits.diskBytesMax)
    }

    /// The usable space: how much chunks may occupy before the node refuses them. It is less than
    /// the configured capacity if the disk is smaller than that, or also holds other data.
    package var usableBytes: UInt64 {
        usedBytes + freeBytes - min(freeBytes, UInt64(PlacementLimits.refusalBytes))
    }

    /// The free space that conversion (rewriting chunks to another profile) must leave. It is twice
    /// the level at which chunks pinned for a backup are released to free space, so that conversion
    /// never costs a backup its chunks.
    package var conversionReserveBytes: UInt64 {
        max(4 * UInt64(PlacementLimits.refusalBytes), (usedBytes + freeBytes) / 10)
    }

    package var acceptsConversion: Bool { freeBytes >= conversionReserveBytes }

    /// Estimates the size of one replica as the lower median, over the nodes, of used bytes per
    /// replica. A median is used because some nodes hold extra data, such as chunks that have moved
    /// away and are not deleted yet; none holds less than its partitions.
    ///
    /// With several pools, each is charged with all used bytes, so a disk sheds the same fraction
    /// of each.
    ///
    /// - Parameter disks: The usage of the nodes that have reported it. Other nodes are ignored.
    /// - Returns: 0 while the amount of data is negligible.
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

/// How many replicas each node's disk has space for. These limits make a node that is filling up
/// shed replicas to others long before it refuses writes.
///
/// ```
///  0 % ──────────────── 70 % ─────────────── 85 % ─── 90 % ── 100 %
///   takes more, up to here │ keeps what it has          │ sheds some, down to 85 %
/// ```
///
/// The percentages compare the disk's usable space with what the node will hold once the moves in
/// progress have ended and the moved chunks are deleted, so that a node does not shed twice for the
/// same excess. That estimate is too high while most nodes have moved chunks yet to delete, as
/// after nodes have joined, so a node sheds only if its reported usage is above the threshold too.
///
/// No state is kept, so a newly elected coordinator computes the same limits. The gap between
/// accepting and shedding keeps partitions from moving back and forth.
///
/// No limit is below the node's fair share, which is proportional to usable space. So if all disks
/// are full, none sheds, and every replica has a node regardless of the percentages.
struct ReplicaLimits {
    /// By node: the most replicas that it may hold, at most one per partition. The sum is enough
    /// for all replicas.
    let maxReplicas: [Int]
    /// By node: whether it is above its limit, so that it sheds replicas and accepts none.
    let isShedding: [Bool]

    /// - Parameters:
    ///   - partitionBytes: The size of one replica; 0 if negligible, which disables the limits.
    ///   - sharesDisks: Other pools (sets of partitions with another erasure profile or none) use
    ///     the same disks, so the replicas of this one may understate how full a disk is. A node
    ///     that reports more than `acceptPercent` then accepts only up to its fair share.
    init(nodes: [LayoutNode], shares: PoolShares, partitionBytes: UInt64, sharesDisks: Bool) {
        let held = shares.held
        let partitions = shares.partitions
        guard partitionBytes > 0 else {
            maxReplicas = nodes.map { _ in partitions }
            isShedding = nodes.map { _ in false }
            return
        }
        let fair = shares.fair(by: nodes.map { Quota.weight(ofBytes: $0.usableBytes) })
        var maxReplicas: [Int] = []
        var isShedding: [Bool] = []
        for (index, node) in nodes.enumerated() {
            func replicas(filling percent: Int) -> Int {
                let count = node.usableBytes / 100 * UInt64(percent) / partitionBytes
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
                && node.isFilled(toPercent: PlacementLimits.acceptPercent)
            let acceptLimit =
                isFilling ? fair[index] : replicas(filling: PlacementLimits.acceptPercent)
            maxReplicas.append(
                isOver
                    ? replicas(filling: PlacementLimits.shedTargetPercent)
                    : max(held[index], acceptLimit))
        }
        self.maxReplicas = maxReplicas
        self.isShedding = isShedding
    }
}

extension LayoutNode {
    /// Whether chunks occupy more than `percent` of the usable space; `true` if usage is unknown.
    fileprivate func isFilled(toPercent percent: Int) -> Bool {
        usedBytes.map { $0 > usableBytes / 100 * UInt64(percent) } ?? true
    }
}
