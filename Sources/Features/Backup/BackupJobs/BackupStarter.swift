import AdminAPI
import Backup
import Core
import Jobs
import Logging
import S3

/// Takes a backup to this gateway's `BACKUP_TARGET`, on request and in the background.
///
/// The request names no target, so the admin API cannot make a gateway write anywhere else.
package final class BackupStarter: Worker {
    /// As for `dstnode backup create`.
    private static let pinMilliseconds: Int64 = 7 * 86_400_000

    private let backups: BackupService
    /// The lease admits one backup at a time, so at most one waits for its predecessor's clean-up.
    private let queue = AsyncStream.makeStream(
        of: (producer: BackupProducer, isTargetAccepted: Bool).self,
        bufferingPolicy: .bufferingOldest(1))

    private var context: any JobContext { backups.records.context }

    package init(backups: BackupService) { self.backups = backups }

    /// - Parameter withData: `nil`: as the schedule does.
    package func start(withData: Bool?) async throws -> BackupReport {
        let (schedule, inspection) = try await inspectTarget()
        if let absence = inspection.absence { throw S3Error(.invalidRequest, absence) }
        let withData = withData ?? schedule.withData
        let producer = try await backups.begin(
            target: "\(schedule.target.location)", targetID: inspection.id ?? TargetMarker.newID(),
            pinMilliseconds: withData ? 0 : Self.pinMilliseconds, withData: withData, schedule: nil)
        return try await enqueue(producer, isTargetAccepted: false)
    }

    /// Gives what is now at `BACKUP_TARGET` a new identity, and starts the scheduled backup that
    /// records it.
    package func acceptTarget() async throws -> BackupReport {
        let (schedule, inspection) = try await inspectTarget()
        guard inspection.absence != nil, let cluster = context.follower.state.cluster else {
            throw S3Error(
                .invalidRequest,
                "The backup target \(schedule.target.location) is in use: there is nothing to accept."
            )
        }
        let marker: TargetMarker = TargetMarker(cluster: cluster, id: TargetMarker.newID())
        // First, so that a target that cannot be written does not replace the recorded one.
        do { try await marker.write(to: schedule.target) } catch let error as BackupError {
            throw S3Error(.invalidRequest, "\(error)")
        }
        let producer: BackupProducer = try await backups.begin(
            by: schedule, after: try await backups.records.list(), targetID: marker.id)
        context.logger.notice(
            "backup target accepted", metadata: ["target": "\(schedule.target.location)"])
        return try await enqueue(producer, isTargetAccepted: true)
    }

    private func inspectTarget() async throws -> (BackupSchedule, TargetInspection) {
        guard let schedule = backups.schedule, let monitor = backups.targetMonitor else {
            throw S3Error(
                .invalidRequest,
                "This gateway has no BACKUP_TARGET. Set it on all gateways, or run "
                    + "`dstnode backup create --to LOCATION`.")
        }
        do {
            return (schedule, try await monitor.inspect())
        } catch let error as BackupError {
            throw S3Error(.invalidRequest, "The backup did not start: \(error)")
        }
    }

    private func enqueue(_ producer: BackupProducer, isTargetAccepted: Bool) async throws
        -> BackupReport
    {
        guard case .enqueued = queue.continuation.yield((producer, isTargetAccepted)) else {
            let reason = "the gateway is stopping, or busy with an earlier backup"
            try await producer.fail(reason: reason)
            throw S3Error(.serviceUnavailable, "The backup did not start: \(reason). Try again.")
        }
        return producer.report
    }

    /// Runs until cancelled.
    package func run() async {
        guard let schedule = backups.schedule else { return }
        let logger = context.logger
        for await (producer, isTargetAccepted) in queue.stream {
            var metadata: Logger.Metadata = [
                "backup": "\(producer.id)", "target": "\(schedule.target.location)",
            ]
            do {
                let manifest = try await backups.job(
                    producer, by: schedule, isTargetAccepted: isTargetAccepted
                ).run()
                metadata["bytes"] = "\(manifest.bytes)"
                logger.notice("backup complete", metadata: metadata)
                await backups.readBack(manifest, from: schedule.target)
            } catch {
                metadata["error"] = "\(error)"
                logger.error("backup failed", metadata: metadata)
            }
            await backups.refresh()
            backups.targetMonitor?.request()
        }
    }
}
