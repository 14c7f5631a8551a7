import Core
import NIOCore
import RaftLog
import Wire

/// Every bound of this module, and how they relate.
package enum CoordinatorLimits {
    /// How long a new node waits for the node with its name and address to count as down.
    static let replacementMilliseconds: UInt64 = 60_000
    package static let foundersMax = 7
    package static let rangeCountMax = 256
    /// Long polls that wait at once; more are answered at once.
    package static let watchesMax = 8_192
    package static let watchMillisecondsMax = 2_000
    /// Partitions that move at once: few, because no new chunks go to a partition while it moves.
    package static var movesMax: Int { max(4, PartitionID.count / 16) }
    package static var movesPerNodeMax: Int { max(2, PartitionID.count / 32) }
    /// Further moves for partitions with one copy left, which must not wait for a slow rebalance.
    package static var lastCopyMovesMax: Int { movesMax / 4 }
    /// Unreadable partitions of fragments that get new nodes in one command, which must also hold
    /// all replicated partitions.
    static let renewalsMax = 512
    /// Pulls that moves have in flight to one node. The total grows with the number of nodes, up to
    /// ``movesMax``.
    package static var pullsPerTakerMax: Int { min(16, movesMax / 2) }
    /// Further pulls to one node, for partitions with one copy left.
    package static var lastCopyPullsPerTakerMax: Int { pullsPerTakerMax / 2 }
    /// Queued pulls delay the next round of planning by this multiple of the last one's duration.
    static let planDelayFactor: UInt64 = 8
    /// Bounds that delay, which the repair of a newly lost node waits for too.
    static let planDelayMillisecondsMax: UInt64 = 5_000
    /// A pull takes as long as the repair budgets make it, and one that is cut short reads again
    /// what it had. A node that is gone ends its pulls sooner, and a stalled transfer times out.
    static let pullDeadline = TimeAmount.hours(7 * 24)
    /// How long a node that could take no more gets nothing; then it is tried again.
    package static let fullMilliseconds: UInt64 = 60_000
    /// A move whose pulls have failed for so long gives its place to others that wait…
    package static let failingMilliseconds: UInt64 = 60_000
    /// …and its partition comes after all others for a while. A node that can't be reached gets
    /// nothing for as long.
    package static let putOffMilliseconds: UInt64 = 600_000
    /// A pull that took so long before it failed has copied much: it counts as the first to fail.
    package static let progressMilliseconds: UInt64 = 300_000
    /// How often the layout looks at how full the nodes are.
    package static let diskLookMilliseconds: UInt64 = 10_000
    /// Garbage and repair rows taken up in one round of one range.
    package static var garbageRowsPerPage: Int { ProcessDoors.limit(500, tight: 2) }
    package static let garbagePagesPerRound = 4
    package static var repairRowsPerPage: Int { ProcessDoors.limit(1_000, tight: 2) }
    /// Pages of a range's repair queue that one pass orders by urgency: about 10 MiB of memory.
    package static var repairPagesPerPass: Int { ProcessDoors.limit(128, tight: 1) }
    static var repairRowsPerPass: Int { repairPagesPerPass * 1_000 }
    /// Chunks in one request, and such requests in flight for the rows of one node.
    static let repairsPerPull = 50
    static let repairPullsPerNode = 4
    /// A round begins no request after this time, so that other ranges have their turn.
    static let repairRoundMilliseconds: UInt64 = 5_000
    /// How often a long pass reads the queue again.
    static let repairReloadMilliseconds: UInt64 = 30_000
    /// The pause after a pass, for each 1,000 rows that it could not repair.
    static let repairRestMilliseconds = 200
    package static let fencesPerRound = 100
    /// Uploads under way that are looked at in one round of one range.
    package static var uploadsPerRound: Int { ProcessDoors.limit(500, tight: 2) }
    /// Versions and uploads that lifecycle examines in one query, and deletes in one command. A
    /// command delays the range's other writes while it is applied.
    static var lifecycleRowsPerPage: Int { ProcessDoors.limit(1_000, tight: 3) }
    static var lifecycleActionsPerCommand: Int { ProcessDoors.limit(500, tight: 2) }
    static let lifecycleCommandBytesMax = 512 << 10
    static let lifecycleAbortsInFlight = 32
    /// After this time, lifecycle turns to the next bucket.
    static let lifecycleTurnMilliseconds: Int64 = 2_000
    /// Rows from before feature version 3 that one command adds to their buckets' usage.
    static var usageRowsPerRound: Int { ProcessDoors.limit(2_000, tight: 20) }
    /// Chunks in one request to delete (see chunk.proto).
    package static var chunksPerDelete: Int { ProcessDoors.limit(1_000, tight: 1) }
    package static let problemsPerNodeMax = 16
    /// One question to the catalogue before a certificate is issued; there are two at most.
    static let enrolmentQueryTime = TimeAmount.seconds(4)

    /// Run once at start-up and once in a test.
    package static func check() {
        precondition(
            movesMax * 4 <= PartitionID.count, "most partitions take new chunks while some move")
        precondition(movesPerNodeMax <= movesMax, "a node moves no more than the cluster")
        precondition(pullsPerTakerMax < movesMax, "one slow node does not take all pulls")
        precondition(
            failingMilliseconds < putOffMilliseconds, "what fails is put off longer than it tries")
        precondition(
            enrolmentQueryTime * 2 < WireLimits.enrolmentTime, "a joining node hears the answer")
        precondition(foundersMax >= VoterPlan.votersMax, "all voters may be founders")
        precondition(
            rangeCountMax + 1 <= RaftLogLimits.groupCountMax,
            "the log takes every range, and the system range")
    }
}
