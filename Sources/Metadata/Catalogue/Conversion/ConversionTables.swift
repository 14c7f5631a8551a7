import Core
import Foundation
import Messages
import SQLite

/// A range's copy of the erasure policy, and its queue of conversion tasks. The tables are created
/// with the first policy or coded chunk, so other ranges pay nothing for them.
struct ConversionTables {
    let connection: SQLiteConnection

    static let schema = [
        "CREATE TABLE bucket_profiles (bucket INTEGER PRIMARY KEY, profile INTEGER NOT NULL)",
        // value: ConversionTask, of which the other columns are copies.
        """
        CREATE TABLE conversions (
            row INTEGER PRIMARY KEY, failed INTEGER NOT NULL, remaining INTEGER NOT NULL,
            bucket INTEGER NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL
        )
        """,
        "CREATE UNIQUE INDEX conversion_keys ON conversions (bucket, key)",
    ]

    func create(in writer: StoreWriter) throws(SQLiteError) {
        guard writer.registers[.hasConversionTables] == 0 else { return }
        for statement in Self.schema { try connection.execute(statement) }
        writer.registers[.hasConversionTables] = 1
    }

    // MARK: The policy

    func profile(of bucket: UInt64, _ registers: Registers) throws(SQLiteError) -> UInt32 {
        let row = try connection.statement("SELECT profile FROM bucket_profiles WHERE bucket = ?1")
        row.bind(1, RangeSchema.column(bucket))
        defer { row.reset() }
        return UInt32(clamping: try row.step() ? row.integer(0) : registers[.conversionProfile])
    }

    func save(_ policy: ProtoConversionPolicy, in writer: StoreWriter) throws(SQLiteError) {
        writer.registers[.conversionProfile] = Int64(policy.profile)
        writer.registers[.conversionRevision] = Int64(policy.revision)
        try connection.statement("DELETE FROM bucket_profiles").run()
        for entry in policy.overrides {
            try connection.statement("INSERT INTO bucket_profiles VALUES (?1, ?2)")
                .bind(1, RangeSchema.column(entry.bucket)).bind(2, Int64(entry.profile)).run()
        }
    }

    private func policy(_ registers: Registers) throws(SQLiteError) -> ProtoConversionPolicy {
        var policy = ProtoConversionPolicy()
        policy.profile = UInt32(clamping: registers[.conversionProfile])
        policy.revision = UInt64(clamping: registers[.conversionRevision])
        let rows = try connection.statement(
            "SELECT bucket, profile FROM bucket_profiles ORDER BY bucket")
        defer { rows.reset() }
        while try rows.step() {
            var entry = ProtoBucketProfile()
            entry.bucket = RangeSchema.bucket(rows.integer(0))
            entry.profile = UInt32(clamping: rows.integer(1))
            policy.overrides.append(entry)
        }
        return policy
    }

    // MARK: Tasks

    func task(_ bucket: UInt64, _ key: Data) throws(SQLiteError) -> ProtoConversionTask? {
        try tasks(
            connection.statement("SELECT value FROM conversions WHERE bucket = ?1 AND key = ?2")
                .bind(1, RangeSchema.column(bucket)).bind(2, key)
        ).first
    }

    func task(row: UInt64) throws(SQLiteError) -> ProtoConversionTask? {
        try tasks(
            connection.statement("SELECT value FROM conversions WHERE row = ?1").bind(1, Int64(row))
        ).first
    }

    /// Replaces any task of the same bucket and key. Without a row, it goes to the queue's end.
    func save(_ task: ProtoConversionTask, in writer: StoreWriter) throws(SQLiteError) {
        var task = task
        if task.row == 0 { task.row = UInt64(writer.registers.next(.lastConversionRow)) }
        try remove(task, in: writer)
        try connection.statement("INSERT INTO conversions VALUES (?1, ?2, ?3, ?4, ?5, ?6)")
            .bind(1, Int64(task.row)).bind(2, task.failedMs)
            .bind(3, Int64(clamping: task.remainingBytes)).bind(4, RangeSchema.column(task.bucket))
            .bind(5, task.key).bind(6, encode(task)).run()
        writer.registers[.conversionTaskCount] += 1
    }

    func remove(_ task: ProtoConversionTask, in writer: StoreWriter) throws(SQLiteError) {
        try connection.statement("DELETE FROM conversions WHERE bucket = ?1 AND key = ?2")
            .bind(1, RangeSchema.column(task.bucket)).bind(2, task.key).run()
        writer.registers[.conversionTaskCount] -= Int64(connection.changeCount)
    }

    func removeTasks(of bucket: UInt64, in writer: StoreWriter) throws(SQLiteError) {
        try connection.statement("DELETE FROM conversions WHERE bucket = ?1")
            .bind(1, RangeSchema.column(bucket)).run()
        writer.registers[.conversionTaskCount] -= Int64(connection.changeCount)
    }

    func queue(_ query: ProtoGetConversionQueue) throws(SQLiteError) -> ProtoConversionQueue {
        let registers = try Registers(from: connection)
        var queue = ProtoConversionQueue()
        guard registers[.hasConversionTables] != 0 else { return queue }
        queue.policy = try policy(registers)
        queue.taskCount = UInt64(clamping: registers[.conversionTaskCount])
        queue.convertedChunks = UInt64(clamping: registers[.convertedChunks])
        queue.convertedBytes = UInt64(clamping: registers[.convertedBytes])
        queue.examinedBytes = UInt64(clamping: registers[.examinedBytes])
        let due = try connection.statement(
            """
            SELECT value FROM conversions LEFT JOIN bucket_profiles USING (bucket)
            WHERE failed < ?1 AND ((?3 >> coalesce(profile, ?4)) & 1) = 0 ORDER BY row LIMIT ?2
            """)
        due.bind(1, max(1, query.retryBeforeMs)).bind(2, ConversionLimits.tasksPerResponseMax)
            .bind(3, Int64(query.blockedProfiles)).bind(4, registers[.conversionProfile])
        for var task in try tasks(due) {
            task.profile = try profile(of: task.bucket, registers)
            queue.due.append(task)
        }
        queue.failed = try tasks(
            connection.statement(
                "SELECT value FROM conversions WHERE failed > 0 ORDER BY row LIMIT ?1"
            ).bind(1, ConversionLimits.tasksPerResponseMax))
        // Unlike sum(), total() cannot fail with an overflow.
        let totals = try connection.statement(
            "SELECT total(failed > 0), total(remaining) FROM conversions")
        defer { totals.reset() }
        if try totals.step() {
            queue.failedCount = UInt64(clamping: totals.integer(0))
            queue.remainingBytes = UInt64(clamping: totals.integer(1))
        }
        return queue
    }

    private func tasks(_ rows: SQLiteStatement) throws(SQLiteError) -> [ProtoConversionTask] {
        defer { rows.reset() }
        var found: [ProtoConversionTask] = []
        while try rows.step() { found.append(try decode(ProtoConversionTask.self, rows.bytes(0))) }
        return found
    }
}
