import Core
import Foundation
import Testing

#if DST_MUTATIONS
    /// Bugs that worlds notice seldom or never, most of them behind another line of defence: each
    /// must make a test of its own module fail.
    @Suite(.serialized) struct RareMutationTests {
        /// Words of that test's name.
        static let tests: [Mutation: String] = [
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
            .badCopyGoesFirst: "a copy that is here and bad does not count",
        ]

        /// In a process of its own, which is ended at the first complaint: a bug may crash it, or
        /// make it wait long.
        @Test(arguments: Mutation.allCases.filter { tests[$0] != nil })
        func `a bug that is built in fails its test`(mutation: Mutation) throws {
            let (process, pipe) = (Process(), Pipe())
            process.executableURL = URL(filePath: CommandLine.arguments[0])
            process.arguments = [
                "--testing-library", "swift-testing", "--filter",
                try #require(Self.tests[mutation]),
            ]
            process.environment = ProcessInfo.processInfo.environment
                .merging([Mutation.variable: mutation.rawValue]) { $1 }
            (process.standardOutput, process.standardError) = (pipe, pipe)
            try process.run()
            var output = ""
            var isNoticed = false
            while !isNoticed, case let piece = pipe.fileHandleForReading.availableData,
                !piece.isEmpty
            {
                output += String(decoding: piece, as: UTF8.self)
                isNoticed = ["recorded an issue", "Precondition failed", "Assertion failed"]
                    .contains(where: output.contains)
            }
            if process.isRunning { kill(process.processIdentifier, SIGKILL) }
            process.waitUntilExit()
            #expect(isNoticed, "\(output)")
        }
    }
#endif
