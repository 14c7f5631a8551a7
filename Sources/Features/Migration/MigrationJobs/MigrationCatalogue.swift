import ClusterClient
import Foundation
import Messages
import S3

/// The migration's records in the system range.
struct MigrationCatalogue: Sendable {
    private static let attemptsMax = 8

    let system: AdminCatalogue

    func state() async throws -> ProtoMigrationState {
        try await system.query(.getMigration(.init())).migration
    }

    func buckets() async throws -> ProtoMigrationBucketList {
        var all = ProtoMigrationBucketList()
        repeat {
            let query = ProtoListMigrationBuckets.with { $0.after = all.buckets.last?.name ?? "" }
            let page = try await system.query(.listMigrationBuckets(query)).migrationBuckets
            all.buckets += page.buckets
            all.settings += page.settings
            all.isTruncated = page.isTruncated
        } while all.isTruncated && all.buckets.count < MigrationRecordLimits.bucketsMax
        return all
    }

    func settings(of bucket: String) async throws -> ProtoMigrationSettings {
        try await system.query(.getMigrationSettings(.with { $0.bucket = bucket }))
            .migrationSettings
    }

    func failures() async throws -> [ProtoMigrationFailure] {
        var all = ProtoMigrationFailureList()
        repeat {
            let query = ProtoListMigrationFailures.with { $0.after = all.next }
            let page = try await system.query(.listMigrationFailures(query)).migrationFailures
            all.failures += page.failures
            all.next = page.next
        } while all.next != 0 && all.failures.count < MigrationRecordLimits.failuresMax
        return all.failures
    }

    func isBackupRunning() async throws -> Bool {
        try await system.query(.listBackups(.init())).backups.backups.contains {
            $0.state == .running
        }
    }

    /// Commits nothing if nothing changes. `edit` runs again after a concurrent change.
    @discardableResult
    func change(
        adding buckets: [String] = [], _ edit: (inout ProtoMigration) throws -> Void
    ) async throws -> ProtoMigration {
        for _ in 0..<Self.attemptsMax {
            let stored = try await state().migration
            var command = ProtoPutMigration()
            (command.migration, command.addBuckets) = (stored, buckets)
            try edit(&command.migration)
            if command.migration == stored, buckets.isEmpty { return stored }
            let result = try await system.result(of: .putMigration(command))
            if result.failure == .preconditionFailed { continue }
            try AdminCatalogue.check(result.failure, result.detail)
            command.migration.revision = result.revision
            return command.migration
        }
        throw S3Error(.operationAborted, "Other requests keep changing the migration. Try again.")
    }
}
