import Foundation
import Messages
import SQLite

/// What must hold between a range's tables of versions, tags and usage, recounted from the rows.
enum VersionInvariants {
    /// Each query finds a row only if the invariant is violated.
    private static let violations: KeyValuePairs<String, String> = [
        "a key's current version is not exactly one head or its newest delete marker": """
        SELECT 1 FROM versions AS v WHERE (noncurrent = 0 AND kind <> 0) OR (noncurrent = 0) <> (
            NOT EXISTS (SELECT 1 FROM heads WHERE bucket = v.bucket AND key = v.key)
            AND position = (
                SELECT min(position) FROM versions WHERE bucket = v.bucket AND key = v.key))
        """,
        "a bucket's usage differs from its rows": """
        SELECT 1 FROM bucket_usage AS u WHERE after_key IS NULL AND (
            (objects, object_bytes) <> (
                SELECT count(*), total(size) FROM heads WHERE bucket = u.bucket)
            OR (noncurrent, noncurrent_bytes, markers) <> (
                SELECT total(kind <> 0), total(size), total(kind = 0) FROM versions
                WHERE bucket = u.bucket))
        """,
        "a bucket has versions and no usage": """
        SELECT 1 FROM versions WHERE bucket NOT IN (SELECT bucket FROM bucket_usage)
        """,
    ]

    private struct Address: Hashable {
        let bucket: Int64
        let key: Data
        let id: Data
    }

    static func problems(in db: SQLiteConnection) throws -> [String] {
        var problems = try violations.filter { try db.prepare($0.value).step() }
            .map(\.key)
        var tagCounts: [Address: Int] = [:]
        var aliases: [Address: Int64] = [:]
        let versions = """
            SELECT bucket, key, NULL, head FROM heads
            UNION ALL SELECT bucket, key, id, head FROM versions
            """
        var row = try db.prepare(versions)
        while try row.step() {
            let state = try ProtoHeadState(serializedBytes: row.data(3))
            let address = Address(
                bucket: row.integer(0), key: row.data(1),
                id: row.isNull(2) ? state.version : row.data(2))
            if tagCounts.updateValue(Int(state.tagCount), forKey: address) != nil {
                problems.append("two versions of a key have the same id")
            }
            if state.hasOrigin, !address.id.isEmpty {
                aliases[address] = .max - Int64(state.origin.sequence)
            }
        }
        if try aliases != storedAliases(in: db) {
            problems.append("the table of aliases differs from the imported versions")
        }
        var stored: [Address: Int] = [:]
        row = try db.prepare("SELECT bucket, key, id, value FROM tags")
        while try row.step() {
            stored[Address(bucket: row.integer(0), key: row.data(1), id: row.data(2))] =
                try ProtoTagSet(serializedBytes: row.data(3)).tags.count
        }
        if stored != tagCounts.filter({ $0.value > 0 }) {
            problems.append("the table of tags differs from the versions' tag counts")
        }
        return problems
    }

    private static func storedAliases(in db: SQLiteConnection) throws -> [Address: Int64] {
        let table = "SELECT 1 FROM sqlite_schema WHERE name = 'version_aliases'"
        guard try db.prepare(table).step() else { return [:] }
        let aliases = try db.prepare("SELECT bucket, key, id, position FROM version_aliases").rows {
            (Address(bucket: $0.integer(0), key: $0.data(1), id: $0.data(2)), $0.integer(3))
        }
        return Dictionary(uniqueKeysWithValues: aliases)
    }
}
