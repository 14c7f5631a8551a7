import Access
import BackupJobs
import ClusterClient
import DeliveryJobs
import Jobs
import Maintenance
import MigrationJobs
import S3

/// The cluster-wide jobs that one gateway can run.
package struct BackgroundJobs: Sendable {
    package let backups: BackupService
    package let backupStarter: BackupStarter
    package let salvage: SalvageService
    package let conversion: ConversionService
    package let migration: MigrationService
    package let delivery: DeliveryService
    /// The gateway runs and stops these. A salvage runs only while its client polls.
    package let workers: [any Worker]

    /// - Parameter version: The version of this binary.
    package init(
        _ context: any JobContext, version: String, backupSchedule: BackupSchedule?,
        keyCheck: EncryptionKeyCheck, keys: AccessKeys, kmsRules: KMSKeyRules?,
        volume: TakeoverVolume?
    ) {
        backups = BackupService(context, version: version, schedule: backupSchedule, keys: keys)
        backupStarter = BackupStarter(backups: backups)
        salvage = SalvageService(context)
        conversion = ConversionService(context, keyCheck: keyCheck)
        migration = MigrationService(
            context, keys: keys, kms: kmsRules, keyCheck: keyCheck, volume: volume)
        delivery = DeliveryService(context, keys: keys, keyCheck: keyCheck)
        let workers: [(any Worker)?] = [
            BackupScheduler(backups: backups, keyCheck: keyCheck), backupStarter, conversion,
            migration, delivery,
        ]
        self.workers = workers.compactMap { $0 }
    }
}
