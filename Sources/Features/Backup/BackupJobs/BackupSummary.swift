import AdminAPI
import Core
import Messages

/// The backup records as operators and metrics see them. Pure.
package struct BackupSummary: Sendable {
    /// A backup may be late by half of its interval, and at least by this.
    private static let graceMillisecondsMin: Int64 = 5 * 60_000

    let records: [ProtoBackupRecord]
    /// By backup.
    let pinnedBytes: [String: UInt64]

    private var running: ProtoBackupRecord? { records.first { $0.state == .running } }
    var reports: [BackupReport] { records.map(report) }

    /// The complete backups that no read-back casts doubt on. Those with data share their packs, so
    /// damage in one may also be in the earlier ones of its target.
    private var undamaged: [ProtoBackupRecord] {
        var kept: [ProtoBackupRecord] = []
        for record in records where record.state == .complete {
            if !record.hasFailedReadBack {
                kept.append(record)
            } else if record.hasData {
                kept.removeAll { $0.hasData && $0.target == record.target }
            }
        }
        return kept
    }

    func status(at now: WallTime, target: TargetFindings = TargetFindings()) -> BackupStatus {
        let good: [ProtoBackupRecord] = undamaged.filter { !target.missing.contains($0.id) }
        let last = good.last
        let age = last.map { max(0, now.milliseconds - $0.startedMs) }
        // The oldest pin holds all that the others do.
        let pinned = pinnedBytes.values.max() ?? 0
        let hasAny: Bool = records.contains { $0.state == .complete }
        var parts = [hasAny ? "backup: no good one" : "backup: none"]
        if let last, let age {
            parts = ["backup: last good one \(Self.text(age)) ago, to \(last.target)"]
            if last.isByGateway, target.location ?? last.target != last.target {
                parts.append("that is not BACKUP_TARGET, so it is not checked")
            }
            if last.pin == .expired, !last.hasData { parts.append("its pin has expired") }
        }
        let withData = good.filter(\.hasData)
        let whole = withData.last { $0.data.omittedChunks == 0 }
        let dataAge = whole.map { max(0, now.milliseconds - $0.startedMs) }
        if let dataAge {
            parts.append(
                whole == last
                    ? "it has all data" : "last one with all data \(Self.text(dataAge)) ago")
        }
        let readAge: Int64? = good.last(where: \.hasReadBack).map {
            max(0, now.milliseconds - $0.readBack.timeMs)
        }
        if let readAge { parts.append("a sample was read back \(Self.text(readAge)) ago") }
        let copy = running.flatMap { report($0).data }
        if let running {
            let progress: String? = copy.map {
                let left: String = TimeLeft.text(
                    for: Double($0.newBytes) - Double($0.copiedBytes),
                    after: Double($0.copiedBytes),
                    inMilliseconds: Double(now.milliseconds - running.startedMs))
                return " (\($0.progressText) copied\(left))"
            }
            parts.append("one is in progress" + (progress ?? ""))
        }
        if let newest = records.last, newest.state == .failed, !newest.isScheduled {
            parts.append("the one that was started last has failed: \(newest.failure)")
        }
        if pinned > 0 {
            parts.append("pins hold \(ByteSize.format(Int(clamping: pinned))) of deleted data")
        }
        let released = records.count { $0.pin == .lowSpace }
        if released > 0 { parts.append("pins released for space: \(released)") }
        // An absent target is the reason why the schedule is overdue.
        var problems: [String] = [
            target.isAbsent ? nil : scheduleProblem(at: now),
            target.problem ?? lossProblem(missing: target.missing), pruneProblem,
        ].compactMap { $0 }
        if let newest = withData.last, let text = report(newest).data?.omission(in: newest.id) {
            problems.append(text)
        }
        if let last, last.pin == .lowSpace, !last.hasData {
            problems.append(
                "the pin of the last backup, \(last.id), was released because storage nodes were "
                    + "nearly full, so it cannot restore objects that were deleted or overwritten "
                    + "since: add capacity and create a new backup")
        }
        var status = BackupStatus(
            summary: parts.joined(separator: "; "), lastGood: last.map(report),
            ageSeconds: age.map { $0 / 1000 }, pinnedBytes: pinned, problems: problems)
        status.dataAgeSeconds = dataAge.map { $0 / 1000 }
        status.readBackAgeSeconds = readAge.map { $0 / 1000 }
        status.remainingBytes = copy.map { $0.newBytes - min($0.newBytes, $0.copiedBytes) }
        return status
    }

    /// Whether the last backup that a gateway wrote is gone or damaged.
    private func lossProblem(missing: Set<String>) -> String? {
        guard let last = records.last(where: { $0.state == .complete && $0.isByGateway }) else {
            return nil
        }
        let remedy: String = "check the target, then run `dstnode backup start`"
        if last.hasFailedReadBack {
            return "backup \(last.id) cannot be read back (\(last.readBack.failure)): \(remedy)"
        }
        guard missing.contains(last.id) else { return nil }
        return
            "backup \(last.id) is missing from \(last.target), lacks files, or failed `backup verify`: "
            + "\(remedy)"
    }

    /// A single failure may only mean that another backup was running.
    private var pruneProblem: String? {
        let recent: ArraySlice<ProtoBackupRecord> =
            records.filter { $0.intervalMs > 0 && $0.state == .complete }.suffix(2)
        guard let newest = recent.last, recent.allSatisfy({ !$0.pruneFailure.isEmpty }) else {
            return nil
        }
        return "old backups cannot be pruned, so the target keeps growing: \(newest.pruneFailure)"
    }

    private func scheduleProblem(at now: WallTime) -> String? {
        let scheduled = records.filter(\.isScheduled)
        guard let newest = scheduled.last, newest.intervalMs > 0 else { return nil }
        let ending = "; if the schedule was removed, run `dstnode backup end-schedule`"
        let finished = scheduled.last { $0.state != .running }
        if let finished, finished.state == .failed {
            return "the last scheduled backup failed and is retried: \(finished.failure)" + ending
        }
        let age = now.milliseconds - (finished ?? newest).startedMs
        let grace = max(newest.intervalMs / 2, Self.graceMillisecondsMin)
        guard age > newest.intervalMs + grace else { return nil }
        if let running, running.hasData {
            return "the scheduled backup is overdue: backup \(running.id) is still copying data; "
                + "if that recurs, raise BACKUP_RATE or BACKUP_INTERVAL"
        }
        return "the scheduled backup is overdue: none has completed in \(Self.text(age)), with "
            + "BACKUP_INTERVAL=\(DurationText.format(.milliseconds(newest.intervalMs))); check "
            + "that a gateway with BACKUP_TARGET is running" + ending
    }

    private func report(_ record: ProtoBackupRecord) -> BackupReport {
        let state =
            switch record.state {
            case .running: "running"
            case .complete: "complete"
            case .failed, .UNRECOGNIZED: "failed"
            }
        var report = BackupReport(
            id: record.id, target: record.target, isScheduled: record.isScheduled, state: state,
            createdMilliseconds: record.startedMs)
        report.failure = record.state == .failed ? record.failure : nil
        if record.hasFailedReadBack {
            report.failure = "it cannot be read back: \(record.readBack.failure)"
        }
        report.bytes = record.bytes
        report.data = record.hasData ? BackupDataReport(record.data) : nil
        switch record.pin {
        case .held:
            report.pin = "held"
            let endsWithRun = record.hasData && record.pinExpiresMs <= record.startedMs
            report.pinExpiresMilliseconds = endsWithRun ? nil : record.pinExpiresMs
            report.pinnedBytes = pinnedBytes[record.id] ?? 0
        case .expired: report.pin = "expired"
        case .lowSpace: report.pin = "low-space"
        case .none, .UNRECOGNIZED: break
        }
        return report
    }

    /// In the largest unit of which there are at least two.
    private static func text(_ milliseconds: Int64) -> String {
        let seconds = milliseconds / 1000
        for (unit, size) in [("d", Int64(86_400)), ("h", 3_600), ("m", 60)]
        where seconds >= 2 * size {
            return "\(seconds / size)\(unit)"
        }
        return "\(seconds)s"
    }
}

extension BackupDataReport {
    init(_ data: ProtoBackupData) {
        self.init()
        (bytes, newBytes) = (data.bytes, data.newBytes)
        (copiedBytes, omittedChunks) = (data.copiedBytes, data.omittedChunks)
    }

    var proto: ProtoBackupData {
        .with {
            ($0.bytes, $0.newBytes) = (bytes, newBytes)
            ($0.copiedBytes, $0.omittedChunks) = (copiedBytes, omittedChunks)
        }
    }

    package var progressText: String {
        [copiedBytes, newBytes].map { ByteSize.format(Int(clamping: $0)) }.joined(separator: " of ")
    }

    /// - Returns: The problem to report, if the backup omits chunks.
    package func omission(in backup: String) -> String? {
        guard omittedChunks > 0 else { return nil }
        return "backup \(backup) omits chunks that the cluster could not read (\(omittedChunks)): "
            + "find the objects with `dstnode fsck --deep`, replace or delete them, and create a "
            + "new backup"
    }
}
