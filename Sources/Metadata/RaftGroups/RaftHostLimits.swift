import Catalogue
import Core
import Raft
import RaftLog

/// The limits of ``RaftHost``. A simulation may substitute the `tight` value of a limit, to reach
/// it more often. Segments are those of the Raft log.
package enum RaftHostLimits {
    /// Proposals and queries that wait for the event loop; more are refused.
    static let requestsQueuedMax = 8_192
    /// Proposals of one group that are not applied yet; more are refused.
    static let proposalsPendingMax = 8_192
    /// Queries of one group that wait for a read index, or for it to be applied; more are refused.
    static let readsPendingMax = 8_192
    /// Bytes of received messages that wait for the loop; more are dropped, as the network might.
    static let messageBytesQueuedMax = 32 << 20
    /// Messages to one peer are split into batches of about this size.
    static let batchBytesTarget = 512 << 10
    /// Queries that wait for a reader thread; more are refused.
    static let readerJobsMax = 2_048
    package static let readerCount = 2
    /// Stores that are opened at once.
    static let openingThreadsMax: Int = 32
    /// Object look-ups in one job of a reader thread. The first response waits for the last.
    static let lookupsPerBatchMax = 32
    /// How often one group's Raft core is asked for output within one turn of the loop.
    static var readyRoundsMax: Int { ProcessOverrides.limit(4, tight: 1) }
    /// Bytes of a snapshot read, sent and written at once.
    static var snapshotPieceBytes: Int { ProcessOverrides.limit(256 << 10, tight: 8 << 10) }
    /// A snapshot's receiver saves its position every `stepBytes`. If a transfer longer than one
    /// step is interrupted, both ends keep their files for `milliseconds` without progress.
    static var resumption: (stepBytes: Int, milliseconds: UInt64) {
        ProcessOverrides.limit(
            (CatalogueLimits.snapshotUnsyncedBytesMax, 600_000), tight: (16 << 10, 10_000))
    }
    /// Larger snapshots have a queue and a thread of their own.
    static var smallSnapshotBytesMax: Int { ProcessOverrides.limit(64 << 20, tight: 256 << 10) }
    /// Concurrent snapshot transfers, and queued ones, in each size class (small and large).
    static let snapshotSendersMax = 2
    static let snapshotJobsMax = 64
    package static let snapshotBytesMax = 1 << 40
    /// The log may always grow to this many segments to keep the entries that follow a snapshot in
    /// progress. A large snapshot allows more if the disk has space (``HostDiskSpace``).
    static let segmentsKeptForSnapshots = 32
    /// Free space, in segments, that must remain for the log beside a snapshot, and beside the
    /// entries that are kept for one.
    static let segmentsReserved = 4
    /// Free space, in segments, that a majority of coordinators must have for clients to add
    /// objects. This reserve is for deletions, and covers the Raft log and SQLite's write-ahead
    /// log.
    package static let segmentsForDeletions = 16
    /// The free pages, in bytes, that a range's file needs for clients to add objects to it while
    /// the disks are low on space.
    static let reusableBytesMin = 16 << 20
    /// How many milliseconds entries are kept for a follower that was sent a snapshot and has not
    /// responded since.
    static func snapshotFloorTimeoutMilliseconds(forBytes bytes: Int) -> UInt64 {
        max(60_000, bytes > resumption.stepBytes ? resumption.milliseconds : 0)
    }
    /// Pause after a snapshot could not be sent.
    static let snapshotRetry = Duration.seconds(1)
    /// The same if the state machine is damaged, since each attempt copies all of it to find that.
    static let damagedSnapshotRetry = Duration.seconds(60)
    /// The minimum time between two leadership transfers of a group because of a damaged replica or
    /// a slow disk.
    static let transferAwayPauseMilliseconds: UInt64 = 10_000
    /// How long a state machine that has stopped applying because of damage waits for a comparison
    /// of the replicas to order its rebuild, before the process stops. The log is not truncated
    /// meanwhile.
    static let rebuildOrderTimeoutMilliseconds: UInt64 = 3_600_000
    /// When a replica is rebuilt, its old file is kept only up to this size.
    static let discardedBytesMax = 1 << 30
    /// How long the log may make no progress on a full disk before the process stops.
    static let fullDiskMilliseconds: UInt64 = 60_000
    static let fullDiskRetryMilliseconds: UInt64 = 250
    /// Entries that a slow follower may lack without needing a snapshot.
    package static let entriesKeptMax = 8_192
    /// A member within this many entries of the leader's log has caught up.
    static let caughtUpEntries = 256
    /// How long a graceful stop waits for other coordinators to take over leadership.
    static let handOverMilliseconds: UInt64 = 3_000
    /// How long a new leader waits before it considers a transfer for balancing. The pause doubles
    /// with each attempt.
    package static let balanceMilliseconds: UInt64 = 15_000
    package static let maintenanceMilliseconds: UInt64 = 1_000
    /// How often free space is measured during writes, if little of it is reserved for the log.
    static let freeSpaceMilliseconds: UInt64 = 20
    /// Ticks that one timer covers while this node is the only member of every group. Together they
    /// are shorter than its read lease.
    static let soleMemberTicks: UInt64 = 5

    /// Checks the relations between limits. Runs at start-up and in a test.
    package static func check() {
        precondition(readerCount > 0)
        precondition(
            proposalsPendingMax >= requestsQueuedMax,
            "the pending proposal limit must be at least the request queue limit")
        precondition(
            messageBytesQueuedMax > batchBytesTarget * 2,
            "the receive queue must hold more than two message batches")
        precondition(snapshotPieceBytes <= batchBytesTarget)
        precondition(
            segmentsKeptForSnapshots > 3,
            "the log must be able to keep more than three segments for a snapshot")
        precondition(
            segmentsReserved > 3,
            "the log's reserve must exceed the three segments it may use before compaction")
        precondition(
            transferAwayPauseMilliseconds < balanceMilliseconds,
            "the pause between transfers from a faulty leader must be below the balance pause")
        precondition(
            segmentsForDeletions > 2 * segmentsReserved,
            "the reserve for deletions must exceed twice the log's reserve")
        precondition(fullDiskRetryMilliseconds < fullDiskMilliseconds)
        RaftLimits.check()
        RaftLogLimits.check()
    }
}
