import Backup
import Core
import Messages
import Synchronization

/// The schedule of a gateway: its `BACKUP_…` settings, and the state of its target.
package final class BackupSchedule: Sendable {
    let target: any BackupTarget
    let plan: BackupPlan
    let withData: Bool
    /// Bytes per second; `nil`: unlimited.
    let rate: Int?
    let incremental: IncrementalPlan.Policy?
    /// Why a directory on this file system is a poor target; `nil` if it is not.
    let warning: @Sendable (FileSystem) -> String?
    private let hasSeenBackup: Mutex<Bool> = Mutex(false)
    private let lastFindings: Mutex<TargetFindings> = Mutex(TargetFindings())

    package init(
        target: any BackupTarget, interval: Duration, keep: Int, withData: Bool, rate: Int?,
        incrementalBytes: Int, warning: @escaping @Sendable (FileSystem) -> String?
    ) {
        incremental = .init(target: target, snapshotBytesMin: incrementalBytes, keep: keep)
        self.withData = withData
        self.rate = rate
        self.target = target
        self.warning = warning
        plan = BackupPlan(intervalMilliseconds: Int64(interval.wholeMilliseconds), keep: keep)
    }

    var findings: TargetFindings { lastFindings.withLock { $0 } }

    /// For the gateway's heartbeats, so that every gateway's status shows it.
    package var targetProblem: String? { findings.problem }

    /// - Returns: The target, unless it has had the last scheduled backup since this process began.
    func newTarget(after records: [ProtoBackupRecord]) -> String? {
        let location: String = "\(target.location)"
        return hasSeenBackup.withLock { hasSeen in
            hasSeen = hasSeen || records.last(where: \.isScheduled)?.target == location
            return hasSeen ? nil : location
        }
    }

    /// - Returns: The previous ones.
    func replaceFindings(with new: TargetFindings) -> TargetFindings {
        lastFindings.withLock { exchange(&$0, with: new) }
    }
}
