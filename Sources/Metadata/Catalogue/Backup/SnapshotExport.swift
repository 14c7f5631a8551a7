import Core
import Foundation
import Messages
import SQLite

/// Reads a backup's snapshot of the system range for a restore. The file may be removed once it
/// is open. Blocks.
package struct SystemExport {
    private let connection: SQLiteConnection
    package let state: ProtoChanges

    /// - Parameter isStopped: It is a stopped coordinator's own file, and must not change.
    package init(path: String, isStopped: Bool = false) throws {
        connection = try SQLiteConnection(
            path: path, mode: isStopped ? .untouched : .readOnly,
            cacheKiB: CatalogueLimits.readerCacheKiB)
        state = try Self.runQuery(.getChanges(.init()), connection).changes
    }

    package func documents(of bucket: UInt64) throws -> [ProtoDocument] {
        try StoredDocuments.read(.bucket(bucket), on: connection)
    }

    /// The running or last one; empty if there has been none.
    package func migration() throws -> ProtoMigration {
        try Self.runQuery(.getMigration(.init()), connection).migration.migration
    }

    /// Each comes after what it refers to, and bucket names are taken before any client can sign
    /// in. A restore resumes by a record's number, so the order must stay the same.
    package func records() throws -> [ProtoRestoredRecord] {
        var kinds: [ProtoRestoredRecord.OneOf_Kind] = state.users.map { .user($0) }
        let names = try connection.prepare("SELECT name FROM users WHERE is_deleted ORDER BY name")
        while try names.step() { kinds.append(.deletedUser(names.text(0))) }
        kinds += state.buckets.filter { !$0.hasRestore }.map { .bucket($0) }
        let revocations = try RevocationTable.open(on: connection)
        var deletedEntities: [String] = try revocations?.all(.entity) ?? []
        var page = ProtoIAMChanges()
        repeat {
            page = try IAMTable(connection: connection).changes(since: page.next)
            kinds += page.entities.map { .entity($0) }
            deletedEntities += page.deleted.map(\.id)
        } while page.next != 0
        kinds += try Self.runQuery(.listTargets(.init()), connection).targets.targets.map {
            .target($0.target)
        }
        let keys = try connection.prepare("SELECT value FROM access_keys ORDER BY id")
        while try keys.step() {
            var command = ProtoCreateAccessKey()
            command.key = try decode(ProtoAccessKey.self, keys.bytes(0))
            if command.key.policyRevision != 0 {
                let found = try StoredDocuments.read(.accessKey(command.key.id), on: connection)
                guard let policy = found.first else {
                    throw SQLiteError.damage("the policy of an access key is missing")
                }
                command.policy = policy.content
            }
            kinds.append(.accessKey(command))
        }
        var deletedKeys: [String] = try revocations?.all(.accessKey) ?? []
        let deletions = try connection.prepare(
            "SELECT id FROM deletions WHERE kind = ?1 ORDER BY revision"
        ).bind(1, SystemDeletion.accessKey.rawValue)
        while try deletions.step() { deletedKeys.append(deletions.text(0)) }
        let existing = Set(state.accessKeys.map(\.id))
        kinds += deletedKeys.filter { !existing.contains($0) }.map { .deletedAccessKey($0) }
        kinds += deletedEntities.map { .deletedEntity($0) }
        return kinds.map { kind in .with { $0.kind = kind } }
    }

    private static func runQuery(
        _ query: ProtoSystemQuery.OneOf_Kind, _ connection: SQLiteConnection
    ) throws -> ProtoSystemResponse {
        try decode(ProtoSystemResponse.self, SystemReader(connection: connection).runQuery(query))
    }
}

/// Reads a backup's snapshot of a data range for a restore, like ``SystemExport``.
package struct RangeExport {
    package struct Bucket {
        package var settings = ProtoRestoredSettings()
        package var usage: ProtoBucketUsage
        /// It was itself being restored.
        package var isPartial: Bool
        package var consumers: [ProtoSetConsumers] = []
        /// Queued or refused changes.
        package var undelivered: UInt64 = 0
    }

    private let connection: SQLiteConnection

    /// - Parameter isStopped: It is a stopped coordinator's own file, and must not change.
    package init(path: String, isStopped: Bool = false) throws {
        connection = try SQLiteConnection(
            path: path, mode: isStopped ? .untouched : .readOnly,
            cacheKiB: CatalogueLimits.writerCacheKiB)
        // One transaction for all statements, which would otherwise each lock the file.
        try connection.execute("BEGIN")
    }

    package func bucket(_ id: UInt64) throws -> Bucket {
        let usage = try UsageTable(connection: connection, isCounting: false).usage(of: id)
        var bucket = Bucket(
            usage: usage.proto, isPartial: try RestoreTable(connection: connection).isUnfinished(id)
        )
        bucket.settings.settings = usage.settings
        bucket.settings.settings.clearPastMigration()
        if let past = usage.settings.interrupted { bucket.settings.pastMigration = past }
        bucket.settings.lastSequence = usage.lastSequence
        bucket.settings.eventClock = try Registers.read(.eventClock, on: connection)
        if let bytes = usage.bytesMax { bucket.settings.bytesMax = bytes }
        if let objects = usage.objectsMax { bucket.settings.objectsMax = objects }
        guard try Registers.read(.changeRevision, on: connection) > 0 else { return bucket }
        let all = try ChangeLogTables(connection: connection).consumers(of: id, withRules: true)
        for kind in [ProtoConsumerKind.notification, .replication] {
            let response = try connection.prepare(
                "SELECT content FROM consumer_documents WHERE bucket = ?1 AND kind = ?2")
            guard try response.bind(1, RangeSchema.column(id)).bind(2, kind.rawValue).step() else {
                continue
            }
            var command = ProtoSetConsumers()
            (command.kind, command.document) = (kind, response.data(0))
            for consumer in all where consumer.spec.kind == kind {
                command.consumers.append(consumer.spec)
                bucket.undelivered += consumer.backlog + consumer.progress.failed
            }
            bucket.consumers.append(command)
        }
        return bucket
    }

    /// - Parameters:
    ///   - destination: The id of the new bucket.
    ///   - withChanges: Whether a migration's record of local changes is included.
    package func rows(
        of bucket: UInt64, for destination: UInt64, withUploads: Bool, withChanges: Bool = false
    ) throws -> ExportedRows {
        try ExportedRows(
            connection, bucket, destination: destination, withUploads: withUploads,
            withChanges: withChanges)
    }
}
