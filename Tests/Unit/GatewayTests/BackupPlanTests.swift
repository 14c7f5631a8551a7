import AdminAPI
import Backup
import Core
import Messages
import Testing

@testable import BackupJobs
@testable import Gateway

private let hour: Int64 = 3_600_000

private func id(_ hours: Int64) -> BackupID {
    BackupID(at: WallTime(milliseconds: hours * hour), random: Randomness { 0 })
}

/// A backup of an hourly schedule, or a manual one.
private func record(_ hours: Int64, _ state: ProtoBackupState = .complete, isScheduled: Bool = true)
    -> ProtoBackupRecord
{
    .with {
        ($0.id, $0.startedMs, $0.state, $0.target) = ("\(id(hours))", hours * hour, state, "/b")
        ($0.isScheduled, $0.intervalMs) = (isScheduled, isScheduled ? hour : 0)
        $0.pinExpiresMs = (hours + 7 * 24) * hour
        if state == .failed { ($0.failure, $0.pin) = ("no space", ProtoPinState.none) }
    }
}

private func minute(_ count: Int64) -> WallTime { WallTime(milliseconds: count * 60_000) }

struct BackupPlanTests {
    private let plan = BackupPlan(intervalMilliseconds: hour, keep: 2)

    @Test func `a backup is due one interval after the last scheduled one`() {
        #expect(plan.isDue([], at: minute(0)))
        #expect(!plan.isDue([record(0)], at: minute(59)))
        #expect(plan.isDue([record(0), record(1, isScheduled: false)], at: minute(60)))
        #expect(!plan.isDue([record(0, .running)], at: minute(600)))
        #expect(plan.isDue([record(9000)], at: minute(0)))
    }

    @Test func `a key rotation makes one backup due`() {
        let rotated = minute(10).milliseconds
        #expect(plan.isDue([record(0)], at: minute(11), rotatedMilliseconds: rotated))
        #expect(!plan.isDue([record(1)], at: minute(61), rotatedMilliseconds: rotated))
        #expect(!plan.isDue([record(0)], at: minute(9), rotatedMilliseconds: rotated))
    }

    @Test func `failures are retried sooner, with a growing pause`() {
        #expect(plan.isDue([record(0, .failed)], at: minute(1)))
        let failures = Array(repeating: record(0, .failed), count: 3)
        #expect(!plan.isDue(failures, at: minute(3)))
        #expect(plan.isDue(failures, at: minute(4)))
    }

    @Test func `pruning keeps the newest, manual ones, and whatever began later`() {
        let records = [
            record(1, isScheduled: false), record(2), record(3, .failed), record(5), record(6),
        ]
        #expect(
            plan.pruned(records, stored: [id(0), id(4), id(5), id(6)], newest: id(5)) == [
                id(0), id(2),
            ])
        let wrongClock = [record(8), record(9), record(1)]
        #expect(plan.pruned(wrongClock, stored: [], newest: id(1)) == [id(8)])
        let stored = [id(0), id(1), id(2), id(3)]
        #expect(plan.pruned([], stored: stored, newest: id(3), whole: [id(0), id(1)]) == [id(0)])
    }

    @Test func `the pins of kept backups are extended, and on hold all are kept`() {
        let records = [record(0), record(1), record(2), record(3, isScheduled: false)]
        #expect(plan.pinsToExtend(records, at: minute(200), isOnHold: false).isEmpty)
        let later = minute(3 * 24 * 60)
        #expect(plan.pinsToExtend(records, at: later, isOnHold: false) == ["\(id(1))", "\(id(2))"])
        #expect(plan.pinsToExtend(records, at: later, isOnHold: true).count == 3)
    }
}

struct BackupSummaryTests {
    private func problem(_ records: [ProtoBackupRecord], at time: WallTime) -> String {
        BackupSummary(records: records, pinnedBytes: [:]).status(at: time).problems.joined()
    }

    @Test func `no schedule is no problem, however old the last backup is`() {
        #expect(problem([], at: minute(0)) == "")
        #expect(problem([record(0, isScheduled: false)], at: minute(900_000)) == "")
    }

    @Test func `a failed or overdue scheduled backup is a problem`() {
        #expect(problem([record(0)], at: minute(90)) == "")
        #expect(problem([record(0), record(1, .running)], at: minute(91)).contains("overdue"))
        #expect(problem([record(0, .running)], at: minute(91)).contains("overdue"))
        #expect(
            problem([record(0, .failed), record(1, .running)], at: minute(60)).contains("no space"))
        #expect(problem([record(0, .failed), record(1)], at: minute(60)) == "")
    }

    @Test func `pruning that fails twice in a row is a problem`() {
        var (first, second) = (record(0), record(1))
        second.pruneFailure = "in use"
        #expect(problem([first, second], at: minute(60)) == "")
        first.pruneFailure = "in use"
        #expect(problem([first, second], at: minute(60)).contains("growing: in use"))
        #expect(problem([first, second, record(2)], at: minute(120)) == "")
    }

    @Test func `the summary gives the age and what the oldest pin holds`() {
        let summary = BackupSummary(
            records: [record(0), record(1)], pinnedBytes: ["a": 2048, "b": 5])
        #expect(
            summary.status(at: minute(75)).summary
                == "backup: last good one 15m ago, to /b; pins hold 2 KiB of deleted data")
    }
}
