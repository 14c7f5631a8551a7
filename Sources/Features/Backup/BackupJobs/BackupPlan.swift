import Backup
import Core
import Messages

/// The schedule of a gateway: its `BACKUP_…` settings.
package struct BackupSchedule: Sendable {
    let target: any BackupTarget
    let plan: BackupPlan
    let withData: Bool
    /// Bytes per second; `nil`: unlimited.
    let rate: Int?
    let incremental: IncrementalPlan.Policy?

    package init(
        target: any BackupTarget, interval: Duration, keep: Int, withData: Bool, rate: Int?,
        incrementalBytes: Int
    ) {
        incremental = .init(target: target, snapshotBytesMin: incrementalBytes, keep: keep)
        self.withData = withData
        self.rate = rate
        self.target = target
        plan = BackupPlan(intervalMilliseconds: Int64(interval.wholeMilliseconds), keep: keep)
    }
}

/// Decides when a scheduled backup is due, and which ones are kept. Pure.
struct BackupPlan: Sendable {
    /// Doubles with each failure in a row.
    private static let backoff = Backoff(from: .seconds(60), to: .seconds(16 * 60))
    private static let pinMillisecondsMin: Int64 = 7 * 86_400_000
    /// A record further in the future came from a wrong clock, and delays nothing.
    private static let skewMillisecondsMax: Int64 = 15 * 60_000

    let intervalMilliseconds: Int64
    let keep: Int

    /// Pins outlive a schedule that was removed, or gateways that are down, by at most this long.
    var pinMilliseconds: Int64 { max(Self.pinMillisecondsMin, 2 * intervalMilliseconds) }

    /// - Parameter rotatedMilliseconds: When `ENCRYPTION_KEY` was last rotated. A backup follows at
    ///   once, because the new value decrypts earlier backups only through a later one's key ring.
    func isDue(
        _ records: [ProtoBackupRecord], at now: WallTime, rotatedMilliseconds: Int64 = 0
    ) -> Bool {
        if records.contains(where: { $0.state == .running }) { return false }
        let scheduled = records.filter(\.isScheduled)
        guard let last = scheduled.last else { return true }
        if last.startedMs > now.milliseconds + Self.skewMillisecondsMax { return true }
        let failures = scheduled.reversed().prefix { $0.state == .failed }.count
        if failures == 0, last.startedMs < rotatedMilliseconds,
            rotatedMilliseconds <= now.milliseconds
        {
            return true
        }
        let retry = Int64(Self.backoff.delay(afterRetries: failures - 1).wholeMilliseconds)
        let pause = failures == 0 ? intervalMilliseconds : min(intervalMilliseconds, retry)
        return now.milliseconds >= last.startedMs + pause
    }

    /// The kept backups whose pins have used up a part of their term.
    ///
    /// - Parameter isOnHold: Nothing is pruned then, so all are kept.
    func pinsToExtend(_ records: [ProtoBackupRecord], at now: WallTime, isOnHold: Bool) -> [String]
    {
        records.filter { $0.isScheduled && $0.state == .complete }.suffix(isOnHold ? .max : keep)
            .filter {
                $0.pin == .held && !$0.hasData
                    && $0.pinExpiresMs < now.milliseconds + pinMilliseconds / 8 * 7
            }.map(\.id)
    }

    /// - Parameters:
    ///   - stored: This cluster's scheduled backups in the target. After a restore, the records
    ///     lack some of them.
    ///   - newest: The backup that was just completed. It stays, whatever the clocks said.
    ///   - whole: Those of `stored` that have all chunks. The last one stays.
    func pruned(
        _ records: [ProtoBackupRecord], stored: [BackupID], newest: BackupID, whole: [BackupID] = []
    ) -> [BackupID] {
        let recorded = records.filter { $0.isScheduled && $0.state == .complete }
            .compactMap { BackupID($0.id) }
        // Another gateway may have begun the next backup since.
        let later = records.drop { $0.id != "\(newest)" }.compactMap { BackupID($0.id) }
        let older = Set(recorded + stored).subtracting(later + [newest])
        let lastWhole = whole.contains(newest) ? newest : whole.max()
        return older.sorted().dropLast(keep - 1).filter { $0 != lastWhole }
    }
}
