import Core

/// The input bounds and tuning constants of placement.
package enum PlacementLimits {
    /// For the sake of zone spread, a node gets at most this many times the share that its capacity
    /// gives it. Without the limit, the last node in a zone would get a copy of every partition,
    /// fill up, and block writes to all of them.
    package static let overloadFactor = 2
    /// A node's number of replicas may differ from its share by this percentage, and by at least
    /// one partition, without triggering a move.
    package static let slackPercent = 2

    /// A storage node with less free space than this refuses new chunks.
    package static let refusalBytes = 64 << 20
    /// Percentages of a disk's usable space: a node accepts replicas up to the first, and above the
    /// third it sheds them down to the second. See ``ReplicaLimits``.
    package static let acceptPercent = 70
    package static let shedTargetPercent = 85
    package static let sheddingPercent = 90
    /// A node sheds replicas only if it exceeds its fair share (in proportion to usable space) by
    /// at least this percentage.
    package static let fairSlackPercent = 5

    /// The largest weight of a node. Weights are in MiB, so capacity counts up to 4 PiB.
    package static let weightMax = Int(UInt32.max)
    package static let diskBytesMax: UInt64 = 1 << 52

    package static func check() {
        precondition(
            Limits.replicationFactorMax <= Limits.nodeCountMax,
            "the maximum replication factor must not exceed the node limit")
        precondition(Limits.nodeCountMax < UInt16.max, "node indices must fit in 16 bits")
        precondition(
            PartitionID.count * Limits.replicationFactorMax <= Int.max / weightMax
                / Limits.nodeCountMax,
            "the products that compute shares must fit in 63 bits: see Quota")
        precondition(
            overloadFactor > 1, "the overload factor must let a node hold more than its share")
        precondition(
            acceptPercent < shedTargetPercent && shedTargetPercent < sheddingPercent,
            "the shed target must lie between the accept and shedding thresholds")
        precondition(
            sheddingPercent - shedTargetPercent > slackPercent && fairSlackPercent > slackPercent,
            "the shedding margin and the fair-share slack must exceed the rebalance slack")
    }
}
