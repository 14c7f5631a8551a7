import Core
import NIOCore
import RaftLog
import Wire

/// The limits and timeouts of the coordinator's services and background jobs. ``check()`` asserts
/// how they relate. `ProcessOverrides.limit(_:tight:)` returns its first argument, except in tests
/// that force small limits.
package enum CoordinatorLimits {
    /// How long a new node waits for a previous node with the same name and address to count as
    /// down.
    static let replacementMilliseconds: UInt64 = 60_000
    /// The most coordinators that form a new cluster together.
    package static let foundersMax = 7
    package static let rangeCountMax = 256
    /// The most watches (long polls) that wait at a time. Further ones get an immediate response.
    package static let watchesMax = 8_192
    package static let watchMillisecondsMax = 2_000
    /// The most partitions that move at a time. It is small because a moving partition accepts no
    /// new chunks.
    package static var movesMax: Int { max(4, PartitionID.count / 16) }
    package static var movesPerNodeMax: Int { max(2, PartitionID.count / 32) }
    /// Extra moves allowed for partitions with one copy left, which must not wait for a slow
    /// rebalance.
    package static var lastCopyMovesMax: Int { movesMax / 4 }
    /// The most unreadable erasure-coded partitions that one command reassigns. The same command
    /// must also fit all replicated partitions.
    static let renewalsMax = 512
    /// The most pulls in flight to one destination node. (A pull copies a partition for a move.)
    /// The total grows with the number of nodes, up to ``movesMax``.
    package static var pullsPerDestinationMax: Int { min(16, movesMax / 2) }
    /// Extra pulls allowed to one node, for partitions with one copy left.
    package static var lastCopyPullsPerDestinationMax: Int { pullsPerDestinationMax / 2 }
    /// Queued pulls delay the next round of planning by this multiple of the last one's duration.
    static let planDelayFactor: UInt64 = 8
    /// The upper bound of that delay, which also holds up the repair of a newly lost node.
    static let planDelayMillisecondsMax: UInt64 = 5_000
    /// Long, because the repair bandwidth limits decide how long a pull takes, and an interrupted
    /// pull must reread what it had read. A pull fails sooner if its node goes down or a transfer
    /// stalls.
    static let pullDeadline = TimeAmount.hours(7 * 24)
    /// How long a node that reported a full or failed disk gets no partitions before it is tried
    /// again.
    package static let fullNodeBackoffMilliseconds: UInt64 = 60_000
    /// A move whose pulls have failed for this long is cancelled if other moves are waiting.
    package static let failingMilliseconds: UInt64 = 60_000
    /// How long the partition of such a move then goes behind all others. An unreachable node gets
    /// no partitions for the same time.
    package static let deferralMilliseconds: UInt64 = 600_000
    /// A pull that ran this long before failing has made progress, so it restarts the count towards
    /// ``failingMilliseconds``.
    package static let progressMilliseconds: UInt64 = 300_000
    /// How often the planner samples the disk usage of the storage nodes.
    package static let diskSampleMilliseconds: UInt64 = 10_000
    /// The rows of the garbage queue that one query reads from a range.
    package static var garbageRowsPerPage: Int { ProcessOverrides.limit(500, tight: 2) }
    package static let garbagePagesPerRound = 4
    /// The rows of the repair queue that one query reads from a range.
    package static var repairRowsPerPage: Int { ProcessOverrides.limit(1_000, tight: 2) }
    /// Pages of a range's repair queue that one pass orders by urgency: about 10 MiB of memory.
    package static var repairPagesPerPass: Int { ProcessOverrides.limit(128, tight: 1) }
    static var repairRowsPerPass: Int { repairPagesPerPass * 1_000 }
    /// The chunks in one repair request, and the number of such requests in flight for one node.
    static let repairsPerPull = 50
    static let repairPullsPerNode = 4
    /// A repair round starts no request after this time, so that other ranges get their turn.
    static let repairRoundMilliseconds: UInt64 = 5_000
    /// How often a long repair pass rereads the queue.
    static let repairReloadMilliseconds: UInt64 = 30_000
    /// The pause after a repair pass, for each 1,000 rows that it could not repair.
    static let repairPauseMilliseconds = 200
    /// The bucket fences (records that close a bucket being deleted) that one round processes.
    package static let fencesPerRound = 100
    /// The open multipart uploads that one round examines in one range.
    package static var uploadsPerRound: Int { ProcessOverrides.limit(500, tight: 2) }
    /// Versions and uploads that lifecycle examines in one query, and deletes in one command. A
    /// command delays the range's other writes while it is applied.
    static var lifecycleRowsPerPage: Int { ProcessOverrides.limit(1_000, tight: 3) }
    static var lifecycleActionsPerCommand: Int { ProcessOverrides.limit(500, tight: 2) }
    static let lifecycleCommandBytesMax = 512 << 10
    static let lifecycleAbortsInFlight = 32
    /// After this time, lifecycle turns to the next bucket.
    static let lifecycleTurnMilliseconds: Int64 = 2_000
    /// Rows that one command adds to their buckets' usage counters. Only rows written before
    /// feature version 3 are not counted yet.
    static var usageRowsPerRound: Int { ProcessOverrides.limit(2_000, tight: 20) }
    /// Chunks in one request to delete (see chunk.proto).
    package static var chunksPerDelete: Int { ProcessOverrides.limit(1_000, tight: 1) }
    package static let problemsPerNodeMax = 16
    /// The timeout of one catalogue query before a certificate is issued. There are at most two.
    static let enrolmentQueryTime = TimeAmount.seconds(4)

    /// Asserts the relations between the limits. Runs at startup and in a test.
    package static func check() {
        precondition(
            movesMax * 4 <= PartitionID.count,
            "at most a quarter of the partitions may move at a time")
        precondition(
            movesPerNodeMax <= movesMax,
            "the move limit per node must not exceed the cluster's move limit")
        precondition(
            pullsPerDestinationMax < movesMax,
            "the pull limit per destination must be below the cluster's move limit")
        precondition(
            failingMilliseconds < deferralMilliseconds,
            "a failing move must be deferred for longer than it is retried"
        )
        precondition(
            enrolmentQueryTime * 2 < WireLimits.enrolmentTimeout,
            "two catalogue queries must take less time than the enrolment timeout")
        precondition(
            foundersMax >= VoterPlan.votersMax,
            "the limit on founding coordinators must be at least the voter limit")
        precondition(
            rangeCountMax + 1 <= RaftLogLimits.groupCountMax,
            "the Raft log's group limit must cover every range plus the system range")
    }
}
