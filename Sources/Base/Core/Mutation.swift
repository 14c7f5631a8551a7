/// Deliberate bugs that each break a guarantee, to measure whether the tests detect them. Only a
/// build with the trait `DST_MUTATIONS` can switch one on.
///
/// Tests/mutations.tsv describes each one; docs/internals/mutations.md says how to run them.
@usableFromInline
package enum Mutation: String, CaseIterable, Sendable {
    // MARK: Raft

    case voteTwice = "vote-twice"
    case voteForShorterLog = "vote-for-shorter-log"
    case commitByOne = "commit-by-one"
    case commitOlderTerm = "commit-older-term"
    case keepConflictingSuffix = "keep-conflicting-suffix"
    case acceptAnyPrevious = "accept-any-previous"
    case heartbeatCommitsUnmatched = "heartbeat-commits-unmatched"
    case readBeforeOwnEntry = "read-before-own-entry"
    case leaseWithoutResponses = "lease-without-responses"
    case readWithoutRound = "read-without-round"
    case skipFirstAfterStart = "skip-first-after-start"
    case forgetVote = "forget-vote"
    case countLearners = "count-learners"

    // MARK: The Raft log

    case loseLastLogRecord = "lose-last-log-record"
    case rollUnsynced = "roll-unsynced"
    case failedSyncPassed = "failed-sync-passed"
    case logNotConfirmed = "log-not-confirmed"

    // MARK: The coordinator

    case ackBeforeLogSync = "ack-before-log-sync"
    case ackByIndex = "ack-by-index"
    case swapResults = "swap-results"
    case readFromFollower = "read-from-follower"
    case acceptSecondProposal = "accept-second-proposal"
    case formWithoutAll = "form-without-all"
    case commitUnpulledMove = "commit-unpulled-move"
    case repairForgetsFailure = "repair-forgets-failure"
    case neverMarkLost = "never-mark-lost"
    case stoppedNeverLost = "stopped-never-lost"
    case versionRaisedEarly = "version-raised-early"
    case rollbackUndetected = "rollback-undetected"

    // MARK: The catalogue

    case putIgnoresFence = "put-ignores-fence"
    case skipIfMatch = "skip-if-match"
    case skipIfNoneMatch = "skip-if-none-match"
    case applyTwice = "apply-twice"
    case listSkipsAtBorder = "list-skips-at-border"
    case overwriteLeaksChunks = "overwrite-leaks-chunks"
    case overwriteQueuesNewChunks = "overwrite-queues-new-chunks"
    case snapshotOmitsBodies = "snapshot-omits-bodies"
    case checkpointWithoutCopy = "checkpoint-without-copy"
    case versionNotKept = "version-not-kept"
    case retentionByOneClock = "retention-by-one-clock"
    case expiryUnconditional = "expiry-unconditional"
    case conversionUnconditional = "conversion-unconditional"

    // MARK: The chunk store

    case ackBeforeChunkSync = "ack-before-chunk-sync"
    case tombstoneUnsynced = "tombstone-unsynced"
    case scanStopsAtHole = "scan-stops-at-hole"
    case readUnverified = "read-unverified"
    case chunksNotConfirmed = "chunks-not-confirmed"

    // MARK: The storage node

    case repairTrustsHeader = "repair-trusts-header"
    case strayDropsHeld = "stray-drops-held"
    case sweepAsksOneRange = "sweep-asks-one-range"
    case skipEpochCheck = "skip-epoch-check"
    case corruptAsksFirstReplica = "corrupt-asks-first-replica"
    case scrubTrustsHeader = "scrub-trusts-header"
    case anySlotConfirms = "any-slot-confirms"
    case slotReplacedUnverified = "slot-replaced-unverified"

    // MARK: The operations on objects

    case writeDuringMove = "write-during-move"
    case refusalCountsAsCopy = "refusal-counts-as-copy"
    case missingCopyForgotten = "missing-copy-forgotten"
    case unknownIsDone = "unknown-is-done"
    case unknownIsDiscarded = "unknown-is-discarded"
    case retryWithNewID = "retry-with-new-id"
    case reuseCommandID = "reuse-command-id"
    case serveUnchecked = "serve-unchecked"
    case partCopyTakesAll = "part-copy-takes-all"
    case deletesRememberedBucket = "deletes-remembered-bucket"
    case onlyReplicasAsked = "only-replicas-asked"

    // MARK: A node's view of the cluster

    case unknownIsUnavailable = "unknown-is-unavailable"
    case drainIgnoresMoves = "drain-ignores-moves"

    // MARK: Files

    case smallFileUnsynced = "small-file-unsynced"
    case walNotConfirmed = "wal-not-confirmed"
}
