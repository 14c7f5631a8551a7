import Core

/// Bounds of what placement is asked to do, and its tuning.
package enum PlacementLimits {
    /// A node gets at most this many times the share that its capacity gives it, for the sake of
    /// spreading over zones. Without it the one node left in a zone would be handed a copy of
    /// everything, fill up, and stop every partition from taking writes.
    package static let overloadFactor = 2
    /// A load this far from a node's share (in percent of the share, at least one partition) moves
    /// nothing by itself.
    package static let slackPercent = 2

    /// A storage node with less room than this takes no new chunks.
    package static let refusalBytes = 64 << 20
    /// How full a disk may become: see ``ReplicaLimits``. In percent of its room.
    package static let takingPercent = 70
    package static let relievedPercent = 85
    package static let sheddingPercent = 90
    /// A node sheds only what is more than its fair share, by this much in percent at least.
    package static let fairSlackPercent = 5

    /// Capacity counts in MiB and up to 4 PiB a node.
    package static let weightMax = Int(UInt32.max)
    package static let diskBytesMax: UInt64 = 1 << 52

    package static func check() {
        precondition(
            Limits.replicationFactorMax <= Limits.nodeCountMax, "copies live on distinct nodes")
        precondition(Limits.nodeCountMax < UInt16.max, "node indices fit 16 bits")
        precondition(
            PartitionID.count * Limits.replicationFactorMax <= Int.max / weightMax
                / Limits.nodeCountMax,
            "shares are computed in 63 bits: see Quota")
        precondition(overloadFactor > 1, "a node can carry its own share")
        precondition(
            takingPercent < relievedPercent && relievedPercent < sheddingPercent,
            "who was relieved takes nothing back at once")
        precondition(
            sheddingPercent - relievedPercent > slackPercent && fairSlackPercent > slackPercent,
            "what is to be shed is more than what moves nothing by itself")
    }
}
