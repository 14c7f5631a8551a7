import Core
import Foundation
import Messages
import SQLite

/// Reads and writes `bucket_usage`, which exists from feature version 3.
struct UsageTable {
    let connection: SQLiteConnection
    /// Whether the range may hold objects or uploads that no row counts.
    let isCounting: Bool

    /// A bucket gets its row with its first change, so call this before writing that change.
    func usage(of bucket: UInt64) throws(SQLiteError) -> BucketUsage {
        let row = try connection.statement(
            """
            SELECT objects, object_bytes, uploads, upload_bytes, bytes_max, objects_max,
                after_key, after_upload, noncurrent, noncurrent_bytes, markers, last_sequence,
                settings
            FROM bucket_usage WHERE bucket = ?1
            """)
        row.bind(1, RangeSchema.column(bucket))
        defer { row.reset() }
        var usage = BucketUsage(bucket: bucket)
        guard try row.step() else {
            if isCounting, try firstFilledBucket(from: bucket) == bucket {
                usage.cursor = .objects(after: Data())
            }
            return usage
        }
        usage.amount = BucketUsage.Amount(
            objects: row.integer(0), objectBytes: row.integer(1), uploads: row.integer(2),
            uploadBytes: row.integer(3), noncurrent: row.integer(8),
            noncurrentBytes: row.integer(9), markers: row.integer(10))
        usage.lastSequence = row.integer(11)
        if !row.isNull(12) {
            usage.settings = try decode(ProtoBucketSettings.self, row.bytes(12))
        }
        usage.bytesMax = row.isNull(4) ? nil : row.integer(4)
        usage.objectsMax = row.isNull(5) ? nil : row.integer(5)
        if !row.isNull(6) {
            usage.cursor =
                row.isNull(7)
                ? .objects(after: row.data(6))
                : .uploads(afterKey: row.data(6), afterUpload: row.data(7))
        }
        return usage
    }

    func save(_ usage: BucketUsage) throws(SQLiteError) {
        let row = try connection.statement(
            """
            INSERT OR REPLACE INTO bucket_usage (
                bucket, objects, object_bytes, uploads, upload_bytes, bytes_max, objects_max,
                after_key, after_upload, noncurrent, noncurrent_bytes, markers, last_sequence,
                settings
            ) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)
            """)
        row.bind(1, RangeSchema.column(usage.bucket)).bind(2, usage.amount.objects)
            .bind(3, usage.amount.objectBytes).bind(4, usage.amount.uploads)
            .bind(5, usage.amount.uploadBytes).bind(10, usage.amount.noncurrent)
            .bind(11, usage.amount.noncurrentBytes).bind(12, usage.amount.markers)
            .bind(13, usage.lastSequence)
        if usage.settings.versioning == .never, usage.settings.migration == 0,
            !usage.settings.hasConsumers_p, !usage.settings.hasPastMigration
        {
            row.bindNull(14)
        } else {
            row.bind(14, encode(usage.settings))
        }
        if let bytes = usage.bytesMax { row.bind(6, bytes) } else { row.bindNull(6) }
        if let objects = usage.objectsMax { row.bind(7, objects) } else { row.bindNull(7) }
        switch usage.cursor {
        case nil: row.bindNull(8).bindNull(9)
        case .objects(let key): row.bind(8, key).bindNull(9)
        case .uploads(let key, let upload): row.bind(8, key).bind(9, upload)
        }
        try row.run()
    }

    func remove(_ bucket: UInt64) throws(SQLiteError) {
        try connection.statement("DELETE FROM bucket_usage WHERE bucket = ?1")
            .bind(1, RangeSchema.column(bucket)).run()
    }

    /// The parts of an upload that have one of these numbers.
    func parts(
        of upload: Data, _ numbers: ClosedRange<Int64> = 1...Int64(Limits.partCountMax)
    ) throws(SQLiteError) -> (count: Int, bytes: Int64) {
        let sum = try connection.statement(
            """
            SELECT count(*), coalesce(sum(size), 0) FROM parts
            WHERE upload = ?1 AND number BETWEEN ?2 AND ?3
            """)
        sum.bind(1, upload).bind(2, numbers.lowerBound).bind(3, numbers.upperBound)
        defer { sum.reset() }
        return try sum.step() ? (Int(sum.integer(0)), sum.integer(1)) : (0, 0)
    }

    /// What storing a part changes: it replaces an earlier one of its number.
    func change(
        part number: UInt32, size: Int64, of upload: Data, key: Data
    ) throws(SQLiteError) -> BucketUsage.Change {
        let old = try parts(of: upload, Int64(number)...Int64(number)).bytes
        return .upload(upload, of: key, bytes: size - old)
    }

    // MARK: Counting what is older than the table

    /// The first bucket from `start` on that has an object, an upload or a row.
    func firstBucket(from start: UInt64) throws(SQLiteError) -> UInt64? {
        // A bucket that was emptied before its count ended still has a cursor to remove.
        let row = try first("SELECT min(bucket) FROM bucket_usage WHERE bucket >= ?1", from: start)
        return [row, try firstFilledBucket(from: start)].compactMap { $0 }.min()
    }

    private func firstFilledBucket(from start: UInt64) throws(SQLiteError) -> UInt64? {
        let object = try first("SELECT min(bucket) FROM heads WHERE bucket >= ?1", from: start)
        let upload = try first("SELECT min(bucket) FROM uploads WHERE bucket >= ?1", from: start)
        return [object, upload].compactMap { $0 }.min()
    }

    private func first(_ sql: StaticString, from start: UInt64) throws(SQLiteError) -> UInt64? {
        let row = try connection.statement(sql)
        row.bind(1, RangeSchema.column(start))
        defer { row.reset() }
        return try row.step() && !row.isNull(0) ? RangeSchema.bucket(row.integer(0)) : nil
    }

    /// Moves the cursor on by `limit` rows, or to the end. All parts of an upload are read at once,
    /// which can exceed the limit.
    ///
    /// - Returns: The rows that were read.
    func count(_ usage: inout BucketUsage, limit: Int) throws(SQLiteError) -> Int {
        let objects = try countObjects(&usage, limit: limit)
        return objects + (try countUploads(&usage, limit: limit - objects))
    }

    private func countObjects(_ usage: inout BucketUsage, limit: Int) throws(SQLiteError) -> Int {
        guard case .objects(let after) = usage.cursor else { return 0 }
        let rows = try connection.statement(
            "SELECT key, size FROM heads WHERE bucket = ?1 AND key > ?2 ORDER BY key")
        rows.bind(1, RangeSchema.column(usage.bucket)).bind(2, after)
        defer { rows.reset() }
        var count = 0
        while try rows.step() {
            usage.amount.objects += 1
            usage.amount.objectBytes += rows.integer(1)
            count += 1
            if count >= limit {
                usage.cursor = .objects(after: rows.data(0))
                return count
            }
        }
        usage.cursor = .uploads(afterKey: Data(), afterUpload: Data())
        return count
    }

    private func countUploads(_ usage: inout BucketUsage, limit: Int) throws(SQLiteError) -> Int {
        guard case .uploads(let afterKey, let afterUpload) = usage.cursor else { return 0 }
        let rows = try connection.statement(
            """
            SELECT key, upload FROM uploads WHERE bucket = ?1 AND (key, upload) > (?2, ?3)
            ORDER BY key, upload
            """)
        rows.bind(1, RangeSchema.column(usage.bucket)).bind(2, afterKey).bind(3, afterUpload)
        defer { rows.reset() }
        var count = 0
        while try rows.step() {
            let stored = try parts(of: rows.data(1))
            usage.amount.uploads += 1
            usage.amount.uploadBytes += stored.bytes
            count += 1 + stored.count
            if count >= limit {
                usage.cursor = .uploads(afterKey: rows.data(0), afterUpload: rows.data(1))
                return count
            }
        }
        usage.cursor = nil
        return count
    }
}
