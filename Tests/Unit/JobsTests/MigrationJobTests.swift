import AdminAPI
import Core
import Messages
import Migration
import Testing

@testable import MigrationJobs

struct MigrationJobTests {
    private let now = WallTime(milliseconds: 1_000)
    private let request = MigrationStart(url: "http://old", accessKey: "a", secretKey: "s")

    private func started(
        _ request: MigrationStart, over old: ProtoMigration = .init()
    ) throws -> ProtoMigration {
        var migration = old
        let request = old.completing(request)
        try migration.start(
            request, source: .with { $0.url = request.url }, newID: old.id + 1, at: now)
        return migration
    }

    private func ledger(_ names: [String]) -> MigrationLedger {
        var ledger = MigrationLedger(.init())
        ledger.add(names.map { name in .with { $0.name = name } })
        ledger.beginPass(request: 1, at: now)
        return ledger
    }

    @Test func `bucket problems keep the texts that released nodes have stored`() {
        #expect(SourceError.missingBucket("a").reason == "the source has no bucket a")
        let replaced: String =
            "the source's bucket has a new creation date and other objects, so it has been "
            + "replaced. The copies here are kept. Restore it, or run "
            + "`dstnode migrate finish --accept-failures`"
        #expect(SourceBuckets.replaced == replaced)
    }

    @Test func aSecondStartKeepsWhatItDoesNotName() throws {
        var (first, second) = (request, request)
        (first.account, first.concurrency, first.buckets) = ("team", 3, ["a"])
        second.intervalSeconds = 5
        let migration = try started(second, over: started(first))
        #expect(migration.id == 1 && migration.request == 2 && !migration.takesAllBuckets)
        #expect(migration.account == "team" && migration.concurrency == 3)
        #expect(migration.intervalSeconds == 5)
        #expect(migration.conflict(with: request)?.contains("account team") == true)
    }

    @Test(arguments: [
        (1, 0, true, ProtoMigrationPhase.lastPass), (2, 0, false, .closing),
        (2, 1, false, .copying), (2, 1, true, .closing),
    ])
    func finishIsDecidedByAPassAfterIt(
        after: Int, failed: Int, accepts: Bool, phase: ProtoMigrationPhase
    ) throws {
        var migration = try started(request)
        try migration.finish(acceptingFailures: accepts)
        migration.conclude(
            after: .with { ($0.request, $0.failedBuckets) = (UInt64(after), UInt32(failed)) },
            isExhaustive: true)
        #expect(migration.phase == phase)
    }

    @Test func aPassThatWasCutShortCannotBeAccepted() throws {
        for (problem, phase) in [
            (SourceBucket.absence(of: "a"), ProtoMigrationPhase.closing),
            (SourceBuckets.replaced, .closing), ("the key is refused", .copying),
        ] {
            var (migration, ledger) = (try started(request), ledger(["a", "planned"]))
            try migration.finish(acceptingFailures: true)
            ledger.beginPass(request: migration.request, at: now)
            ledger["a"].stage = .open
            ledger.end("a", problem: MigrationFault(.permanent, problem).text)
            ledger.end("planned", problem: "it holds data")
            ledger.endPass(at: now)
            migration.conclude(after: ledger.progress.lastPass, isExhaustive: ledger.isExhaustive)
            #expect(migration.phase == phase)
        }
    }

    @Test func aLowRateLowersTheConcurrency() throws {
        let old = try started(request)
        var new = old
        try new.resume(MigrationResume(bytesPerSecond: 100 << 20))
        #expect(new.continues(old))
        try new.resume(MigrationResume(bytesPerSecond: 1 << 20))
        #expect(new.effectiveConcurrency == 4 && !new.continues(old))
        #expect(throws: (any Error).self) { try new.resume(MigrationResume(concurrency: -1)) }
    }

    @Test func aSuccessorContinuesAtTheCursor() {
        var (first, counts) = (ledger(["a", "b"]), PassCounts())
        (counts.versions, counts.failedVersions) = (10, 1)
        first.end("a", problem: "gone")
        first.reach([5], counts: counts, from: first.begin("b"))
        let saved = first.takeCommands()[0]
        #expect(!saved.progress.hasTotal)

        var second = MigrationLedger(saved.progress)
        second.add(saved.buckets)
        second.beginPass(request: 1, at: now)
        let start = second.begin("b")
        #expect(second.remaining == ["b"] && Array(start.cursor) == [5])
        second.reach([9], counts: counts, from: start)
        second.end("b", problem: nil)
        second.endPass(at: now)
        #expect(second.progress.total.versions == 20 && second.progress.lastPass.failures == 3)
        #expect(second.progress.succeededMs == 0)

        second.beginPass(request: 1, at: now)
        let again = second.begin("b")
        #expect(again.cursor.isEmpty && again.failures == 2)
        for name in second.remaining { second.end(name, problem: nil) }
        second.endPass(at: now)
        #expect(second.progress.failures == 0 && second.progress.succeededMs == now.milliseconds)
    }

    @Test func failuresAreSavedBeforeRowsAndRowsBeforeThePass() {
        var ledger = ledger((0..<150).map(String.init))
        for name in ledger.remaining {
            _ = ledger.add(ObjectFailure(key: [1], version: nil, reason: "damaged"), in: name)
            ledger.end(name, problem: nil)
        }
        let commands = ledger.takeCommands()
        #expect(commands.map(\.failures.count) == [100, 50, 0])
        #expect(commands.map(\.buckets.count) == [0, 100, 50])
        #expect(commands.map(\.hasProgress) == [false, false, true])
    }

    @Test(arguments: [6, 7])
    func `the kind of an obstacle is stored from feature version 7`(version: Int) throws {
        var state = ProtoMigrationState()
        state.migration = try started(request)
        var ledger = MigrationLedger(state.progress)
        let text = version == 7 ? "any text" : MigrationStatus.lacksSpace
        let fault = MigrationFault(.cluster, text, obstacle: .lacksSpace)
        ledger.wait(on: fault, at: now, featureVersion: version)
        state.progress = ledger.progress
        #expect(state.progress.obstacleKind == (version == 7 ? .lacksSpace : .unspecified))
        let status = MigrationStatus(state, now: now)
        #expect(status.isWaitingForSpace == true && status.problems.count == 1)
        ledger.proceed()
        #expect(ledger.progress.obstacleKind == .unspecified)
    }

    @Test func onlyALongWaitIsAProblem() throws {
        var state = ProtoMigrationState()
        (state.migration, state.progress.obstacle) = (try started(request), "down")
        let later = WallTime(milliseconds: 600_000)
        #expect(MigrationStatus(state, now: now).problems.isEmpty)
        #expect(
            MigrationStatus(state, now: later).problems
                == ["the migration has waited for 10 min: down"])
        state.progress.obstacle = MigrationLedger.paused
        #expect(MigrationStatus(state, now: later).problems.isEmpty)
    }
}
