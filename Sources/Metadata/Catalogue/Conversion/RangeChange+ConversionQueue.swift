import Core
import Foundation
import Messages
import SQLite

/// Keeps this invariant: a version with a chunk whose layout differs from the range's policy has a
/// task, for its key or its bucket, that will still visit it.
extension RangeChange {
    private var tables: ConversionTables { ConversionTables(connection: connection) }
    private var hasTables: Bool { writer.registers[.hasConversionTables] != 0 }
    private var isQueueFull: Bool {
        writer.registers[.conversionTaskCount] >= ConversionLimits.tasksMax
    }

    private func needConversion(_ chunks: [ProtoChunkRef], to policy: ErasureProfile?) -> Bool {
        let codesSmallChunks = writer.featureVersion >= FeatureVersion.integrity
        return chunks.contains {
            $0.needsConversion(to: policy, codesSmallChunks: codesSmallChunks)
        }
    }

    // MARK: Writes

    /// A coded chunk can arrive before the first policy does.
    func prepareConversion(for chunks: [ProtoChunkRef]) throws(SQLiteError) {
        guard !hasTables, writer.featureVersion >= FeatureVersion.interoperability else { return }
        if needConversion(chunks, to: nil) { try tables.create(in: writer) }
    }

    func queueConversion(
        of chunks: [ProtoChunkRef], _ bucket: UInt64, _ key: Data
    ) throws(SQLiteError) {
        try prepareConversion(for: chunks)
        guard hasTables, !chunks.isEmpty else { return }
        let policy = ErasureProfile(code: try tables.profile(of: bucket, writer.registers))
        guard needConversion(chunks, to: policy) else { return }
        try queueTask(bucket, key, bytes: chunks.reduce(0) { $0 + UInt64($1.bytes) })
    }

    func queueConversion(of upload: ProtoCompleteUpload) throws(SQLiteError) {
        guard hasTables else { return }
        let policy = ErasureProfile(code: try tables.profile(of: upload.bucket, writer.registers))
        let rows = try connection.statement("SELECT body FROM parts WHERE upload = ?1 AND kind = 2")
        rows.bind(1, upload.upload)
        defer { rows.reset() }
        while try rows.step() {
            let chunks = try decode(ProtoBody.self, rows.bytes(0)).chunked.chunks
            if needConversion(chunks, to: policy) {
                return try queueTask(upload.bucket, upload.key, bytes: upload.head.size)
            }
        }
    }

    /// Feature version 5 extends each bucket's profile to the small chunks that it has as copies.
    func queueConversionOfSmallChunks() throws(SQLiteError) {
        var next = hasTables ? try firstBucket(from: 0) : nil
        while let bucket = next {
            if try tables.profile(of: bucket, writer.registers) != 0 {
                try queueTask(bucket, Data(), bytes: 0)
            }
            next = bucket == .max ? nil : try firstBucket(from: bucket + 1)
        }
    }

    private func queueTask(_ bucket: UInt64, _ key: Data, bytes: UInt64) throws(SQLiteError) {
        if var task = try tables.task(bucket, key) {
            // The cursor stays, or steady writes would keep a pass from ever ending.
            (task.needsAnotherPass, task.failedMs) = (true, 0)
            return try tables.save(task, in: writer)
        }
        if isQueueFull, !key.isEmpty { return try queueTask(bucket, Data(), bytes: 0) }
        try tables.save(newTask(bucket, key, bytes: bytes), in: writer)
    }

    private func newTask(
        _ bucket: UInt64, _ key: Data, bytes: UInt64 = 0
    ) throws(SQLiteError) -> ProtoConversionTask {
        var task = ProtoConversionTask()
        (task.bucket, task.key, task.remainingBytes) = (bucket, key, bytes)
        if key.isEmpty, let usage = try usageTable?.usage(of: bucket) {
            task.remainingBytes = UInt64(clamping: usage.amount.bytes - usage.amount.uploadBytes)
        }
        return task
    }

    // MARK: Commands of the job

    func setPolicy(_ policy: ProtoConversionPolicy) throws(SQLiteError) -> RangeResult {
        guard policy.revision >= writer.registers[.conversionRevision] else {
            return RangeResult(.preconditionFailed, "the range has a newer erasure policy")
        }
        try tables.create(in: writer)
        let overrides = Dictionary(policy.overrides.map { ($0.bucket, $0.profile) }) { $1 }
        var next = try firstBucket(from: 0)
        while let bucket = next {
            let old = try tables.profile(of: bucket, writer.registers)
            if old != overrides[bucket] ?? policy.profile {
                try tables.removeTasks(of: bucket, in: writer)
                try tables.save(newTask(bucket, Data()), in: writer)
            }
            next = bucket == .max ? nil : try firstBucket(from: bucket + 1)
        }
        try tables.save(policy, in: writer)
        return .done
    }

    /// The first bucket that has a version, by two index searches.
    private func firstBucket(from bucket: UInt64) throws(SQLiteError) -> UInt64? {
        let row = try connection.statement(
            """
            SELECT min(bucket) FROM (
                SELECT min(bucket) AS bucket FROM heads WHERE bucket >= ?1
                UNION ALL SELECT min(bucket) FROM versions WHERE bucket >= ?1
            )
            """)
        row.bind(1, RangeSchema.column(bucket))
        defer { row.reset() }
        return try row.step() && !row.isNull(0) ? RangeSchema.bucket(row.integer(0)) : nil
    }

    func advance(_ command: ProtoAdvanceConversion) throws(SQLiteError) -> RangeResult {
        guard hasTables, var task = try tables.task(row: command.row) else {
            return RangeResult(.preconditionFailed, "the task was advanced or replaced")
        }
        writer.registers[.examinedBytes] &+= Int64(command.examinedBytes)
        if !task.hasCursor { (task.failure, task.failedMs) = ("", 0) }
        for skipped in command.skipped {
            if !task.key.isEmpty || isQueueFull {
                task.failure = skipped.reason
            } else if try tables.task(task.bucket, skipped.key) == nil {
                // Its retries then do not walk the whole bucket.
                try saveFailed(task.bucket, skipped.key, reason: skipped.reason)
            }
        }
        if command.hasNext {
            (task.row, task.cursor) = (0, command.next)
            task.remainingBytes -= min(task.remainingBytes, command.examinedBytes)
            try tables.save(task, in: writer)
        } else if task.needsAnotherPass {
            try tables.save(newTask(task.bucket, task.key), in: writer)
        } else if !task.failure.isEmpty {
            try saveFailed(task.bucket, task.key, reason: task.failure)
        } else {
            try tables.remove(task, in: writer)
        }
        return .done
    }

    private func saveFailed(_ bucket: UInt64, _ key: Data, reason: String) throws(SQLiteError) {
        var task = ProtoConversionTask()
        (task.bucket, task.key, task.failure, task.failedMs) = (bucket, key, reason, max(1, time))
        try tables.save(task, in: writer)
    }
}
