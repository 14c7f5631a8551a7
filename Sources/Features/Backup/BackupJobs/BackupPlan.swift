import Backup
import Core
import Messages

/// Decides when a scheduled backup is due, and which ones are kept. Pure.
struct BackupPlan: Sendable {
    /// Doubles with each failure in a row.
    private static let backoff = Backoff(from: .seconds(60), to: .seconds(16 * 60))
    private static let pinMillisecondsMin: Int64 = 7 * 86_400_000

    let intervalMilliseconds: Int64
    let keep: Int

    /// Pins outlive a schedule that was removed, or gateways that are down, by at most this long.
    var pinMilliseconds: Int64 { max(Self.pinMillisecondsMin, 2 * intervalMilliseconds) }

    /// - Parameters:
    ///   - rotatedMilliseconds: When `ENCRYPTION_KEY` was last rotated. A backup follows at once,
    ///     because the new value decrypts earlier backups only through a later one's key ring.
    ///   - newTarget: `BACKUP_TARGET`, until this gateway has seen a scheduled backup to it. Only
    ///     until then, or gateways with different targets would take turns without a pause.
    func isDue(
        _ records: [ProtoBackupRecord], at now: WallTime, rotatedMilliseconds: Int64 = 0,
        newTarget: String? = nil
    ) -> Bool {
        if records.contains(where: { $0.state == .running }) { return false }
        let scheduled = records.filter(\.isScheduled)
        guard let last = scheduled.last else { return true }
        if let newTarget, last.target != newTarget { return true }
        // A date from a wrong clock delays nothing.
        if last.startedMs > now.milliseconds + BackupOrder.skewMillisecondsMax { return true }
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
        records.filter { $0.isScheduled && $0.state == .complete && !$0.hasFailedReadBack }
            .suffix(isOnHold ? .max : keep)
            .filter {
                $0.pin == .held && !$0.hasData
                    && $0.pinExpiresMs < now.milliseconds + pinMilliseconds / 8 * 7
            }.map(\.id)
    }

    /// A scheduled backup of this cluster that is in the target.
    struct Stored: Sendable {
        var order: BackupOrder
        /// Whether it has all of its files.
        var isUsable: Bool = true
        var hasAllData: Bool = false
    }

    /// A backup goes once the target has `keep` good ones that are certainly later, and, if it has
    /// all data, once one of the later ones has too. A record alone never counts as such a backup.
    ///
    /// - Parameters:
    ///   - stored: After a restore, the records lack some of them.
    ///   - newest: The backup that was just completed. Another gateway may have begun the next.
    func pruned(_ records: [ProtoBackupRecord], stored: [Stored], newest: BackupID) -> [BackupID] {
        let recorded: [BackupID] = records.filter { $0.isScheduled && $0.state == .complete }
            .compactMap { BackupID($0.id) }
        let ranks = [BackupID: Int](zip(recorded, 0...)) { first, _ in first }
        let later = Set(records.drop { $0.id != "\(newest)" }.dropFirst().map(\.id))
        let damaged = Set(records.filter(\.hasFailedReadBack).map(\.id))
        let good: [Stored] = stored.filter {
            $0.isUsable && !later.contains("\($0.order.id)") && !damaged.contains("\($0.order.id)")
        }
        let byID = [BackupID: Stored](stored.map { ($0.order.id, $0) }) { first, _ in first }
        return Set(recorded + byID.keys).sorted().filter { id in
            let own: Stored? = byID[id]
            let successors: [Stored] = good.filter { other in
                if let rank = ranks[id], let next = ranks[other.order.id] { return next > rank }
                return own.map { other.order.isCertainlyAfter($0.order) } ?? false
            }
            return !later.contains("\(id)") && successors.count >= keep
                && (own?.hasAllData != true || successors.contains(where: \.hasAllData))
        }
    }
}
