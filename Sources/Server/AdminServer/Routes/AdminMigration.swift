import AdminAPI
import Core
import HTTPServer
import MigrationJobs
import S3

/// Starts, controls and shows the migration from another store.
struct AdminMigration: AdminRoute {
    let context: AdminContext
    let migration: MigrationService

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        let body = body.isEmpty ? Array("{}".utf8) : body
        switch (exchange.head.method, exchange.head.path) {
        case ("GET", AdminPaths.migration): break
        case ("GET", AdminPaths.migrationFailures):
            return try AdminApplication.json(try await migration.failures())
        case ("POST", AdminPaths.startMigration):
            try await enabled().start(
                AdminBody.decode(MigrationStart.self, from: body, fields: MigrationStart.fields))
        case ("POST", AdminPaths.pauseMigration): try await enabled().pause()
        case ("POST", AdminPaths.resumeMigration):
            try await enabled().resume(
                AdminBody.decode(
                    MigrationResume.self, from: body, fields: ["bytesPerSecond", "concurrency"]))
        case ("POST", AdminPaths.finishMigration):
            let request = try AdminBody.decode(
                MigrationFinish.self, from: body, fields: ["acceptFailures", "acceptHiddenKeys"])
            try await enabled().finish(request)
        case ("POST", AdminPaths.cancelMigration): try await enabled().cancel()
        default: return nil
        }
        return try AdminApplication.json(try await migration.status())
    }

    private func enabled() async throws -> MigrationService {
        try await context.require(FeatureVersion.interoperability, for: "A migration")
        return migration
    }
}
