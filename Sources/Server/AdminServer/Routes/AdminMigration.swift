import AdminAPI
import Core
import MigrationJobs
import S3

/// Starts, controls and shows the migration from another store.
struct AdminMigration: AdminHandlers {
    let context: AdminContext
    let migration: MigrationService

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.migration.show) { _ in try await migration.status() }
        router.on(adminAPI.migration.failures) { _ in try await migration.failures() }
        router.on(adminAPI.migration.start, change { try await migration.start($0.body()) })
        router.on(adminAPI.migration.pause, change { _ in try await migration.pause() })
        router.on(adminAPI.migration.resume, change { try await migration.resume($0.body()) })
        router.on(adminAPI.migration.finish, change { try await migration.finish($0.body()) })
        router.on(adminAPI.migration.cancel, change { _ in try await migration.cancel() })
        router.on(adminAPI.migration.reclaim) { try migration.reclaim($0.body()) }
        router.on(adminAPI.migration.showReclaim) { _ in migration.reclaimStatus }
    }

    private func change<Request>(
        _ handler: @escaping AdminRouter.Handler<Request, MigrationStatus, Void>
    ) -> AdminRouter.Handler<Request, MigrationStatus, MigrationStatus> {
        {
            try await handler($0)
            return try await migration.status()
        }
    }
}
