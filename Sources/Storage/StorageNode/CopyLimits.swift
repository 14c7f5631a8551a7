import Core
import NIOCore

/// Limits on copying chunks between storage nodes, for repair and rebalancing.
///
/// A *slot* here is a permit for one transfer (see ``CopySlots``). A *last copy* is a chunk that
/// one more failure would make unreadable.
enum CopyLimits {
    /// Concurrent transfers to this node, enough for small chunks to share syncs. Each buffers
    /// about 1 MiB.
    static var copiesAtOnce: Int { ProcessOverrides.limit(32, tight: 1) }
    /// Additional slots that are reserved for last copies.
    static var lastCopySlots: Int { slotsPerRequest }
    /// The most slots that one request uses, so that a large partition leaves some for others.
    static var slotsPerRequest: Int { max(1, copiesAtOnce / 2) }
    /// Blocks sent at once: 256 KiB, which delays a client's response only briefly.
    static var blocksPerPiece: Int { min(4, StorageNodeLimits.blocksPerPiece) }
    /// Verifying a local copy needs no network and no write, so the repair budget is charged its
    /// size divided by this.
    static let readBackDivisor = 4
    /// The deadline of calls whose duration depends on a repair budget. A lost connection ends them
    /// sooner, and ``StorageNodeLimits/copyDeadline`` detects a stalled transfer.
    static let throttledDeadline = TimeAmount.hours(7 * 24)
    /// The reported rate is the mean over this many whole seconds.
    static let rateSeconds: UInt64 = 5
}
