import ClusterClient

/// The cluster-wide jobs that one gateway can run.
package struct BackgroundJobs: Sendable {
    package let backups: BackupService
    package let backupStarter: BackupStarter
    package let salvage: SalvageService
    package let conversion: ConversionService
    private let scheduler: BackupScheduler?

    /// - Parameter version: The version of this binary.
    package init(
        _ context: any JobContext, version: String, backupSchedule: BackupSchedule?,
        keyCheck: EncryptionKeyCheck
    ) {
        backups = BackupService(context, version: version, configuredTarget: backupSchedule?.target)
        backupStarter = BackupStarter(backups: backups)
        salvage = SalvageService(context)
        conversion = ConversionService(context, keyCheck: keyCheck)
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
            while try await group.next() != nil {}
        }
    }
}
