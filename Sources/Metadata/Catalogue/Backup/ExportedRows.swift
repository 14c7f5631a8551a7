import Core
import Foundation
import Messages
import SQLite

/// The rows of one bucket in a snapshot: each key's versions from the newest to the oldest, then
/// the open uploads, a migration's record of local changes, and what replication remembers. A
/// restore resumes by a row's number, so the order must stay the same. Blocks.
package final class ExportedRows {
    /// The parts of an upload, and the version that follows them.
    private struct Parts {
        let rows: SQLiteStatement
        let upload: ProtoUpload
        let version: ProtoRestoredRow?
    }

    private let connection: SQLiteConnection
    private let bucket: UInt64
    private let destination: UInt64
    private var versions: SQLiteStatement?
    private var uploads: SQLiteStatement?
    private var changes: SQLiteStatement?
    private var parts: Parts?
    private var replication: ReplicationTables?
    private var lastDeletion: Int64 = 0
    /// Of the object or upload that the last row belongs to.
    package private(set) var head = ProtoObjectHead()

    init(
        _ connection: SQLiteConnection, _ bucket: UInt64, destination: UInt64, withUploads: Bool,
        withChanges: Bool
    ) throws {
        self.connection = connection
        self.bucket = bucket
        self.destination = destination
        versions = try connection.prepare(
            """
            SELECT version, 0, size, modified, etag, kind, body_row, head, body, key
            FROM heads WHERE bucket = ?1
            UNION ALL
            SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body, key
            FROM versions WHERE bucket = ?1
            ORDER BY 10, 1
            """
        ).bind(1, RangeSchema.column(bucket))
        if withChanges, try ImportTables(connection: connection).exist() {
            changes = try connection.prepare(
                """
                SELECT key, scope, id FROM changed_keys LEFT JOIN overrides USING (bucket, key)
                WHERE bucket = ?1 ORDER BY key, id
                """
            ).bind(1, RangeSchema.column(bucket))
        }
        guard withUploads else { return }
        if try Registers.read(.featureVersion, on: connection) >= FeatureVersion.integrity {
            replication = ReplicationTables(connection: connection, bucket: bucket)
        }
        uploads = try connection.prepare(
            "SELECT value FROM uploads WHERE bucket = ?1 ORDER BY key, upload"
        ).bind(1, RangeSchema.column(bucket))
    }

    package func next() throws -> ProtoRestoredRow? {
        if let row = try nextOfParts() { return row }
        if let versions, try versions.step() {
            return try row(
                of: StoredVersion(
                    row: versions, bucket: bucket, key: versions.data(9), decodesState: true))
        }
        versions = nil
        while let uploads, try uploads.step() {
            let upload = try decode(ProtoUpload.self, uploads.bytes(0))
            if upload.isImport { continue }
            head = upload.head
            return try begin(upload, withPartsOf: upload.id, then: nil)
        }
        uploads = nil
        if let changes, try changes.step() { return Self.change(in: changes) }
        changes = nil
        return try nextOfReplication()
    }

    private func nextOfReplication() throws -> ProtoRestoredRow? {
        guard let tables = replication else { return nil }
        head = ProtoObjectHead()
        if let next = try tables.deletion(after: lastDeletion) {
            lastDeletion = next.number
            return .with { ($0.key, $0.deleted) = (next.deleted.key, next.deleted) }
        }
        replication = nil
        let history = try tables.history()
        guard !history.destinations.isEmpty else { return nil }
        // Every row needs a key.
        return .with { ($0.key, $0.replicationHistory) = (Data("*".utf8), history) }
    }

    private static func change(in found: SQLiteStatement) -> ProtoRestoredRow {
        var change = ProtoRestoredChange()
        change.overridesAll = found.integer(1) == ImportTables.Scope.all.column
        if !found.isNull(2) { change.overridden = found.data(2) }
        return .with { ($0.key, $0.change) = (found.data(0), change) }
    }

    private func row(of stored: StoredVersion) throws -> ProtoRestoredRow {
        let table = VersionTable(connection: connection)
        head = try decode(ProtoObjectHead.self, stored.head)
        head.modifiedMs = stored.modifiedMs
        // Both refer to the undo history, which a complete backup leaves out.
        (head.committedUs, head.content) = (0, 0)
        var version = ProtoRestoredVersion()
        (version.head, version.tags) = (head, try table.tags(of: stored))
        (version.position, version.noncurrentMs) = (stored.position, stored.noncurrentMs)
        if stored.isImported { version.alias = stored.sortPosition }
        if !stored.isMarker { version.body = try table.body(of: stored) }
        var row = ProtoRestoredRow.with { ($0.key, $0.version) = (stored.key, version) }
        guard case .multipart(let body) = version.body.kind else { return row }
        // Parts are stored by upload id alone, and the original may be in the same range.
        var upload = ProtoUpload()
        let digest = Digest.of(destination.bigEndianBytes + body.upload, .sha256)
        upload.id = Data(digest.prefix(UploadID.byteCount))
        (upload.key, upload.isImport) = (stored.key, true)
        row.version.body.multipart.upload = upload.id
        return try begin(upload, withPartsOf: body.upload, then: row)
    }

    private func begin(
        _ upload: ProtoUpload, withPartsOf id: Data, then version: ProtoRestoredRow?
    ) throws -> ProtoRestoredRow {
        let rows = try connection.prepare(
            "SELECT value, body FROM parts WHERE upload = ?1 ORDER BY number")
        parts = Parts(rows: rows.bind(1, id), upload: upload, version: version)
        return .with { ($0.key, $0.upload) = (upload.key, upload) }
    }

    private func nextOfParts() throws -> ProtoRestoredRow? {
        guard let parts else { return nil }
        guard try parts.rows.step() else {
            self.parts = nil
            return parts.version
        }
        var part = try decode(ProtoPart.self, parts.rows.bytes(0))
        part.body = try decode(ProtoBody.self, parts.rows.bytes(1))
        return .with { ($0.key, $0.partOf, $0.part) = (parts.upload.key, parts.upload.id, part) }
    }
}
