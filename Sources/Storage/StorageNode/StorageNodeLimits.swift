import ChunkStore
import Core
import NIOCore
import Placement

/// Every bound of this module, and how they relate.
package enum StorageNodeLimits {
    /// Blocks read and sent at once: one megabyte or so.
    static var blocksPerPiece: Int { ProcessDoors.limit(16, tight: 1) }
    /// Blocks answered straight from memory on the event loop.
    static var blocksOnLoopMax: Int { min(4, blocksPerPiece) }
    package static let chunksPerPull = 100
    /// Chunks of a partition listed at once by who copies it.
    static var chunksPerList: Int {
        ProcessDoors.limit(ChunkStoreLimits.listCountMax, tight: 2)
    }
    /// Chunks that a move wrote or read back and need not read again: two generations of so many,
    /// for so long each.
    static var readBackCountMax: Int { ProcessDoors.limit(65_536, tight: 2) }
    static let readBackMilliseconds: UInt64 = 300_000
    /// Chunks named in the answer to a pull that could not get them.
    static let failedNamesMax = 100
    /// Of REPAIR_DELAY: how long a node that the leader does not answer takes chunks. The rest is
    /// for clocks that differ, and for what is under way.
    static let trustPercent: UInt64 = 90
    /// How long a writer's newer map may take to arrive here.
    static let mapWait = Duration.seconds(1)
    /// How long a list waits for its epoch, and for older writes to end.
    static let fenceWait = Duration.seconds(5)
    static let copyDeadline = TimeAmount.seconds(60)
    static let listDeadline = TimeAmount.seconds(15)
    static let maintenancePause = Duration.seconds(1)
    /// Between rounds over the copies that were found corrupt.
    static let corruptPause = Duration.seconds(5)
    static let strayPause = Duration.seconds(10)
    /// Strays that a holder is asked to read at once: at most 128 MiB.
    static var straysPerOffer: Int { ProcessDoors.limit(16, tight: 1) }
    /// Chunks that a sweep asks about at once, and the pause after each question: 2,000 a second,
    /// so that the ranges' leaders hardly notice.
    package static var sweepBatch: Int { ProcessDoors.limit(1_000, tight: 2) }
    static let sweepBatchPause = Duration.milliseconds(500)
    /// Partitions listed in one go by a sweep, and the pause after them.
    static let sweepPartitions = 16
    static let sweepPartitionsPause = Duration.milliseconds(10)
    /// Between two sweeps of a node: a quarter of SWEEP_AGE within these.
    static let sweepPauseMin = Duration.seconds(1)
    static let sweepPauseMax = Duration.seconds(6 * 3600)
    static let sweepDeadline = TimeAmount.seconds(15)
    /// Unreferenced chunks that a round keeps in memory until it has counted all: 4 MiB.
    static var sweepRememberedMax: Int { ProcessDoors.limit(262_144, tight: 2) }
    /// The sweep brake engages at this many unreferenced chunks, if they are also this share of the
    /// node's chunks. The longest interrupted PUT leaves 640; the second pair is for small nodes.
    static let brakeThresholds = [(chunks: 1_000, percent: 1), (chunks: 100, percent: 50)]
    /// Ids in one `chunk.probe`, and in one listing of `chunk.owners`.
    static let chunksPerProbe = 1_000
    static let chunksPerInventoryPage = 1_000
    /// After the comparison of a partition with what its other holders have.
    static let comparisonPause = Duration.milliseconds(50)
    /// The same in the first comparison after a start.
    static let firstComparisonPause = Duration.milliseconds(5)
    /// Partitions that are compared at once after damage, without a pause.
    static let repairPartitionsAtOnce = 8
    /// Before incomplete partitions are compared again: doubles, after damage up to the maximum.
    static let comparisonRetryMin = Duration.milliseconds(500)
    static let repairRetryMax = Duration.seconds(8)
    /// How long damage stays a problem of this node after the leader has taken its census request.
    static let censusLeadMilliseconds: UInt64 = 8_000
    /// Corrupt copies that no node could replace are retried in one of so many rounds.
    static let irreparableRetryRounds = 120
    /// Before a damaged store is opened again: the command that changed its files may not be done.
    static let reopenPause = Duration.milliseconds(500)
    /// A node that would reopen its store more often within the time exits instead.
    static let reopensMax = 10
    static let reopenWindowMilliseconds: UInt64 = 60_000
    static let scrubPauseMin = Duration.seconds(1)
    static let scrubPauseMax = Duration.seconds(3600)
    /// How much of the scrub's progress a crash can lose.
    static let scrubSaveMilliseconds: UInt64 = 3_000
    /// How often, and how long each time, a scrub waits for clients before it backs off.
    static let scrubWaitsMax = 60
    static let scrubWait = Duration.seconds(1)
    static let indexPagesPerStep = 256
    static let largeIndexChunks: Int = 1_000_000
    /// How long a round of the sweep waits for the integrity check of a range.
    static let sweepCheckWaitMilliseconds: UInt64 = 24 * 3_600_000
    /// Writes under way that a graceful stop waits for.
    static let stopWait = Duration.seconds(10)
    /// A node with less room than this takes no new chunks, and no copies but those that replace
    /// bad ones.
    static let freeBytesMin = PlacementLimits.refusalBytes

    /// Run once at start-up and once in a test.
    package static func check() {
        precondition(blocksOnLoopMax <= blocksPerPiece, "a small read is one piece")
        precondition(
            freeBytesMin >= 2 * Limits.sealedChunkBytesMax, "what has room takes a whole chunk")
        precondition(
            sweepBatch <= min(ChunkStoreLimits.deleteCountMax, ChunkStoreLimits.listCountMax),
            "a batch of a sweep is listed and deleted at once")
        precondition(
            brakeThresholds[0].chunks > Limits.partBytesMax / Limits.chunkBytesMax,
            "one interrupted PUT does not engage the brake of a large node")
        precondition(trustPercent < 100, "a node doubts its map before it is given up")
        precondition(sweepPauseMin <= sweepPauseMax, "sweeps have a pause")
        precondition(scrubPauseMin <= scrubPauseMax, "scrubs have a pause")
        precondition(straysPerOffer <= chunksPerPull, "an offer is one pull")
        precondition(chunksPerPull <= ChunkStoreLimits.deleteCountMax, "pulls are small")
    }
}
