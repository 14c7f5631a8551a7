import ChunkStore
import Core
import NIOCore
import Placement

/// The limits and timeouts of a storage node. ``check()`` asserts the relations between them.
///
/// `ProcessOverrides.limit` returns its first argument in production. Simulations can select the
/// `tight` value, so that small workloads reach the limit.
package enum StorageNodeLimits {
    /// Blocks that are read and sent at once: about 1 MiB.
    static var blocksPerPiece: Int { ProcessOverrides.limit(16, tight: 1) }
    /// The most blocks that the event loop reads from the page cache in one step.
    static var blocksOnLoopMax: Int { min(4, blocksPerPiece) }
    package static let chunksPerPull = 100
    /// Chunk ids per `chunk.list` page when a destination lists a partition.
    static var chunksPerList: Int {
        ProcessOverrides.limit(ChunkStoreLimits.listCountMax, tight: 2)
    }
    /// The size and age at which ``ReadBackChunks`` starts a new generation. It keeps two.
    static var readBackCountMax: Int { ProcessOverrides.limit(65_536, tight: 2) }
    static let readBackMilliseconds: UInt64 = 300_000
    /// The most ids of failed chunks that a `partition.pull` response lists.
    static let failedNamesMax = 100
    /// The write lease, as a percentage of `REPAIR_DELAY`: how long a node accepts chunks without a
    /// response from the leader. The remainder allows for clock drift and writes in flight.
    static let writeLeasePercent: UInt64 = 90
    /// How long a write waits for this node's map to catch up with the writer's newer one.
    static let mapWait = Duration.seconds(1)
    /// How long a listing waits for the requested epoch, and for earlier writes to end.
    static let fenceWait = Duration.seconds(5)
    /// A transfer between storage nodes counts as stalled after this, plus any rate-limit delay.
    static let copyDeadline = TimeAmount.seconds(60)
    static let listDeadline = TimeAmount.seconds(15)
    /// Short, because a rebalance connects a disk to many others for a moment, and each open
    /// connection costs memory and pings.
    package static let idleConnectionTimeout = TimeAmount.seconds(10)
    static let maintenancePause = Duration.seconds(1)
    /// The pause between rounds over the copies that were found corrupt.
    static let corruptPause = Duration.seconds(5)
    /// The pause between rounds over the strays: copies of partitions that have moved elsewhere.
    static let strayPause = Duration.seconds(10)
    /// Strays that a replica node is asked to verify in one request: at most 128 MiB.
    static var straysPerOffer: Int { ProcessOverrides.limit(16, tight: 1) }
    /// Chunks per request of the sweep (which deletes unreferenced chunks), and the pause after
    /// each batch. 2,000 chunks a second put little load on the catalogue's leaders.
    package static var sweepBatch: Int { ProcessOverrides.limit(1_000, tight: 2) }
    static let sweepBatchPause = Duration.milliseconds(500)
    /// The sweep pauses for `sweepPartitionsPause` each time it has listed this many partitions.
    static let sweepPartitions = 16
    static let sweepPartitionsPause = Duration.milliseconds(10)
    /// Bounds on the pause between two sweeps, which is otherwise a quarter of `SWEEP_AGE`.
    static let sweepPauseMin = Duration.seconds(1)
    static let sweepPauseMax = Duration.seconds(6 * 3600)
    static let sweepDeadline = TimeAmount.seconds(15)
    /// Unreferenced chunks that a round keeps in memory until it has counted all: 4 MiB.
    static var sweepRememberedMax: Int { ProcessOverrides.limit(262_144, tight: 2) }
    /// The sweep deletes nothing (``SweepBrake``) at this many unreferenced chunks, if they are
    /// also this share of the node's chunks. The longest interrupted PUT leaves 640; the second
    /// pair is for small nodes.
    static let brakeThresholds = [(chunks: 1_000, percent: 1), (chunks: 100, percent: 50)]
    /// Ids in one `chunk.probe`, and in one listing of `chunk.owners`.
    static let chunksPerProbe = 1_000
    static let chunksPerInventoryPage = 1_000
    /// The pause after each partition of a replica comparison, the search for copies that the other
    /// replica nodes have and this one lacks.
    static let comparisonPause = Duration.milliseconds(50)
    /// The same in the first comparison after a start.
    static let firstComparisonPause = Duration.milliseconds(5)
    /// Partitions that are compared concurrently, without pauses, after the store has lost copies,
    /// or when a restarted node catches up (``CatchUp``).
    static let repairPartitionsAtOnce = 8
    /// The first backoff before incomplete partitions are compared again. It doubles each time, in
    /// the two cases above up to `repairRetryMax`.
    static let comparisonRetryMin = Duration.milliseconds(500)
    static let repairRetryMax = Duration.seconds(8)
    /// How long the node keeps reporting lost or corrupt copies after the leader has accepted its
    /// request for a census, the coordinators' check of all chunks, which then reports them.
    static let censusLeadMilliseconds: UInt64 = 8_000
    /// Corrupt copies that no node could replace are retried once in this many rounds.
    static let irreparableRetryRounds = 120
    /// The pause before a damaged store is reopened. The command that changed its files may still
    /// be running.
    static let reopenPause = Duration.milliseconds(500)
    /// A node that would reopen its store more often within `reopenWindowMilliseconds` exits
    /// instead.
    static let reopensMax = 10
    static let reopenWindowMilliseconds: UInt64 = 60_000
    /// How often the scrub, which verifies every copy, checks whether a round is due or requested.
    static let scrubPauseMin = Duration.seconds(1)
    /// The scrub's longest pause between two chunks.
    static let scrubPauseMax = Duration.seconds(3600)
    /// How much of the scrub's progress a crash can lose.
    static let scrubSaveMilliseconds: UInt64 = 3_000
    /// How often, and how long each time, the scrub waits for overloaded repair threads before it
    /// interrupts its round.
    static let scrubWaitsMax = 60
    static let scrubWait = Duration.seconds(1)
    /// Pages of the chunk index that the scrub verifies between two pauses.
    static let indexPagesPerStep = 256
    /// A node whose store takes longer than this to open tells the cluster that it is starting.
    static let slowStart = Duration.seconds(5)
    /// How long a round of the sweep waits for the integrity check of a catalogue range.
    static let sweepCheckWaitMilliseconds: UInt64 = 24 * 3_600_000
    /// How long a graceful shutdown waits for writes in flight.
    static let stopWait = Duration.seconds(10)
    /// With less free space, a node accepts neither new chunks nor copies from other nodes, except
    /// copies that replace corrupt ones.
    static let freeBytesMin = PlacementLimits.refusalBytes

    /// Run once at start-up and once in a test.
    package static func check() {
        precondition(
            blocksOnLoopMax <= blocksPerPiece, "a read on the event loop must not exceed one piece")
        precondition(
            freeBytesMin >= 2 * Limits.encryptedChunkBytesMax,
            "the minimum free space must hold two chunks of the maximum size")
        precondition(
            sweepBatch <= min(ChunkStoreLimits.deleteCountMax, ChunkStoreLimits.listCountMax),
            "a sweep batch must not exceed the chunk store's list and delete limits")
        precondition(
            brakeThresholds[0].chunks > Limits.partBytesMax / Limits.chunkBytesMax,
            "a large node's sweep brake threshold must exceed the chunk count of one PUT")
        precondition(
            writeLeasePercent < 100, "the write lease must expire before the node is marked lost")
        precondition(
            sweepPauseMin <= sweepPauseMax, "the minimum sweep pause must not exceed the maximum")
        precondition(
            scrubPauseMin <= scrubPauseMax, "the minimum scrub pause must not exceed the maximum")
        precondition(
            straysPerOffer <= chunksPerPull, "the strays of one offer must fit in one pull")
        precondition(
            chunksPerPull <= ChunkStoreLimits.deleteCountMax,
            "the chunks of one pull must not exceed the chunk store's delete limit")
    }
}
