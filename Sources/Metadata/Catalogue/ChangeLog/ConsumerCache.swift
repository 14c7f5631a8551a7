import Messages
import SQLite

/// The consumers that the writer has decoded. Like the registers, their counters change in memory
/// and are written once per batch, so that a change costs one insert for each consumer.
struct ConsumerCache {
    private static let bucketsMax = 256

    private var buckets: [UInt64: [ConsumerQueue]] = [:]
    private var budgets: [String: QueueBudget] = [:]
    private var changed: [ConsumerQueue] = []

    mutating func queues(
        of bucket: UInt64, on connection: SQLiteConnection
    ) throws(SQLiteError) -> [ConsumerQueue] {
        if let queues = buckets[bucket] { return queues }
        let tables = ChangeLogTables(connection: connection)
        var queues: [ConsumerQueue] = []
        for consumer in try tables.consumers(of: bucket, withRules: true) {
            let target = consumer.spec.target
            // No queue of a target without a budget has changed, so the table is up to date.
            if !target.isEmpty, budgets[target] == nil {
                budgets[target] = QueueBudget(used: try tables.queuedBytes(for: target))
            }
            let budget = budgets[target] ?? QueueBudget(used: consumer.queueBytes)
            queues.append(ConsumerQueue(consumer, budget: budget))
        }
        buckets[bucket] = queues
        return queues
    }

    mutating func markChanged(_ queue: ConsumerQueue) {
        if !queue.isChanged { changed.append(queue) }
        queue.isChanged = true
    }

    mutating func write(to connection: SQLiteConnection) throws(SQLiteError) {
        while let queue = changed.popLast() {
            queue.isChanged = false
            try connection.statement(
                """
                UPDATE consumers SET revision = max(revision, ?2), bytes = ?3, state = ?4
                WHERE queue = ?1
                """
            ).bind(1, queue.number).bind(2, queue.revision)
                .bind(3, Int64(clamping: queue.state.queueBytes)).bind(4, encode(queue.state)).run()
        }
        if buckets.count > Self.bucketsMax { self = ConsumerCache() }
    }

    /// After consumers were added, removed or given another spec.
    mutating func reload(from connection: SQLiteConnection) throws(SQLiteError) {
        try write(to: connection)
        self = ConsumerCache()
    }
}

/// The bytes in all queues of one target, or in that of one watch.
final class QueueBudget {
    var used: UInt64

    init(used: UInt64) { self.used = used }
}

/// One consumer, as the writer holds it.
final class ConsumerQueue {
    let spec: ProtoConsumerSpec
    let budget: QueueBudget
    /// Without the spec.
    var state: ProtoConsumer
    /// Of its last change since it was loaded.
    var revision: Int64 = 0
    fileprivate var isChanged = false

    init(_ consumer: ProtoConsumer, budget: QueueBudget) {
        spec = consumer.spec
        state = consumer
        state.clearSpec()
        self.budget = budget
    }

    var number: Int64 { Int64(clamping: state.created) }
    var isReplication: Bool { spec.kind == .replication }
}
