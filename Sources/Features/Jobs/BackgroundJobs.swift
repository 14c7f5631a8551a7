import Access
import ClusterClient
import S3

/// The cluster-wide jobs that one gateway can run.
package struct BackgroundJobs: Sendable {
    package let backups: BackupService
    package let backupStarter: BackupStarter
    package let salvage: SalvageService
    package let conversion: ConversionService
    package let migration: MigrationService
    package let delivery: DeliveryService
    private let scheduler: BackupScheduler?

    /// - Parameter version: The version of this binary.
    package init(
        _ context: any JobContext, version: String, backupSchedule: BackupSchedule?,
        keyCheck: EncryptionKeyCheck, keys: AccessKeys, kmsRules: KMSKeyRules?
    ) {
        backups = BackupService(context, version: version, schedule: backupSchedule, keys: keys)
        backupStarter = BackupStarter(backups: backups)
        salvage = SalvageService(context)
        conversion = ConversionService(context, keyCheck: keyCheck)
        migration = MigrationService(context, keys: keys, kms: kmsRules, keyCheck: keyCheck)
        delivery = DeliveryService(context, keys: keys, keyCheck: keyCheck)
        scheduler = backupSchedule.map { [backups] in
            BackupScheduler(schedule: $0, backups: backups, keyCheck: keyCheck)
        }
    }

    /// Runs scheduled and queued jobs until cancelled.
    package func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await scheduler?.run() }
            group.addTask { await backupStarter.run() }
            group.addTask { try await conversion.run() }
            group.addTask { try await migration.runner.run() }
            group.addTask { await delivery.engine.run() }
            while try await group.next() != nil {}
        }
    }
}
