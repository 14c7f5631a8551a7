import Foundation
import GRDB
import Messages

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

    static func problems(in db: Database) throws -> [String] {
        var problems = try violations.filter { try Row.fetchOne(db, sql: $0.value) != nil }
            .map(\.key)
        var tagCounts: [Address: Int] = [:]
        var aliases: [Address: Int64] = [:]
        let versions = """
            SELECT bucket, key, NULL, head FROM heads
            UNION ALL SELECT bucket, key, id, head FROM versions
            """
        for row in try Row.fetchAll(db, sql: versions) {
            let state = try ProtoHeadState(serializedBytes: row[3] as Data? ?? Data())
            let address = Address(bucket: row[0], key: row[1], id: row[2] ?? state.version)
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
        for row in try Row.fetchAll(db, sql: "SELECT bucket, key, id, value FROM tags") {
            stored[Address(bucket: row[0], key: row[1], id: row[2])] =
                try ProtoTagSet(serializedBytes: row[3] as Data).tags.count
        }
        if stored != tagCounts.filter({ $0.value > 0 }) {
            problems.append("the table of tags differs from the versions' tag counts")
        }
        return problems
    }

    private static func storedAliases(in db: Database) throws -> [Address: Int64] {
        guard try db.tableExists("version_aliases") else { return [:] }
        let rows = try Row.fetchAll(
            db, sql: "SELECT bucket, key, id, position FROM version_aliases")
        return Dictionary(
            uniqueKeysWithValues: rows.map {
                (Address(bucket: $0[0], key: $0[1], id: $0[2]), $0[3])
            })
    }
}
