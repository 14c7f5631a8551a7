import Catalogue
import Core
import Raft
import RaftLog

/// Limits of the runner of Raft groups.
package enum RaftHostLimits {
    /// Proposals and questions that wait for the loop; more are refused.
    static let requestsQueuedMax = 8_192
    /// Proposals of one group that are not applied yet; more are refused.
    static let proposalsPendingMax = 8_192
    /// Questions of one group that wait for confirmation or for being applied; more are refused.
    static let readsPendingMax = 8_192
    /// Bytes of received messages that wait for the loop; more are dropped, as the network might.
    static let messageBytesQueuedMax = 32 << 20
    /// Messages to one peer are sent once they reach this, and at the end of a turn.
    static let batchBytesTarget = 512 << 10
    /// Questions that wait for a reader thread; more are refused.
    static let readerJobsMax = 2_048
    package static let readerCount = 2
    /// Stores that are opened at once.
    static let openingThreadsMax: Int = 32
    /// Object look-ups in one job of a reader thread. The first is answered with the last.
    static let lookupsPerBatchMax = 32
    /// Rounds of one group's core within one turn of the loop.
    static var readyRoundsMax: Int { ProcessDoors.limit(4, tight: 1) }
    /// Bytes of a snapshot read, sent and written at once.
    static var snapshotPieceBytes: Int { ProcessDoors.limit(256 << 10, tight: 8 << 10) }
    /// A receiver records its position each `stepBytes`. Both ends keep the files of an interrupted
    /// transfer that is longer than one step, for so long without progress.
    static var resumption: (stepBytes: Int, milliseconds: UInt64) {
        ProcessDoors.limit(
            (CatalogueLimits.snapshotUnsyncedBytesMax, 600_000), tight: (16 << 10, 10_000))
    }
    /// Larger snapshots have a queue and a thread of their own.
    static var smallSnapshotBytesMax: Int { ProcessDoors.limit(64 << 20, tight: 256 << 10) }
    /// Snapshots of either size being sent at the same time, and waiting to be.
    static let snapshotSendersMax = 2
    static let snapshotJobsMax = 64
    package static let snapshotBytesMax = 1 << 40
    /// Segments of the log up to which entries are kept that come after a snapshot under way,
    /// however small it is; more for a large one, where the disk has room (``HostRoom``).
    static let segmentsKeptForSnapshots = 32
    /// Segments of the log for which the disk must have room beside a snapshot, and beside entries
    /// that are kept for one.
    static let segmentsReserved = 4
    /// Segments of the log for which the disks of most coordinators must have room while clients
    /// add objects: what is left is for commands that remove some. It takes the log, and SQLite's.
    static let segmentsForDeletions = 16
    /// What removed rows must have left in a range's file for clients to add objects to it while
    /// the disks are short of room.
    static let reusableBytesMin = 16 << 20
    /// How long entries are kept for a follower that was sent a snapshot and is silent since.
    static func snapshotFloor(forBytes bytes: Int) -> UInt64 {
        max(60_000, bytes > resumption.stepBytes ? resumption.milliseconds : 0)
    }
    /// Pause after a snapshot could not be sent.
    static let snapshotRetry = Duration.seconds(1)
    /// The same where the state machine is damaged: to find it out copies all of it.
    static let damagedSnapshotRetry = Duration.seconds(60)
    /// Pause after a group was left to others because it can't be read here.
    static let damagedPauseMilliseconds: UInt64 = 10_000
    /// How long a state machine that damage has suspended waits for a comparison to order its
    /// rebuild, before the process stops. The log is not truncated meanwhile.
    static let verdictWaitMilliseconds: UInt64 = 3_600_000
    /// A larger file is deleted when its replica is rebuilt.
    static let discardedBytesMax = 1 << 30
    /// How long a full disk is waited for before the process stops.
    static let fullDiskMilliseconds: UInt64 = 60_000
    static let fullDiskRetryMilliseconds: UInt64 = 250
    /// Entries that a slow follower may lack without needing a snapshot.
    package static let entriesKeptMax = 8_192
    /// A learner this close to the leader's log has caught up.
    static let caughtUpEntries = 256
    /// How long a graceful stop waits for others to take over.
    static let handOverMilliseconds: UInt64 = 3_000
    /// How often a leader thinks of handing over for balance, and the pause after a failed try.
    package static let balanceMilliseconds: UInt64 = 15_000
    package static let maintenanceMilliseconds: UInt64 = 1_000
    /// How often free space is measured during writes, where the reserve is small.
    static let freeSpaceMilliseconds: UInt64 = 20
    /// Ticks that the only member of all groups takes as one. Shorter than its read lease.
    static let soleMemberTicks: UInt64 = 5

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        precondition(readerCount > 0)
        precondition(proposalsPendingMax >= requestsQueuedMax, "what was queued can be pending")
        precondition(messageBytesQueuedMax > batchBytesTarget * 2, "a batch is not always dropped")
        precondition(snapshotPieceBytes <= batchBytesTarget)
        precondition(segmentsKeptForSnapshots > 3, "a group that pins the log still keeps them")
        precondition(segmentsReserved > 3, "the log takes as many before anybody has to cut it")
        precondition(
            damagedPauseMilliseconds < balanceMilliseconds,
            "who is given back a group that it can't read may leave it at once")
        precondition(
            segmentsForDeletions > 2 * segmentsReserved,
            "the log finds room after clients' writes have ended")
        precondition(fullDiskRetryMilliseconds < fullDiskMilliseconds)
        RaftLimits.check()
        RaftLogLimits.check()
    }
}
