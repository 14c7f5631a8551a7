import Core

#if DST_MUTATIONS
    /// A mutation and the scenario that detects it. No seed is recorded: any change of timing makes
    /// a seed a different run, so the search starts at seed 0 and stops at the first detection.
    package struct KnownMutation: Sendable {
        package var mutation: Mutation
        package var scenario: String
        /// Whether any few runs detect it.
        package var isQuick: Bool

        /// Whether a simulation of a single component detects it. Those runs are short.
        package var isOfComponent: Bool { MutationSearch.component(scenario) != nil }

        /// Far more than detection takes, so that a miss is not bad luck. A core counts in hundreds
        /// of runs, and the rarest of its mutations takes about 30,000.
        private var runsMax: Int { isQuick ? 60 : isOfComponent ? 2_000 : 200 }

        /// Runs the scenario with successive seeds until one detects the mutation.
        ///
        /// - Returns: `nil` if no run detected it.
        /// - Throws: If a run could not be completed.
        package func search(runner: MutationSearch.Runner) throws -> MutationSearch.Detection? {
            try MutationSearch(mutation, scenarios: [scenario])
                .run(from: 0, runsMax: runsMax, runner: runner)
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
            "rollback": [.rollbackUndetected],
            "calm": [
                .skipIfNoneMatch, .listSkipsAtBorder, .overwriteLeaksChunks,
                .overwriteQueuesNewChunks, .reuseCommandID,
            ],
            "formation": [.formWithoutAll],
            "full": [.refusalCountsAsCopy, .missingCopyForgotten],
            "power": [
                .ackBeforeLogSync, .loseLastLogRecord, .ackBeforeChunkSync, .unknownIsDone,
            ],
            "raft": [
                .voteTwice, .voteForShorterLog, .commitByOne, .keepConflictingSuffix,
                .acceptAnyPrevious, .heartbeatCommitsUnmatched, .readBeforeOwnEntry,
                .leaseWithoutResponses, .skipFirstAfterStart,
            ],
            "rot": [.repairTrustsHeader, .serveUnchecked],
        ]

        /// Detection takes many runs, or long ones.
        private static let slow: KeyValuePairs<String, [Mutation]> = [
            "buckets": [.putIgnoresFence, .deletesRememberedBucket],
            "calm": [.skipIfMatch, .partCopyTakesAll],
            "deposed": [.ackByIndex, .applyTwice],
            "drain": [.writeDuringMove, .commitUnpulledMove, .drainIgnoresMoves],
            "erasure-convert": [.conversionUnconditional],
            "erasure-moves": [.anySlotConfirms],
            "erasure-restore": [.slotReplacedUnverified],
            "formation": [.acceptSecondProposal],
            "garbage": [.tombstoneUnsynced],
            "gone": [.neverMarkLost, .stoppedNeverLost],
            "leaders": [.readFromFollower],
            "logs": [.failedSyncPassed, .logNotConfirmed],
            "lost-disk": [.strayDropsHeld],
            "mixed": [.swapResults, .sweepAsksOneRange],
            "neglect": [.scrubTrustsHeader],
            "power": [.scanStopsAtHole],
            "promises": [.smallFileUnsynced],
            "raft": [.readWithoutRound, .forgetVote, .countLearners, .commitOlderTerm],
            "reading": [.repairForgetsFailure],
            "retention": [.retentionByOneClock],
            "rot": [.readUnverified],
            "snapshots": [.snapshotOmitsBodies, .checkpointWithoutCopy],
            "stale": [.skipEpochCheck],
            "unanswered": [.unknownIsDiscarded, .retryWithNewID, .unknownIsUnavailable],
            "upgrade": [.versionRaisedEarly, .versionNotKept],
            "versions": [.expiryUnconditional],
        ]

        /// Detected by a store's crash tests, which cut the power at any time and keep any subset
        /// of the unsynced writes.
        package enum Crashes {
            package static let raftLog: [Mutation] = [.rollUnsynced, .loseLastLogRecord]
            package static let chunkStore: [Mutation] = [
                .ackBeforeChunkSync, .tombstoneUnsynced, .scanStopsAtHole, .chunksNotConfirmed,
            ]
        }
    }
#endif
