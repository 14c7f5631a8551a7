import Foundation
import Messages
import SQLite

/// The tables of the change log. The first consumer of a range creates them.
struct ChangeLogTables {
    static let schema = [
        // queue: Consumer.created. target: empty for a watch. state: Consumer without its spec.
        """
        CREATE TABLE consumers (
            queue INTEGER PRIMARY KEY, bucket INTEGER NOT NULL, target TEXT NOT NULL,
            revision INTEGER NOT NULL, bytes INTEGER NOT NULL, state BLOB NOT NULL
        )
        """,
        "CREATE INDEX bucket_consumers ON consumers (bucket)",
        // Both are a ConsumerSpec: one without the rules, and one with nothing else.
        """
        CREATE TABLE consumer_specs (
            queue INTEGER PRIMARY KEY, spec BLOB NOT NULL, rules BLOB NOT NULL
        )
        """,
        """
        CREATE TABLE consumer_documents (
            bucket INTEGER NOT NULL, kind INTEGER NOT NULL, content BLOB NOT NULL,
            PRIMARY KEY (bucket, kind)
        ) WITHOUT ROWID
        """,
        // queue: negated for refused records. value: ChangeRecord.
        """
        CREATE TABLE changes (
            queue INTEGER NOT NULL, sequence INTEGER NOT NULL, value BLOB NOT NULL,
            PRIMARY KEY (queue, sequence)
        ) WITHOUT ROWID
        """,
        // Queues of removed consumers that still have rows in `changes`.
        "CREATE TABLE dropped_queues (queue INTEGER PRIMARY KEY)",
    ]

    /// What a record counts towards its target's limit besides its serialized size.
    static let rowOverheadBytes = 24

    let connection: SQLiteConnection

    // MARK: Consumers

    func consumers(of bucket: UInt64, withRules: Bool) throws(SQLiteError) -> [ProtoConsumer] {
        let rows = try connection.statement(
            """
            SELECT state, spec, CASE WHEN ?2 THEN rules ELSE x'' END
            FROM consumers JOIN consumer_specs USING (queue) WHERE bucket = ?1 ORDER BY queue
            """)
        rows.bind(1, RangeSchema.column(bucket)).bind(2, withRules ? 1 : 0)
        defer { rows.reset() }
        var consumers: [ProtoConsumer] = []
        while try rows.step() {
            var consumer = try decode(ProtoConsumer.self, rows.bytes(0))
            consumer.spec = try decode(ProtoConsumerSpec.self, rows.bytes(1) + rows.bytes(2))
            consumers.append(consumer)
        }
        return consumers
    }

    /// The bucket of each consumer of a target, or of each watch.
    func buckets(using target: String) throws(SQLiteError) -> [UInt64] {
        let rows = try connection.statement(
            "SELECT bucket FROM consumers WHERE target = ?1 ORDER BY queue")
        rows.bind(1, target)
        defer { rows.reset() }
        var buckets: [UInt64] = []
        while try rows.step() { buckets.append(RangeSchema.bucket(rows.integer(0))) }
        return buckets
    }

    func queuedBytes(for target: String) throws(SQLiteError) -> UInt64 {
        let row = try connection.statement(
            "SELECT coalesce(sum(bytes), 0) FROM consumers WHERE target = ?1")
        row.bind(1, target)
        defer { row.reset() }
        return try row.step() ? row.unsigned(0) : 0
    }

    func write(_ spec: ProtoConsumerSpec, queue: Int64) throws(SQLiteError) {
        var (rest, rules) = (spec, ProtoConsumerSpec())
        swap(&rest.rules, &rules.rules)
        try connection.statement(
            "INSERT OR REPLACE INTO consumer_specs (queue, spec, rules) VALUES (?1, ?2, ?3)"
        ).bind(1, queue).bind(2, encode(rest)).bind(3, encode(rules)).run()
    }

    // MARK: Records

    /// - Returns: The records, each with the bytes that it counts.
    func records(
        of queue: Int64, after sequence: UInt64 = 0, limit: Int, bytesMax: UInt64 = .max
    ) throws(SQLiteError) -> (rows: [QueuedRecord], isTruncated: Bool) {
        let rows = try connection.statement(
            "SELECT value FROM changes WHERE queue = ?1 AND sequence > ?2 ORDER BY sequence")
        rows.bind(1, queue).bind(2, Int64(clamping: sequence))
        defer { rows.reset() }
        var (found, bytes): ([QueuedRecord], UInt64) = ([], 0)
        while try rows.step() {
            if found.count == limit || bytes >= bytesMax { return (found, true) }
            let row = try QueuedRecord(stored: rows.bytes(0))
            bytes += row.bytes
            found.append(row)
        }
        return (found, false)
    }

    func record(of queue: Int64, sequence: UInt64) throws(SQLiteError) -> QueuedRecord? {
        let row = try connection.statement(
            "SELECT value FROM changes WHERE queue = ?1 AND sequence = ?2")
        row.bind(1, queue).bind(2, Int64(clamping: sequence))
        defer { row.reset() }
        return try row.step() ? QueuedRecord(stored: row.bytes(0)) : nil
    }

    func insert(_ row: QueuedRecord, into queue: Int64) throws(SQLiteError) {
        try connection.statement("INSERT INTO changes (queue, sequence, value) VALUES (?1, ?2, ?3)")
            .bind(1, queue).bind(2, Int64(row.record.sequence)).bind(3, row.stored).run()
    }

    func delete(_ row: QueuedRecord, from queue: Int64) throws(SQLiteError) {
        try connection.statement("DELETE FROM changes WHERE queue = ?1 AND sequence = ?2")
            .bind(1, queue).bind(2, Int64(clamping: row.record.sequence)).run()
    }

    /// - Returns: Whether the queue is empty now.
    func deleteRecords(of queue: Int64, limit: Int) throws(SQLiteError) -> Bool {
        try connection.statement(
            """
            DELETE FROM changes WHERE queue = ?1 AND sequence IN (
                SELECT sequence FROM changes WHERE queue = ?1 ORDER BY sequence LIMIT ?2
            )
            """
        ).bind(1, queue).bind(2, limit).run()
        return connection.changeCount < limit
    }
}

/// A row of `changes`.
struct QueuedRecord {
    let record: ProtoChangeRecord
    let stored: [UInt8]

    init(_ record: ProtoChangeRecord) {
        self.record = record
        stored = encode(record)
    }

    init(stored: [UInt8]) throws(SQLiteError) {
        record = try decode(ProtoChangeRecord.self, stored)
        self.stored = stored
    }

    var bytes: UInt64 { UInt64(stored.count + ChangeLogTables.rowOverheadBytes) }
    var objectBytes: UInt64 { ProtoChangeKind.creations.contains(record.kind) ? record.size : 0 }
}
