import Core
import Foundation
import Messages
import SQLite

/// Reads of the change log.
extension RangeReader {
    private static let pageBytesMax = 256 << 10
    private static let newerVersionsMax = 1_000

    private var changeLog: ChangeLogTables { ChangeLogTables(connection: connection) }

    private var changeRevision: UInt64 {
        get throws(SQLiteError) {
            UInt64(clamping: try Registers.read(.changeRevision, on: connection))
        }
    }

    func consumers(_ query: ProtoListConsumers) throws(SQLiteError) -> [UInt8] {
        var list = ProtoConsumerList()
        list.revision = try changeRevision
        let removal = try Registers.read(.consumerRemoval, on: connection)
        list.isFull = query.since == 0 || query.since < removal || query.since > list.revision
        if list.revision != 0, list.isFull || query.since < list.revision {
            try fill(&list, for: query)
        }
        return Self.bytes { $0.consumers = list }
    }

    private func fill(
        _ list: inout ProtoConsumerList, for query: ProtoListConsumers
    ) throws(SQLiteError) {
        let rows = try connection.statement(
            """
            SELECT state, spec, queue FROM consumers CROSS JOIN consumer_specs USING (queue)
            WHERE queue > ?1 AND revision > ?2 AND (?3 OR bucket = ?4) ORDER BY queue
            """)
        rows.bind(1, Int64(clamping: query.afterCreated))
            .bind(2, list.isFull ? 0 : Int64(clamping: query.since))
            .bind(3, query.bucket == 0 ? 1 : 0).bind(4, RangeSchema.column(query.bucket))
        defer { rows.reset() }
        var targetBytes: [String: UInt64] = [:]
        var bytes = 0
        while try rows.step() {
            list.isTruncated = bytes >= Self.pageBytesMax
            if list.isTruncated { return }
            let state = rows.bytes(0)
            let spec = rows.bytes(1)
            bytes += state.count + spec.count
            var consumer = try decode(ProtoConsumer.self, state)
            consumer.spec = try decode(ProtoConsumerSpec.self, spec)
            if consumer.progress.hasScan {
                let usage: ProtoBucketUsage = try UsageTable(
                    connection: connection, isCounting: false
                )
                .usage(of: consumer.bucket).proto
                consumer.bucketVersions =
                    usage.objectCount + usage.noncurrentCount + usage.markerCount
            }
            let first = try changeLog.records(of: rows.integer(2), limit: 1).rows.first
            consumer.oldestMs = first?.record.timeMs ?? 0
            let target = consumer.spec.target
            if !target.isEmpty, targetBytes[target] == nil {
                targetBytes[target] = try changeLog.queuedBytes(for: target)
            }
            consumer.targetBytes = targetBytes[target] ?? consumer.queueBytes
            list.consumers.append(consumer)
        }
    }

    func changes(_ query: ProtoReadChanges) throws(SQLiteError) -> [UInt8] {
        guard let queue = try queue(at: query.consumer) else {
            return Self.failure(.noSuchConsumer)
        }
        let page = try changeLog.records(
            of: query.readsFailed ? -queue : queue, after: query.after,
            limit: Self.limit(query.limit), bytesMax: UInt64(Self.pageBytesMax))
        var records = ProtoWriter()
        var response = ProtoWriter()
        for row in page.rows { records.message(1, row.stored) }
        records.number(2, page.isTruncated ? 1 : 0)
        response.message(55, records.bytes)
        return response.bytes
    }

    func document(_ query: ProtoGetConsumerDocument) throws(SQLiteError) -> [UInt8] {
        if try isFenced(query.bucket) { return Self.failure(.noSuchBucket) }
        var content = Data()
        if try changeRevision != 0 {
            let row = try connection.statement(
                "SELECT content FROM consumer_documents WHERE bucket = ?1 AND kind = ?2")
            row.bind(1, RangeSchema.column(query.bucket)).bind(2, query.kind.rawValue)
            defer { row.reset() }
            if try row.step() { content = row.data(0) }
        }
        return Self.bytes { $0.consumerDocument = content }
    }

    func item(_ query: ProtoGetReplicationItem) throws(SQLiteError) -> [UInt8] {
        guard try queue(at: query.consumer) != nil else { return Self.failure(.noSuchConsumer) }
        let table = VersionTable(connection: connection)
        let bucket = query.consumer.bucket
        guard let version = try table.find(bucket, query.key, version: query.version) else {
            return Self.failure(.noSuchVersion)
        }
        var item = ProtoReplicationItem()
        item.head = try decode(ProtoObjectHead.self, version.head)
        (item.tags, item.body) = (try table.tags(of: version), try table.body(of: version))
        (item.isMarker, item.sequence) = (version.isMarker, version.sequence)
        var next = version.isCurrent ? nil : try table.find(bucket, query.key, version: nil)
        for _ in 0..<Self.newerVersionsMax {
            guard let newer = next, newer.position < version.position else { break }
            if newer.state.replication[query.consumer.id]?.isStored == true {
                item.newerStored = newer.id
                break
            }
            next = try table.next(bucket, query.key, after: newer.position)
        }
        return Self.bytes { $0.replicationItem = item }
    }

    private func queue(at address: ProtoConsumerAddress) throws(SQLiteError) -> Int64? {
        guard try changeRevision != 0 else { return nil }
        return try changeLog.consumers(of: address.bucket, withRules: false)
            .first { $0.spec.id == address.id }.map { Int64(clamping: $0.created) }
    }
}
