import Core
import Foundation
import Messages
import SQLite

/// Queries about what clients have changed during a migration. Outside one they find nothing.
extension RangeReader {
    func overrides(_ query: ProtoFindOverrides) throws(SQLiteError) -> [UInt8] {
        guard query.versions.count <= ImportLimits.overridesPerQueryMax else {
            return Self.failure(
                .invalidCommand, "at most \(ImportLimits.overridesPerQueryMax) versions")
        }
        let settings = try settings(of: query.bucket)
        let tables = ImportTables(connection: connection)
        var found = ProtoOverrides()
        found.isOverridden = Array(repeating: false, count: query.versions.count)
        for (index, name) in query.versions.enumerated() where settings.migration != 0 {
            found.isOverridden[index] = try tables.isOverridden(
                query.bucket, name.key, id: name.version)
        }
        return Self.runQuery(.overrides(found), with: settings)
    }

    func changedKeys(_ query: ProtoListChangedKeys) throws(SQLiteError) -> [UInt8] {
        let settings = try settings(of: query.bucket)
        var list = ProtoChangedKeyList()
        guard settings.migration != 0 else {
            return Self.runQuery(.changedKeys(list), with: settings)
        }
        var scan = KeyScan(
            prefix: Array(query.prefix), delimiter: Array(query.delimiter),
            limit: min(Int(query.limit), CatalogueLimits.entriesPerResponseMax))
        try scan.run(from: scan.start(after: Array(query.after))) {
            (key: [UInt8]) throws(SQLiteError) -> SQLiteStatement in
            try connection.statement(
                "SELECT key, scope FROM changed_keys WHERE bucket = ?1 AND key >= ?2 ORDER BY key"
            ).bind(1, RangeSchema.column(query.bucket)).bind(2, key)
        } entry: { row throws(SQLiteError) in
            var changed = ProtoChangedKey()
            changed.key = row.data(0)
            changed.overridesAll = row.integer(1) == ImportTables.Scope.all.column
            changed.hasOverrides_p = row.integer(1) != ImportTables.Scope.nothing.column
            if let current = try current(query.bucket, changed.key) { changed.current = current }
            list.keys.append(changed)
            list.nextAfter = changed.key
        } commonPrefix: { prefix in
            list.commonPrefixes.append(Data(prefix))
            list.nextAfter = Data(prefix)
        }
        list.isTruncated = scan.isTruncated
        if !scan.isTruncated { list.nextAfter = Data() }
        return Self.runQuery(.changedKeys(list), with: settings)
    }

    private func current(_ bucket: UInt64, _ key: Data) throws(SQLiteError) -> ProtoListedVersion? {
        let row = try connection.statement(
            """
            SELECT key, version, 0, size, etag, modified, checksum, kind, head FROM heads
            WHERE bucket = ?1 AND key = ?2
            UNION ALL
            SELECT key, position, noncurrent, size, etag, modified, checksum, kind, head
            FROM versions WHERE bucket = ?1 AND key = ?2
            ORDER BY 2 LIMIT 1
            """)
        row.bind(1, RangeSchema.column(bucket)).bind(2, key)
        defer { row.reset() }
        return try row.step() ? Self.listed(row) : nil
    }

    private static func runQuery(
        _ kind: ProtoRangeResponse.OneOf_Kind, with settings: ProtoBucketSettings
    ) -> [UInt8] {
        var suffix = ProtoWriter()
        append(settings, to: &suffix)
        return bytes { $0.kind = kind } + suffix.bytes
    }
}
