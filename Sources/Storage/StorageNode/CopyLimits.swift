import Core
import NIOCore

/// Bounds on copying chunks between storage nodes.
enum CopyLimits {
    /// Chunks copied here at once, enough for small ones to share syncs. Each buffers about 1 MiB.
    static var copiesAtOnce: Int { ProcessDoors.limit(32, tight: 1) }
    /// Further slots that only last copies use.
    static var lastCopySlots: Int { slotsPerRequest }
    /// Of one request, so that one large partition leaves slots to others.
    static var slotsPerRequest: Int { max(1, copiesAtOnce / 2) }
    /// Blocks sent at once: 256 KiB, which delays a client's response only briefly.
    static var blocksPerPiece: Int { min(4, StorageNodeLimits.blocksPerPiece) }
    /// Verifying a local copy uses no network and no write, so it counts as this share of its size.
    static let readBackDivisor = 4
    /// For calls whose duration depends on a repair budget. A peer that is gone ends them sooner,
    /// and a stalled transfer is detected by ``StorageNodeLimits/copyDeadline``.
    static let throttledDeadline = TimeAmount.hours(7 * 24)
    /// The reported rate is the mean of so many whole seconds.
    static let rateSeconds: UInt64 = 5
}
