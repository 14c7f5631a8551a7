import AdminAPI
import Backup
import Core
import Jobs
import Logging
import S3

/// Takes a manual backup to this gateway's `BACKUP_TARGET`, on request and in the background.
///
/// The request names no target, so the admin API cannot make a gateway write anywhere else.
package final class BackupStarter: Worker {
    /// As for `dstnode backup create`.
    private static let pinMilliseconds: Int64 = 7 * 86_400_000

    private let backups: BackupService
    /// The lease admits one backup at a time, so at most one waits for its predecessor's clean-up.
    private let queue = AsyncStream.makeStream(
        of: BackupProducer.self, bufferingPolicy: .bufferingOldest(1))

    private var context: any JobContext { backups.records.context }

    package init(backups: BackupService) { self.backups = backups }

    /// - Parameter withData: `nil`: as the schedule does.
    package func start(withData: Bool?) async throws -> BackupReport {
        guard let schedule = backups.schedule else {
            throw S3Error(
                .invalidRequest,
                "This gateway has no BACKUP_TARGET. Set it on all gateways, or run "
                    + "`dstnode backup create --to LOCATION`.")
        }
        let withData = withData ?? (schedule.withData && backups.canCopyData)
        let producer = try await backups.begin(
            target: "\(schedule.target.location)",
            pinMilliseconds: withData ? 0 : Self.pinMilliseconds, withData: withData, schedule: nil)
        guard case .enqueued = queue.continuation.yield(producer) else {
            let reason = "the gateway is stopping, or busy with an earlier backup"
            try await producer.fail(reason: reason)
            throw S3Error(.serviceUnavailable, "The backup did not start: \(reason). Try again.")
        }
        return producer.report
    }

    /// Goes on until cancelled.
    package func run() async {
        guard let schedule = backups.schedule else { return }
        let logger = context.logger
        for await producer in queue.stream {
            var metadata: Logger.Metadata = [
                "backup": "\(producer.id)", "target": "\(schedule.target.location)",
            ]
            do {
                let manifest = try await backups.job(producer, by: schedule).run()
                metadata["bytes"] = "\(manifest.bytes)"
                logger.notice("backup complete", metadata: metadata)
            } catch {
                metadata["error"] = "\(error)"
                logger.error("backup failed", metadata: metadata)
            }
            await backups.refresh()
        }
    }
}
