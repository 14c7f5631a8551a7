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

private func stored(
    _ hours: Int64, index: UInt64? = nil, follows: Set<BackupID> = [], hasAllData: Bool = false
) -> BackupPlan.Stored {
    BackupPlan.Stored(
        order: BackupOrder(
            id: id(hours), timeline: 0, index: index ?? UInt64(hours), follows: follows),
        hasAllData: hasAllData)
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

    @Test func `failures are retried sooner, with a growing backoff`() {
        #expect(plan.isDue([record(0, .failed)], at: minute(1)))
        let failures = Array(repeating: record(0, .failed), count: 3)
        #expect(!plan.isDue(failures, at: minute(3)))
        #expect(plan.isDue(failures, at: minute(4)))
    }

    @Test func `pruning keeps the newest, manual ones, and whatever began later`() {
        let records = [
            record(1, isScheduled: false), record(2), record(3, .failed), record(5), record(6),
        ]
        let found = [stored(0), stored(2), stored(4), stored(5), stored(6)]
        #expect(plan.pruned(records, stored: found, newest: id(5)) == [id(0), id(2)])
        let whole = (0...3).map { stored($0, hasAllData: $0 < 2) }
        #expect(plan.pruned([], stored: whole, newest: id(3)) == [id(0)])
    }

    @Test func `pruning goes by the order of the backups, and not by their dates`() {
        let records = [record(9000), record(1), record(2)]
        let found = [stored(9000, index: 1), stored(1, index: 2), stored(2, index: 3)]
        #expect(plan.pruned(records, stored: found, newest: id(2)) == [id(9000)])
        // After a restore there is no record, and only the later backups can tell.
        #expect(plan.pruned([record(1), record(2)], stored: found, newest: id(2)).isEmpty)
        let knowing = [found[0]] + [1, 2].map { stored($0, index: 2, follows: [id(9000)]) }
        #expect(plan.pruned([record(1), record(2)], stored: knowing, newest: id(2)) == [id(9000)])
    }

    @Test func `a backup that is missing or damaged does not count as kept`() {
        var records = (1...4).map { record($0) }
        #expect(plan.pruned(records, stored: [stored(1), stored(4)], newest: id(4)).isEmpty)
        records[2].readBack.failure = "damaged"
        var found = (1...4).map { stored($0) }
        found[1].isUsable = false
        #expect(plan.pruned(records, stored: found, newest: id(4)).isEmpty)
    }

    @Test func `the pins of kept backups are extended, and during a hold all pins are`() {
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

    @Test func `without a schedule, an old last backup is not a problem`() {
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

    @Test func `a backup that is missing or unreadable is not reported as good`() {
        var records = [record(0), record(1)]
        func status(missing: Set<String>) -> BackupStatus {
            BackupSummary(records: records, pinnedBytes: [:])
                .status(at: minute(75), target: TargetFindings(missing: missing))
        }
        #expect(status(missing: ["\(id(1))"]).lastGood?.id == "\(id(0))")
        #expect(status(missing: ["\(id(1))"]).problems.joined().contains("is missing"))
        records[1].readBack.timeMs = minute(70).milliseconds
        #expect(status(missing: []).summary.contains("a sample was read back 5m ago"))
        records[1].readBack.failure = "damaged"
        #expect(status(missing: []).lastGood?.id == "\(id(0))")
        #expect(status(missing: []).problems.joined().contains("cannot be read back"))
        // Backups with data share the damaged pack.
        for index in records.indices { records[index].data = ProtoBackupData() }
        #expect(status(missing: []).lastGood == nil && status(missing: []).dataAgeSeconds == nil)
        #expect(status(missing: []).summary == "backup: no good one")
    }

    @Test func `the summary gives the age and what the oldest pin holds`() {
        let summary = BackupSummary(
            records: [record(0), record(1)], pinnedBytes: ["a": 2048, "b": 5])
        #expect(
            summary.status(at: minute(75)).summary
                == "backup: last good one 15m ago, to /b; pins hold 2 KiB of deleted data")
    }
}

struct TargetInspectionTests {
    private func absence(_ records: [ProtoBackupRecord], marker: String?, present: [Int64])
        -> String
    {
        TargetInspection(
            of: "/b", records: records, marker: marker, present: Set(present.map { "\(id($0))" })
        ).absence ?? ""
    }

    private func marked(_ hours: Int64, _ state: ProtoBackupState = .complete, in target: String)
        -> ProtoBackupRecord
    {
        var record = record(hours, state)
        record.targetID = target
        return record
    }

    @Test func `a target that never had a backup of a gateway is usable`() {
        #expect(absence([], marker: nil, present: []) == "")
        let records = [marked(0, .failed, in: "a"), record(1, isScheduled: false)]
        #expect(absence(records, marker: nil, present: []) == "")
    }

    @Test func `an unmounted, emptied or replaced target is absent`() {
        let records = [marked(0, in: "a"), marked(1, in: "a")]
        #expect(absence(records, marker: "a", present: [0]) == "")
        #expect(absence(records, marker: nil, present: [1]) == "")
        #expect(absence(records, marker: nil, present: []).contains("is absent"))
        #expect(absence(records, marker: "a", present: []).contains("was emptied"))
        #expect(absence(records, marker: "b", present: [0, 1]).contains("was replaced"))
    }

    @Test func `the target of an earlier release is recognized by its backups`() {
        #expect(absence([record(0), record(1)], marker: nil, present: [0]) == "")
        #expect(absence([record(0), record(1)], marker: nil, present: []).contains("is absent"))
        // The first backup after the upgrade records the identity before it writes the marker.
        for state in [ProtoBackupState.running, .failed] {
            let records = [record(0), marked(1, state, in: "a")]
            #expect(absence(records, marker: nil, present: [0]) == "")
            #expect(absence(records, marker: nil, present: []).contains("is absent"))
        }
    }

    @Test func `an accepted target stays accepted if its first backup fails`() {
        let records = [marked(0, in: "a"), marked(1, .failed, in: "b")]
        #expect(absence(records, marker: "b", present: []) == "")
        #expect(absence(records, marker: nil, present: []).contains("is absent"))
    }
}
