import Core

#if DST_MUTATIONS
    extension KnownMutation {
        /// What detects the mutation, for people; empty if nothing does.
        package static func detectors(of mutation: Mutation) -> [String] {
            var detectors = all.filter { $0.mutation == mutation }.map {
                "scenario \($0.scenario)" + ($0.isQuick ? " (quick)" : "")
            }
            if Crashes.raftLog.contains(mutation) { detectors.append("Raft log crash tests") }
            if Crashes.chunkStore.contains(mutation) { detectors.append("chunk store crash tests") }
            if Crashes.fatal.contains(mutation) { detectors.append("chunk store segment tests") }
            if let test = unitTests[mutation] { detectors.append("unit test '\(test)'") }
            return detectors
        }

        /// Mutations that simulation rarely or never detects, each with part of the name of a unit
        /// test that it must fail.
        package static let unitTests: [Mutation: String] = [
            .mapChangeAnyEpoch: "partitions change at their epoch or not at all",
            .forgottenIsNew: "commands are known for the window and refused after it",
            .damageIsSent: "a damaged store gives no snapshot, and says why",
            .walNotConfirmed: "what a failed sync left in memory lasts once it is written again",
            .onlyAnswersCommit: "a leader counts itself only when its entry is durable",
            .unfedNotCounted: "a leader whose stuck disk has what a follower needs",
            .electionsCollide: "time-outs are spread over one to two times the minimum",
            .olderCopyUnnoticed: "a log without what it acknowledged is found out by a heartbeat",
            .installKeepsMembers: "a snapshot brings the members of its time",
            .rotTakenForTornTail: "a flipped bit is found, never served",
            .fullLogStaysFull: "a write that finds the disk full waits until a truncation",
            .fullLogAcknowledges: "a write that finds the disk full waits until a truncation",
            .snapshotFloorForgotten: "a large snapshot is sent once, however much is written",
            .unwantedSnapshotStays: "snapshots that break off, or are not wanted, leave nothing",
            .departingRefuses: "who departs and finds no successor goes on serving",
            .returnUntold: "the version grows with what others act on",
            .newestMapNotAsked: "garbage waits for a node that its partition has just begun",
            .garbagePassesArriving: "garbage waits for a node that its partition has just begun",
            .moveCountsAsRepair: "be made good keep none behind them waiting",
            .fenceConfirmedFirst: "a fence is not confirmed while its bucket may still be there",
            .fenceUnknownIsDone: "a bucket stays while nobody knows whether it is empty",
            .heldUpReaderFails: "a reader that is held up until its chunks are gone",
            .readOneCopy: "every holder is asked in each round, and nobody else",
            .onlyHoldersAsked: "a copy on a node that is no holder is read",
            .fullStateForgetsHealth: "who is up outlasts a whole new state",
            .discoveryGivesUp: "what the source asks for is kept",
            .chunkSyncRetried: "what a failed sync left in memory is on the disk once the store",
            .deleteMissesWrite: "a delete wins over a write under way",
            .givenUpTakesWrites: "who may have been given up takes nothing",
            .strayIgnoresFailed: "a stray that its holder could not fetch stays",
            .strayNotOffered: "a stray that is the only copy is fetched from here",
            .strayByOldMap: "a stray stays where its partition has begun to move back",
            .emptyNotCompared: "a partition with no local chunk is compared too",
            .badCopyGoesFirst: "a copy that is here and bad does not count",
            .corruptAsksFirstHolder: "the first replica node asks the others for a good copy",
            .loneClockFence: "one clock that is ahead does not move the fence",
            .youngestWriteCounts: "new writes do not keep a leader whose disk hangs in office",
            .returnEndsDrain: "a node changes its address but not its place in the cluster",
        ]
    }
#endif
