import Core
import Messages
import SQLite

/// Applies one command's changes to the consumers' queues, and keeps their counters in step with
/// the rows.
struct ChangeQueues {
    /// A queue shorter than this may use the last eighth of its target's limit, so that a bucket
    /// whose deliveries fail does not stop the others of that target.
    private static let shortQueue: UInt64 = 64

    let range: RangeChange

    var tables: ChangeLogTables { ChangeLogTables(connection: range.connection) }
    var exist: Bool { writer.registers[.changeRevision] != 0 }
    private var writer: StoreWriter { range.writer }

    func all(of bucket: UInt64) throws(SQLiteError) -> [ConsumerQueue] {
        exist ? try writer.consumers.queues(of: bucket, on: range.connection) : []
    }

    func find(_ address: ProtoConsumerAddress) throws(SQLiteError) -> ConsumerQueue? {
        try all(of: address.bucket).first { $0.spec.id == address.id }
    }

    /// Raises the revision, so that gateways learn of the change.
    func raiseRevision(_ queue: ConsumerQueue) {
        queue.revision = writer.registers.next(.changeRevision)
        writer.consumers.markChanged(queue)
    }

    /// - Parameter ignoresLimit: For the retry of a record that was just removed from the list of
    ///   refused records.
    /// - Returns: The record's sequence; `nil` if the queue is full.
    func append(
        _ record: consuming ProtoChangeRecord, to queue: ConsumerQueue, ignoresLimit: Bool = false
    ) throws(SQLiteError) -> UInt64? {
        record.sequence = UInt64(writer.registers[.changeRevision] + 1)
        if record.nonce == 0 { record.nonce = range.random }
        // Records that a scan can recreate get a smaller share, which leaves space for deletions,
        // which it cannot.
        let isRecoverable = queue.isReplication && record.kind != .delete
        let eighths: UInt64 = queue.state.backlog < Self.shortQueue ? 8 : isRecoverable ? 4 : 7
        let row = QueuedRecord(record)
        guard ignoresLimit || fits(row, in: queue, eighths: eighths) else { return nil }
        try tables.insert(row, into: queue.number)
        queue.state.backlog += 1
        queue.state.objectBytes &+= row.objectBytes
        charge(row.bytes, to: queue)
        raiseRevision(queue)
        return row.record.sequence
    }

    func remove(_ row: QueuedRecord, from queue: ConsumerQueue) throws(SQLiteError) {
        try tables.delete(row, from: queue.number)
        queue.state.backlog &-= 1
        queue.state.objectBytes &-= row.objectBytes
        charge(0 &- row.bytes, to: queue)
    }

    /// - Returns: `false` if the list of refused records is full.
    func keepFailed(_ record: ProtoChangeRecord, of queue: ConsumerQueue) throws(SQLiteError)
        -> Bool
    {
        let row = QueuedRecord(record)
        let countMax = ChangeLogLimits.failedRecordsMax(queueBytes: queue.spec.queueBytesMax)
        guard queue.state.progress.failed < countMax, fits(row, in: queue, eighths: 7) else {
            return false
        }
        try tables.insert(row, into: -queue.number)
        queue.state.progress.failed += 1
        charge(row.bytes, to: queue)
        return true
    }

    @discardableResult
    func takeFailed(of queue: ConsumerQueue) throws(SQLiteError) -> [ProtoChangeRecord] {
        let page = try tables.records(of: -queue.number, limit: ChangeLogLimits.failedRecordsMax)
        for row in page.rows { try removeFailed(row, from: queue) }
        return page.rows.map(\.record)
    }

    func removeFailed(_ row: QueuedRecord, from queue: ConsumerQueue) throws(SQLiteError) {
        try tables.delete(row, from: -queue.number)
        queue.state.progress.failed &-= 1
        charge(0 &- row.bytes, to: queue)
    }

    /// Changes that this consumer will never get.
    func countGap(of queue: ConsumerQueue, changes: UInt64 = 1) {
        if queue.state.progress.gap == 0 { raiseRevision(queue) }
        queue.state.progress.gap &+= changes
        queue.state.progress.dropped &+= changes
        queue.state.progress.droppedMs = range.time
        writer.consumers.markChanged(queue)
    }

    private func fits(_ row: QueuedRecord, in queue: ConsumerQueue, eighths: UInt64) -> Bool {
        queue.budget.used &+ row.bytes <= queue.spec.queueBytesMax / 8 * eighths
    }

    /// - Parameter bytes: In two's complement, to release them.
    private func charge(_ bytes: UInt64, to queue: ConsumerQueue) {
        queue.state.queueBytes &+= bytes
        queue.budget.used &+= bytes
        writer.consumers.markChanged(queue)
    }
}

extension RangeChange {
    var queues: ChangeQueues { ChangeQueues(range: self) }
}
