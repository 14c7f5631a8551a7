import Core
import Foundation
import Messages
import SQLite

/// Adds and removes the consumers of buckets.
extension RangeChange {
    /// Rows of a removed consumer that each later command deletes, so that none takes long.
    private static var purgedRowsMax: Int { ProcessOverrides.limit(256, tight: 2) }

    func setConsumers(_ command: ProtoSetConsumers) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        if !queues.exist, command.consumers.isEmpty, command.document.isEmpty { return .done }
        let change = try BucketChange(self, bucket: command.bucket)
        let settings = change.settings
        let all = try queues.all(of: command.bucket)
        if let refusal = try refusal(of: command, settings: settings, all) { return refusal }
        try createTables()
        try write(command.document, as: command.kind, of: command.bucket)
        let old = all.filter { $0.spec.kind == command.kind }
        for queue in old where !command.consumers.contains(where: { $0.id == queue.spec.id }) {
            try remove(queue)
        }
        var new: [(ConsumerQueue, ProtoConsumerSpec)] = []
        for spec in command.consumers {
            let kept = old.first { $0.spec.id == spec.id }
            let queue = if let kept { kept } else { try add(spec, to: command.bucket) }
            try queues.tables.write(spec, queue: queue.number)
            queues.raiseRevision(queue)
            let selectsMore =
                !spec.existingRules.isEmpty && spec.existingRules != kept?.spec.existingRules
            // Versions may still be pending from an earlier configuration.
            if queue.isReplication, selectsMore || (kept == nil && settings.isReplicated) {
                queues.requestScan(of: queue)
            }
            new.append((queue, spec))
        }
        if command.kind == .replication {
            try recordReplicationChange(from: old.map(\.spec), to: new, in: change)
        }
        try reloadConsumers(of: command.bucket)
        if command.kind == .replication { try updateResyncing(of: command.bucket) }
        return .done
    }

    private func refusal(
        of command: ProtoSetConsumers, settings: ProtoBucketSettings, _ all: [ConsumerQueue]
    ) throws(SQLiteError) -> RangeResult? {
        if command.kind == .replication, !command.consumers.isEmpty {
            guard settings.versioning == .enabled else {
                return RangeResult(
                    .invalidBucketState,
                    "Versioning must be 'Enabled' on the bucket to apply a replication "
                        + "configuration")
            }
            guard settings.migration == 0 else {
                return RangeResult(
                    .invalidBucketState,
                    "The bucket cannot be replicated until its migration has ended.")
            }
        }
        if command.consumers.contains(where: { spec in all.contains { $0.conflicts(with: spec) } })
        {
            return RangeResult(.invalidCommand, "another consumer has this id")
        }
        let added = command.consumers.count - all.count { $0.spec.kind == command.kind }
        guard added > 0, queues.exist else { return nil }
        let count = try connection.integer("SELECT count(*) FROM consumers WHERE target != ''") ?? 0
        return Int(count) + added > ChangeLogLimits.consumersPerRangeMax
            ? RangeResult(.tooMany, "notification targets and replication destinations") : nil
    }

    func putWatch(_ command: ProtoPutWatch) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        try createTables()
        try removeExpiredWatches()
        var spec = command.spec
        spec.queueBytesMax = ChangeLogLimits.watchQueueBytes
        let expiry = clocks.leaderIfKnown + Int64(command.lifetimeMs)
        if let queue = try queues.all(of: command.bucket).first(where: { $0.spec.id == spec.id }) {
            if queue.conflicts(with: spec) {
                return RangeResult(.invalidCommand, "another consumer has this id")
            }
            queue.state.progress.expiresMs = expiry
            queues.raiseRevision(queue)
            return .done
        }
        guard try queues.tables.buckets(using: "").count < ChangeLogLimits.watchesPerRangeMax else {
            return RangeResult(.tooMany, "listeners for bucket notifications")
        }
        let queue = try add(spec, to: command.bucket)
        try queues.tables.write(spec, queue: queue.number)
        queue.state.progress.expiresMs = expiry
        try reloadConsumers(of: command.bucket)
        return .done
    }

    func setQueueLimit(_ command: ProtoSetQueueLimit) throws(SQLiteError) -> RangeResult {
        guard queues.exist else { return .done }
        for bucket in Set(try queues.tables.buckets(using: command.target)).sorted() {
            for queue in try queues.all(of: bucket) where queue.spec.target == command.target {
                var spec = queue.spec
                spec.queueBytesMax = command.bytes
                try queues.tables.write(spec, queue: queue.number)
                queues.raiseRevision(queue)
            }
        }
        try writer.consumers.reload(from: connection)
        return .done
    }

    /// The consumers of a deleted bucket stay until their last changes are delivered.
    func closeConsumers(of bucket: UInt64) throws(SQLiteError) {
        try replicationTables(of: bucket)?.removeAll()
        guard queues.exist else { return }
        for kind in [ProtoConsumerKind.notification, .replication] {
            try write(Data(), as: kind, of: bucket)
        }
        for queue in try queues.all(of: bucket) {
            queue.state.progress.isClosed = true
            queue.state.progress.clearScan()
            queues.raiseRevision(queue)
            if queue.isFinished { try remove(queue) }
        }
        try writer.consumers.reload(from: connection)
    }

    func removeIfFinished(_ queue: ConsumerQueue) throws(SQLiteError) {
        guard queue.isFinished else { return }
        try remove(queue)
        try writer.consumers.reload(from: connection)
    }

    func removeExpiredWatches() throws(SQLiteError) {
        guard queues.exist else { return }
        for bucket in try queues.tables.buckets(using: "") {
            let expired = try queues.all(of: bucket).filter {
                $0.spec.kind == .watch && $0.state.progress.expiresMs < clocks.leaderIfKnown
            }
            for queue in expired { try remove(queue) }
            if !expired.isEmpty { try reloadConsumers(of: bucket) }
        }
    }

    func purgeDroppedQueue() throws(SQLiteError) {
        guard writer.registers[.droppedQueueCount] > 0,
            let queue = try connection.integer("SELECT min(queue) FROM dropped_queues"),
            try queues.tables.deleteRecords(of: queue, limit: Self.purgedRowsMax)
        else { return }
        try connection.statement("DELETE FROM dropped_queues WHERE queue = ?1").bind(1, queue).run()
        writer.registers[.droppedQueueCount] -= 1
    }

    /// The caller reloads the consumers.
    func remove(_ queue: ConsumerQueue) throws(SQLiteError) {
        try queues.takeFailed(of: queue)
        try connection.statement("DELETE FROM consumers WHERE queue = ?1")
            .bind(1, queue.number).run()
        try connection.statement("DELETE FROM consumer_specs WHERE queue = ?1")
            .bind(1, queue.number).run()
        writer.registers[.consumerRemoval] = writer.registers.next(.changeRevision)
        if try queues.tables.deleteRecords(of: queue.number, limit: Self.purgedRowsMax) { return }
        try connection.statement("INSERT INTO dropped_queues (queue) VALUES (?1)")
            .bind(1, queue.number).run()
        writer.registers[.droppedQueueCount] += 1
    }

    /// Also updates the bucket's settings, by which a write knows whether to look for consumers.
    func reloadConsumers(of bucket: UInt64) throws(SQLiteError) {
        try writer.consumers.reload(from: connection)
        guard let table = usageTable, try !isFenced(bucket) else { return }
        let all = try queues.all(of: bucket)
        var usage = try table.usage(of: bucket)
        usage.settings.hasConsumers_p = !all.isEmpty
        if all.contains(where: \.isReplication) { usage.settings.isReplicated = true }
        try table.save(usage)
    }

    func hasReplication(_ bucket: UInt64) throws(SQLiteError) -> Bool {
        try queues.all(of: bucket).contains(where: \.isReplication)
    }

    private func createTables() throws(SQLiteError) {
        guard !queues.exist else { return }
        for statement in ChangeLogTables.schema { try connection.execute(statement) }
        writer.registers[.changeRevision] = 1
    }

    /// The caller writes the spec and reloads the consumers.
    private func add(
        _ spec: ProtoConsumerSpec, to bucket: UInt64
    ) throws(SQLiteError) -> ConsumerQueue {
        var consumer = ProtoConsumer()
        (consumer.bucket, consumer.spec) = (bucket, spec)
        consumer.created = UInt64(writer.registers.next(.changeRevision))
        let queue = ConsumerQueue(consumer, budget: QueueBudget(used: 0))
        try connection.statement(
            """
            INSERT INTO consumers (queue, bucket, target, revision, bytes, state)
            VALUES (?1, ?2, ?3, 0, 0, x'')
            """
        ).bind(1, queue.number).bind(2, RangeSchema.column(bucket)).bind(3, spec.target).run()
        queues.raiseRevision(queue)
        return queue
    }

    private func write(
        _ document: Data, as kind: ProtoConsumerKind, of bucket: UInt64
    ) throws(SQLiteError) {
        let statement =
            document.isEmpty
            ? try connection.statement(
                "DELETE FROM consumer_documents WHERE bucket = ?1 AND kind = ?2")
            : try connection.statement(
                "INSERT OR REPLACE INTO consumer_documents VALUES (?1, ?2, ?3)"
            ).bind(3, document)
        try statement.bind(1, RangeSchema.column(bucket)).bind(2, kind.rawValue).run()
    }
}

extension ConsumerQueue {
    /// Lost and refused changes of a deleted bucket stay visible until an operator clears them.
    fileprivate var isFinished: Bool {
        let progress = state.progress
        return progress.isClosed && state.backlog == 0 && progress.failed == 0 && progress.gap == 0
    }

    fileprivate func conflicts(with other: ProtoConsumerSpec) -> Bool {
        spec.id == other.id && (spec.kind != other.kind || spec.target != other.target)
    }
}

extension ProtoConsumerSpec {
    /// The rules for existing objects and those that outrank them, serialized.
    fileprivate var existingRules: [UInt8] {
        guard let last = rules.lastIndex(where: \.includesExisting) else { return [] }
        return encode(ProtoConsumerSpec.with { $0.rules = Array(rules[...last]) })
    }
}
