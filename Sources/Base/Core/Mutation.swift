/// Bugs that are built in on purpose, each switched on by its name: so that it can be measured
/// whether the tests would find them. A build without the flag `DST_MUTATIONS` has none of them.
///
/// Tests/mutations.tsv describes each one; docs/internals/mutations.md says how to run them.
/// The numbered sets were written by models that had read the product but not its tests.
@usableFromInline
package enum Mutation: String, CaseIterable, Sendable {
    // Raft.

    case voteTwice = "vote-twice"
    case voteForShorterLog = "vote-for-shorter-log"
    case commitByOne = "commit-by-one"
    case keepConflictingSuffix = "keep-conflicting-suffix"
    case acceptAnyPrevious = "accept-any-previous"
    case heartbeatCommitsUnmatched = "heartbeat-commits-unmatched"
    case readBeforeOwnEntry = "read-before-own-entry"
    case leaseWithoutAnswers = "lease-without-answers"
    case readWithoutRound = "read-without-round"
    case skipFirstAfterStart = "skip-first-after-start"

    case forgetVote = "forget-vote"
    case countLearners = "count-learners"

    // The coordinator's groups, and their log.

    case ackBeforeLogSync = "ack-before-log-sync"
    case loseLastLogRecord = "lose-last-log-record"
    case ackByIndex = "ack-by-index"
    case swapAnswers = "swap-answers"
    case answerFromFollower = "answer-from-follower"

    // Set 1: consensus and catalogue.

    case preVotesCount = "pre-votes-count"
    case commitOlderTerm = "commit-older-term"
    case leaseForgottenAtStart = "lease-forgotten-at-start"
    case leaseSurvivesTransfer = "lease-survives-transfer"
    case transferNeverGivenUp = "transfer-never-given-up"
    case failedSnapshotStays = "failed-snapshot-stays"
    case lostProbeStays = "lost-probe-stays"
    case halfIsMajority = "half-is-majority"
    case termStartKept = "term-start-kept"
    case headForgetsMembers = "head-forgets-members"
    case youngestGroupPins = "youngest-group-pins"
    case rollUnsynced = "roll-unsynced"
    case installForgetsLedger = "install-forgets-ledger"
    case putIgnoresFence = "put-ignores-fence"
    case fenceIgnoresUploads = "fence-ignores-uploads"
    case partsNotNamed = "parts-not-named"
    case sparsePartsDropped = "sparse-parts-dropped"
    case partsPageIsLast = "parts-page-is-last"
    case commonPrefixRepeats = "common-prefix-repeats"
    case mapChangeAnyEpoch = "map-change-any-epoch"
    case movesKeepEpoch = "moves-keep-epoch"
    case disabledKeyUnseen = "disabled-key-unseen"
    case serveBeforeApplied = "serve-before-applied"
    case oldLivenessKept = "old-liveness-kept"
    case returnUntold = "return-untold"
    case lostNodeStaysLost = "lost-node-stays-lost"
    case newestMapNotAsked = "newest-map-not-asked"
    case withdrawalNotRecorded = "withdrawal-not-recorded"
    case acceptanceUnsaved = "acceptance-unsaved"
    case discoveryGivesUp = "discovery-gives-up"

    // The catalogue.

    case skipIfMatch = "skip-if-match"
    case skipIfNoneMatch = "skip-if-none-match"
    case applyTwice = "apply-twice"
    case listSkipsAtBorder = "list-skips-at-border"
    case overwriteLeaksChunks = "overwrite-leaks-chunks"
    case overwriteQueuesNewChunks = "overwrite-queues-new-chunks"
    case usageKeepsRemoved = "usage-keeps-removed"
    case snapshotOmitsBodies = "snapshot-omits-bodies"
    case checkpointWithoutCopy = "checkpoint-without-copy"

    // The chunk store.

    case ackBeforeChunkSync = "ack-before-chunk-sync"
    case tombstoneUnsynced = "tombstone-unsynced"
    case recoveryForgetsDeletes = "recovery-forgets-deletes"
    case scanStopsAtHole = "scan-stops-at-hole"
    case readUnverified = "read-unverified"

    // The storage node.

    case repairTrustsHeader = "repair-trusts-header"
    case strayDropsHeld = "stray-drops-held"
    case writeDuringMove = "write-during-move"
    case sweepAsksOneRange = "sweep-asks-one-range"

    case skipEpochCheck = "skip-epoch-check"

    // The operations on objects.

    case refusalCountsAsCopy = "refusal-counts-as-copy"
    case missingCopyForgotten = "missing-copy-forgotten"
    case unknownIsDone = "unknown-is-done"
    case unknownIsDiscarded = "unknown-is-discarded"
    case retryWithNewID = "retry-with-new-id"
    case reuseCommandID = "reuse-command-id"
    case serveUnchecked = "serve-unchecked"
    case readOneCopy = "read-one-copy"

    // What a node knows of the cluster.

    case unknownIsUnavailable = "unknown-is-unavailable"

    // The coordinator.

    case acceptSecondProposal = "accept-second-proposal"
    case formWithoutAll = "form-without-all"
    case commitUnpulledMove = "commit-unpulled-move"
    case repairForgetsFailure = "repair-forgets-failure"
    case repairForgetsMoved = "repair-forgets-moved"
    case neverGiveUp = "never-give-up"
    case plannerCountsGone = "planner-counts-gone"
    case drainIgnoresMoves = "drain-ignores-moves"
    case garbageForgetsAbsent = "garbage-forgets-absent"

    case smallFileUnsynced = "small-file-unsynced"

    // Set 2: the data path.

    case markPassesReserved = "mark-passes-reserved"
    case syncOneSegment = "sync-one-segment"
    case replaceBuriesNew = "replace-buries-new"
    case recoveryDropTakesNewer = "recovery-drop-takes-newer"
    case reuseNamedPlaces = "reuse-named-places"
    case listMissesRecent = "list-misses-recent"
    case refusedListIsEmpty = "refused-list-is-empty"
    case fenceIgnoresWrites = "fence-ignores-writes"
    case lackingSourceSettles = "lacking-source-settles"
    case strayIgnoresFailed = "stray-ignores-failed"
    case sweepForgetsRest = "sweep-forgets-rest"
    case copyWakesNobody = "copy-wakes-nobody"
    case copyForgetsOwner = "copy-forgets-owner"
    case quorumOfHalf = "quorum-of-half"
    case resendKeepsName = "resend-keeps-name"
    case readPassesBorder = "read-passes-border"
    case blocksByOffset = "blocks-by-offset"
    case partKeepsChunk = "part-keeps-chunk"
    case rangeLosesLastByte = "range-loses-last-byte"
    case switchReadsAgain = "switch-reads-again"
    case completeForgetsCondition = "complete-forgets-condition"
    case listEndsAtPrefixes = "list-ends-at-prefixes"
    case completeCountsUnused = "complete-counts-unused"
    case fenceUnknownIsDone = "fence-unknown-is-done"
    case piecesSwap = "pieces-swap"
    case windowLeaks = "window-leaks"
    case leavesUnasked = "leaves-unasked"
    case moveWaitsForGone = "move-waits-for-gone"
    case drainGivesUpCopy = "drain-gives-up-copy"
    case gatewayKeepsMap = "gateway-keeps-map"

    // Set 3: all modules.

    case replacedStaysWritten = "replaced-stays-written"
    case promiseOvertakesWrite = "promise-overtakes-write"
    case segmentsGoUnsynced = "segments-go-unsynced"
    case entriesTakeSendersTerm = "entries-take-senders-term"
    case restartReadsOnePage = "restart-reads-one-page"
    case newAddressUnseen = "new-address-unseen"
    case halfMayStay = "half-may-stay"
    case graceInSeconds = "grace-in-seconds"
    case copiesShareZone = "copies-share-zone"
    case repeatedRefusalIsDone = "repeated-refusal-is-done"
    case sweptChunksNamed = "swept-chunks-named"
    case uploadPageSkipsKey = "upload-page-skips-key"
    case listKeepsOldTime = "list-keeps-old-time"
    case lostKeepsLabel = "lost-keeps-label"
    case listEndsAtDeleted = "list-ends-at-deleted"
    case failedIndexForgets = "failed-index-forgets"
    case abortedKeepsRoom = "aborted-keeps-room"
    case brokenLinkIsBadCopy = "broken-link-is-bad-copy"
    case straysGivenUp = "strays-given-up"
    case dateOverrulesTag = "date-overrules-tag"
    case bucketMadeAgainUnseen = "bucket-made-again-unseen"
    case selfCopyRewrites = "self-copy-rewrites"
    case stuckDiskWaitedFor = "stuck-disk-waited-for"
    case fullStateIsAdded = "full-state-is-added"
    case fullLogStaysFull = "full-log-stays-full"

    // Set 3, continued.

    case doubleCountedVote = "double-counted-vote"
    case leaseFromAnswer = "lease-from-answer"
    case fetchNeverEnds = "fetch-never-ends"
    case idleGroupLeftOut = "idle-group-left-out"
    case segmentClosedEarly = "segment-closed-early"
    case votersShrink = "voters-shrink"
    case halfDrainedRemoved = "half-drained-removed"
    case promiseExpires = "promise-expires"
    case loneClockFence = "lone-clock-fence"
    case drainingNotASource = "draining-not-a-source"
    case lostHolderCancelsMove = "lost-holder-cancels-move"
    case forgottenDeletions = "forgotten-deletions"
    case completeTrustsGateway = "complete-trusts-gateway"
    case brokenWriteNeverEnds = "broken-write-never-ends"
    case strayNotOffered = "stray-not-offered"
    case oneFailureOfMany = "one-failure-of-many"
    case segmentGoesUnderWrite = "segment-goes-under-write"
    case lookAheadLost = "look-ahead-lost"
    case stragglerNotMissing = "straggler-not-missing"
    case joinsAProposal = "joins-a-proposal"
    case knownAddressWins = "known-address-wins"

    // Set 4: detected with graceful shutdowns, broken connections and clients that use every
    // operation.

    case corruptAsksFirstHolder = "corrupt-asks-first-holder"
    case refusedKeepsMemory = "refused-keeps-memory"
    case partCopyTakesAll = "part-copy-takes-all"
    case deletesRememberedBucket = "deletes-remembered-bucket"
    case failedSyncPassed = "failed-sync-passed"
    case returnEndsDrain = "return-ends-drain"
    case newcomersNotAsked = "newcomers-not-asked"
    case stoppedNeverLost = "stopped-never-lost"
    case brokenHandshakeStays = "broken-handshake-stays"

    // Scrub and replica comparison.

    case scrubTrustsHeader = "scrub-trusts-header"
    case emptyNotCompared = "empty-not-compared"

    // Set 5: all modules.

    case staleBodyRow = "stale-body-row"
    case inlineBodyStays = "inline-body-stays"
    case tornTailIsDamage = "torn-tail-is-damage"
    case youngestWriteCounts = "youngest-write-counts"
    case unfedNotCounted = "unfed-not-counted"
    case onlyAnswersCommit = "only-answers-commit"
    case lostProposalRefused = "lost-proposal-refused"
    case brokenSnapshotStaysBusy = "broken-snapshot-stays-busy"
    case refusedStaysRegistering = "refused-stays-registering"
    case drainingNotExpected = "draining-not-expected"
    case repairPassesOnce = "repair-passes-once"
    case goneFounderCounted = "gone-founder-counted"
    case addressOfFirstSight = "address-of-first-sight"
    case lastTryDecides = "last-try-decides"
    case calledOffCallIsSent = "called-off-call-is-sent"
    case droppedMessageKeepsRoom = "dropped-message-keeps-room"
    case brokenCallForgetsWriter = "broken-call-forgets-writer"
    case fullHolderEndsMove = "full-holder-ends-move"
    case partsPageSkipsOne = "parts-page-skips-one"
    case refusedBodyStaysWatched = "refused-body-stays-watched"
    case selfCopyUnconditional = "self-copy-unconditional"
    case sweepPassesSilentRange = "sweep-passes-silent-range"
    case strayWhileArriving = "stray-while-arriving"
    case failedImageKeepsRoom = "failed-image-keeps-room"

    // Set 6: all modules.

    case rotTakenForTornTail = "rot-taken-for-torn-tail"
    case fullLogAcknowledges = "full-log-acknowledges"
    case abortedPartsStay = "aborted-parts-stay"
    case deleteIgnoresCondition = "delete-ignores-condition"
    case listSkipsPrefixItself = "list-skips-prefix-itself"
    case putsUncounted = "puts-uncounted"
    case bucketFromWatch = "bucket-from-watch"
    case pullAsksOneSource = "pull-asks-one-source"
    case chunkSyncRetried = "chunk-sync-retried"
    case silentPeerKept = "silent-peer-kept"

    // Set 7: all modules.

    case electionsCollide = "elections-collide"
    case olderCopyUnnoticed = "older-copy-unnoticed"
    case oldSegmentsStay = "old-segments-stay"
    case termBehindEntries = "term-behind-entries"
    case firstBatchIsLast = "first-batch-is-last"
    case lastByteIsNextPart = "last-byte-is-next-part"
    case assignedTooEarly = "assigned-too-early"
    case garbagePassesArriving = "garbage-passes-arriving"
    case fenceConfirmedFirst = "fence-confirmed-first"
    case snapshotFloorForgotten = "snapshot-floor-forgotten"
    case scrubReadsOnePage = "scrub-reads-one-page"
    case heldUpReaderFails = "held-up-reader-fails"

    // Real bugs that the simulator found, kept as regression checks.

    case fullWindowStays = "full-window-stays"
    case onlyHoldersAsked = "only-holders-asked"

    // Restart after a failed sync.

    case logNotConfirmed = "log-not-confirmed"
    case chunksNotConfirmed = "chunks-not-confirmed"
    case walNotConfirmed = "wal-not-confirmed"

    // Mixed-version clusters.

    case rulesRaisedEarly = "rules-raised-early"
    case rulesNotKept = "rules-not-kept"

    // Recovery.

    case rollbackUnnoticed = "rollback-unnoticed"

    // Set 8: all modules.

    case olderTermUnanswered = "older-term-unanswered"
    case unwrittenCounts = "unwritten-counts"
    case installKeepsMembers = "install-keeps-members"
    case halfMadeSegmentStays = "half-made-segment-stays"
    case fullForGood = "full-for-good"
    case unwantedSnapshotStays = "unwanted-snapshot-stays"
    case departingRefuses = "departing-refuses"
    case garbageWaitsForLost = "garbage-waits-for-lost"
    case ledTermStays = "led-term-stays"
    case moveCountsAsRepair = "move-counts-as-repair"
    case latePartReplaces = "late-part-replaces"
    case forgottenIsNew = "forgotten-is-new"
    case damageIsSent = "damage-is-sent"
    case writingIsKnown = "writing-is-known"
    case deleteMissesWrite = "delete-misses-write"
    case roomNeverSeen = "room-never-seen"
    case givenUpTakesWrites = "given-up-takes-writes"
    case strayByOldMap = "stray-by-old-map"
    case refusedPullIsDone = "refused-pull-is-done"
    case badCopyGoesFirst = "bad-copy-goes-first"
    case onlyNewsConfirms = "only-news-confirms"
    case fullStateForgetsHealth = "full-state-forgets-health"
    case repeatedCompleteFails = "repeated-complete-fails"
    case lostCopiesGivenUp = "lost-copies-given-up"
    case readByLastRound = "read-by-last-round"
    case headForgetsVote = "head-forgets-vote"
    case readBeforeApplied = "read-before-applied"
    case metadataForAnyVersion = "metadata-for-any-version"
    case refusalDropsParts = "refusal-drops-parts"
    case uploadIgnoresFence = "upload-ignores-fence"
    case cancelledKeepsSlot = "cancelled-keeps-slot"
    case firstBadSourceEnds = "first-bad-source-ends"
    case copyCommitsAnyway = "copy-commits-anyway"
    case listByOldMap = "list-by-old-map"
    case moveWaitsForFull = "move-waits-for-full"
    case retentionByOneClock = "retention-by-one-clock"
    case repeatForgetsVersion = "repeat-forgets-version"
    case expiryUnconditional = "expiry-unconditional"
    case failedChangeOvertaken = "failed-change-overtaken"
    case anySlotConfirms = "any-slot-confirms"
    case slotReplacedUnverified = "slot-replaced-unverified"
    case conversionUnconditional = "conversion-unconditional"
}
