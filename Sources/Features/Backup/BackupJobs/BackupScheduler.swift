import ClusterClient
import Backup
import Core
import Jobs
import Logging
import Messages
import S3

/// Takes the scheduled backups. Every gateway with a schedule runs one, and the lease in the system
/// range lets one of them take each backup.
package struct BackupScheduler: Worker, LeaseCandidate {
    private static let pauseMilliseconds: ClosedRange<Int64> = 250...10_000

    let schedule: BackupSchedule
    let backups: BackupService
    let monitor: TargetMonitor
    let keyCheck: EncryptionKeyCheck

    private var records: BackupRecords { backups.records }
    private var context: any JobContext { records.context }
    private var plan: BackupPlan { schedule.plan }
    private var target: any BackupTarget { schedule.target }

    /// - Returns: `nil` if this gateway has no schedule.
    package init?(backups: BackupService, keyCheck: EncryptionKeyCheck) {
        guard let schedule = backups.schedule, let monitor = backups.targetMonitor else {
            return nil
        }
        (self.schedule, self.backups, self.keyCheck) = (schedule, backups, keyCheck)
        self.monitor = monitor
    }

    package func run() async throws { try await JobRunner(clocks: context.clocks).compete(self) }

    package mutating func waitForAttempt() async throws -> Bool {
        let limits = Self.pauseMilliseconds
        let pause = min(max(plan.intervalMilliseconds / 8, limits.lowerBound), limits.upperBound)
        while true {
            try await context.clocks.sleep(for: .milliseconds(pause))
            if context.follower.isFresh, keyCheck.refusal == nil { return true }
        }
    }

    package func acquire() async throws -> BackupJob? {
        let known = try await records.list()
        let now = context.clocks.wall
        let isOnHold = context.follower.state.hold.isSet
        for id in plan.pinsToExtend(known, at: now, isOnHold: isOnHold) {
            try await records.change(id, .extendPinMs(now.milliseconds + plan.pinMilliseconds))
        }
        let rotated = context.follower.state.keyRing.rotatedMs
        let newTarget: String? = schedule.newTarget(after: known)
        guard plan.isDue(known, at: now, rotatedMilliseconds: rotated, newTarget: newTarget),
            !schedule.findings.isAbsent, var producer = try await begin(after: known)
        else { return nil }
        // Another gateway's backup may be the last one again by the next attempt.
        _ = schedule.newTarget(after: [producer.record])
        producer.incremental = schedule.incremental
        return backups.job(
            producer, by: schedule,
            leftovers: known.filter { $0.state == .failed }.compactMap { BackupID($0.id) })
    }

    package func record(_ attempt: LeaseAttempt<BackupJob>) async {
        switch attempt {
        case .notAcquired: return
        case .failed(nil, let error): return warn("cannot check the backup schedule", error)
        case .failed(let job?, let error):
            context.logger.error(
                "scheduled backup failed",
                metadata: metadata(of: job.source.id, ["error": "\(error)"]))
        case .finished(let job, let manifest):
            context.logger.notice(
                "scheduled backup complete",
                metadata: metadata(of: job.source.id, ["bytes": "\(manifest.bytes)"]))
            guard await backups.readBack(manifest, from: target) else { break }
            do { try await prune(after: manifest) } catch {
                warn("cannot prune old backups", error)
                await backups.note(
                    .pruneFailure(BackupProducer.shortened("\(error)")), on: manifest.id)
            }
        }
        await backups.refresh()
    }

    private func metadata(of id: BackupID, _ more: Logger.Metadata = [:]) -> Logger.Metadata {
        more.merging(["backup": "\(id)", "target": "\(target.location)"]) { $1 }
    }

    /// - Returns: `nil` if the target is absent, or another backup has the lease.
    private func begin(after known: [ProtoBackupRecord]) async throws -> BackupProducer? {
        let location: String = "\(target.location)"
        var targetID: String?
        do {
            let inspection: TargetInspection = try await monitor.inspect()
            guard inspection.absence == nil else { return nil }
            targetID = inspection.id ?? TargetMarker.newID()
        } catch is BackupError {
            // The backup meets the same error, and records it.
            targetID = TargetInspection.expectedID(of: location, in: known)
        }
        do {
            return try await backups.begin(by: schedule, after: known, targetID: targetID)
        } catch let error as S3Error {
            if error.code == .conditionalRequestConflict { return nil }
            throw error
        }
    }

    private func prune(after newest: BackupManifest) async throws {
        guard !context.follower.state.hold.isSet else { return }
        let known = try await records.list(isConfirmed: true)
        let stored = try await BackupInventory(of: target).entries.compactMap(\.backup)
            .filter { $0.manifest.isScheduled && $0.manifest.cluster == newest.cluster }
        let candidates: [BackupPlan.Stored] = stored.map {
            BackupPlan.Stored(
                order: $0.order, isUsable: (try? $0.checkUsable()) != nil && !$0.isMarkedDamaged,
                hasAllData: $0.manifest.data != nil && $0.omittedCount == 0)
        }
        let pruned: [BackupID] = plan.pruned(known, stored: candidates, newest: newest.id)
        for id in pruned {
            guard context.follower.isFresh, !context.follower.state.hold.isSet else { return }
            try await target.removeBackup(id)
            if known.contains(where: { $0.id == "\(id)" }) {
                try await records.change("\(id)", .delete(true))
            }
            context.logger.info("scheduled backup pruned", metadata: ["backup": "\(id)"])
        }
        let sharing = stored.map(\.manifest).filter { $0.data != nil || $0.isIncremental }
        guard newest.isIncremental || sharing.contains(where: { pruned.contains($0.id) }) else {
            return
        }
        let freed = try await PackPruner(target).run(cluster: newest.cluster)
        context.logger.info("unused backup data pruned", metadata: ["bytes": "\(freed)"])
    }

    private func warn(_ message: Logger.Message, _ error: any Error) {
        if !Task.isCancelled { context.logger.warning(message, metadata: ["error": "\(error)"]) }
    }
}
