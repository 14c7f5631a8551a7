import Core

#if DST_MUTATIONS
    /// A mutation and the scenario that detects it. No seed is recorded: any change of timing makes
    /// a seed a different run, so the search starts at seed 0 and stops at the first detection.
    package struct KnownMutation: Sendable {
        package var mutation: Mutation
        package var scenario: String
        /// Whether any few runs detect it.
        package var isQuick: Bool

        /// Whether worlds of one core alone notice it: those are short.
        package var isOfCore: Bool { MutationHunt.core(scenario) != nil }

        /// Far more than detection takes, so that a miss is not bad luck. A core counts in hundreds
        /// of runs, and the rarest of its mutations takes about 30,000.
        private var runsMax: Int { isQuick ? 60 : isOfCore ? 2_000 : 200 }

        /// Plays the worlds.
        ///
        /// - Returns: `nil`: nobody noticed.
        /// - Throws: Why a world could not be played.
        package func hunt(play: MutationHunt.Play) throws -> MutationHunt.Found? {
            try MutationHunt(mutation, scenarios: [scenario])
                .run(from: 0, worlds: runsMax, play: play)
        }

        package static let all = list(quick, isQuick: true) + list(slow, isQuick: false)

        private static func list(
            _ table: KeyValuePairs<String, [Mutation]>, isQuick: Bool
        ) -> [KnownMutation] {
            table.flatMap { scenario, mutations in
                mutations.map { KnownMutation(mutation: $0, scenario: scenario, isQuick: isQuick) }
            }
        }

        /// Detected by about one run of a short cluster scenario, or twenty of a core.
        private static let quick: KeyValuePairs<String, [Mutation]> = [
            "rollback": [.rollbackUnnoticed],
            "calm": [
                .skipIfNoneMatch, .listSkipsAtBorder, .overwriteLeaksChunks,
                .overwriteQueuesNewChunks, .usageKeepsRemoved, .reuseCommandID, .sparsePartsDropped,
                .disabledKeyUnseen, .readPassesBorder, .rangeLosesLastByte, .completeCountsUnused,
                .dateOverrulesTag, .staleBodyRow, .inlineBodyStays, .abortedPartsStay,
                .putsUncounted, .latePartReplaces,
            ],
            "delivery": [.failedChangeOvertaken],
            "duels": [.selfCopyRewrites, .metadataForAnyVersion, .copyCommitsAnyway],
            "errands": [
                .listKeepsOldTime, .completeTrustsGateway, .refusalDropsParts, .uploadIgnoresFence,
            ],
            "formation": [.formWithoutAll, .withdrawalNotRecorded, .goneFounderCounted],
            "full": [
                .refusalCountsAsCopy, .missingCopyForgotten, .resendKeepsName, .quorumOfHalf,
                .abortedKeepsRoom,
            ],
            "power": [
                .ackBeforeLogSync, .loseLastLogRecord, .ackBeforeChunkSync, .unknownIsDone,
                .addressOfFirstSight, .headForgetsVote,
            ],
            "raft": [
                .voteTwice, .voteForShorterLog, .commitByOne, .keepConflictingSuffix,
                .acceptAnyPrevious, .heartbeatCommitsUnmatched, .readBeforeOwnEntry,
                .leaseWithoutAnswers, .skipFirstAfterStart, .preVotesCount, .lostProbeStays,
                .halfIsMajority, .unwrittenCounts, .readByLastRound,
            ],
            "rot": [.repairTrustsHeader, .serveUnchecked, .replaceBuriesNew],
            "wire": [
                .piecesSwap, .brokenHandshakeStays, .droppedMessageKeepsRoom, .calledOffCallIsSent,
                .brokenCallForgetsWriter, .windowLeaks, .silentPeerKept,
            ],
        ]

        /// Detection takes many runs, or long ones.
        private static let slow: KeyValuePairs<String, [Mutation]> = [
            "ambush-groups": [.lostProposalRefused],
            "ambush-lone": [.brokenLinkIsBadCopy, .cancelledKeepsSlot],
            "ambush-rot": [.writingIsKnown],
            "ambush-snapshots": [.brokenSnapshotStaysBusy],
            "ambush-streams": [.switchReadsAgain],
            "beginning": [.headForgetsMembers],
            "buckets": [
                .putIgnoresFence, .fenceIgnoresUploads, .bucketMadeAgainUnseen,
                .deletesRememberedBucket, .bucketFromWatch,
            ],
            "calm": [
                .skipIfMatch, .partsPageIsLast, .commonPrefixRepeats, .completeForgetsCondition,
                .listEndsAtPrefixes, .uploadPageSkipsKey, .partCopyTakesAll,
                .refusedBodyStaysWatched, .selfCopyUnconditional, .deleteIgnoresCondition,
                .listSkipsPrefixItself, .partsPageSkipsOne, .lastByteIsNextPart, .oldSegmentsStay,
                .repeatedCompleteFails,
            ],
            "copies": [.lackingSourceSettles],
            "couple": [.halfMayStay],
            "cramped": [.pullAsksOneSource, .fullForGood, .refusedPullIsDone],
            "deposed": [.ackByIndex, .applyTwice],
            "drain": [
                .writeDuringMove, .commitUnpulledMove, .drainIgnoresMoves, .listMissesRecent,
                .copyWakesNobody, .straysGivenUp,
            ],
            "erasure-convert": [.conversionUnconditional],
            "erasure-moves": [.anySlotConfirms],
            "erasure-restore": [.slotReplacedUnverified],
            "estranged": [.forgottenDeletions, .fullStateIsAdded],
            "formation": [.acceptSecondProposal, .acceptanceUnsaved, .promiseExpires],
            "full": [.refusedKeepsMemory, .failedImageKeepsRoom, .failedIndexForgets],
            "garbage": [
                .tombstoneUnsynced, .recoveryForgetsDeletes, .garbageForgetsAbsent,
                .firstBatchIsLast,
            ],
            "gone": [.neverGiveUp, .stoppedNeverLost, .drainingNotExpected],
            "last-copy": [.firstBadSourceEnds],
            "late": [.sweptChunksNamed],
            "leaders": [.answerFromFollower, .serveBeforeApplied, .readBeforeApplied],
            "leaving": [.drainGivesUpCopy],
            "logs": [.fullWindowStays, .failedSyncPassed, .logNotConfirmed],
            "lone": [.refusedListIsEmpty, .lostCopiesGivenUp],
            "lost-coordinator": [.entriesTakeSendersTerm],
            "lost-disk": [
                .strayDropsHeld, .plannerCountsGone, .lostNodeStaysLost, .copyForgetsOwner,
                .moveWaitsForGone, .lostKeepsLabel, .refusedStaysRegistering,
            ],
            "mixed": [.swapAnswers, .sweepAsksOneRange, .sweepForgetsRest, .newAddressUnseen],
            "moves": [.strayWhileArriving, .listEndsAtDeleted, .movesKeepEpoch, .gatewayKeepsMap],
            "neglect": [.scrubTrustsHeader, .scrubReadsOnePage],
            "objects": [.partsNotNamed, .blocksByOffset, .partKeepsChunk, .lookAheadLost],
            "outage": [
                .lostHolderCancelsMove, .fullHolderEndsMove, .garbageWaitsForLost, .ledTermStays,
                .roomNeverSeen,
            ],
            "overflow": [.moveWaitsForFull],
            "pairs": [.sweepPassesSilentRange],
            "power": [
                .scanStopsAtHole, .restartReadsOnePage, .idleGroupLeftOut, .knownAddressWins,
            ],
            "promises": [.smallFileUnsynced, .joinsAProposal],
            "raft": [
                .readWithoutRound, .forgetVote, .countLearners, .commitOlderTerm,
                .leaseForgottenAtStart, .leaseSurvivesTransfer, .transferNeverGivenUp,
                .failedSnapshotStays, .termStartKept, .replacedStaysWritten, .promiseOvertakesWrite,
                .doubleCountedVote, .leaseFromAnswer, .fetchNeverEnds, .olderTermUnanswered,
            ],
            "reading": [.repairForgetsFailure, .graceInSeconds, .repairPassesOnce],
            "refresh": [.newcomersNotAsked],
            "relief": [.votersShrink],
            "retention": [.retentionByOneClock],
            "retire": [.drainingNotASource, .halfDrainedRemoved],
            "rot": [.readUnverified],
            "snapshots": [.snapshotOmitsBodies, .checkpointWithoutCopy, .installForgetsLedger],
            "stale": [.skipEpochCheck, .repairForgetsMoved, .listByOldMap],
            "still": [.assignedTooEarly, .onlyNewsConfirms],
            "stuck": [.stragglerNotMissing, .stuckDiskWaitedFor],
            "succession": [.oldLivenessKept],
            "unanswered": [
                .unknownIsDiscarded, .retryWithNewID, .unknownIsUnavailable, .repeatedRefusalIsDone,
                .lastTryDecides,
            ],
            "upgrade": [.rulesRaisedEarly, .rulesNotKept],
            "versions": [.repeatForgetsVersion, .expiryUnconditional],
            "writers": [.fenceIgnoresWrites, .brokenWriteNeverEnds],
            "zones": [.copiesShareZone],
        ]

        /// Those that the crash tests of a store notice: the power goes at any time, and the disk
        /// keeps what it likes.
        package enum Crashes {
            package static let raftLog: [Mutation] = [
                .rollUnsynced, .loseLastLogRecord, .headForgetsMembers, .youngestGroupPins,
                .segmentsGoUnsynced, .segmentClosedEarly, .tornTailIsDamage, .termBehindEntries,
                .halfMadeSegmentStays,
            ]
            package static let chunkStore: [Mutation] = [
                .syncOneSegment, .ackBeforeChunkSync, .tombstoneUnsynced, .recoveryForgetsDeletes,
                .scanStopsAtHole, .replaceBuriesNew, .markPassesReserved, .recoveryDropTakesNewer,
                .reuseNamedPlaces, .oneFailureOfMany, .chunksNotConfirmed,
            ]
            /// LeavingSegmentTests notice it, for it ends the process.
            package static let fatal: [Mutation] = [.segmentGoesUnderWrite]
        }
    }
#endif
