import Core
import Foundation
import Messages
import SQLite

/// Fills a bucket with the rows of a backup. Gateways serve no request for it meanwhile, so rows
/// need not come in the order of a key's history, and none enters the change log.
extension RangeChange {
    func restore(_ command: ProtoRestoreBucket) throws(SQLiteError) -> RangeResult {
        let bucket = command.bucket
        let table = RestoreTable(connection: connection)
        let stored = try table.state(of: bucket)
        if stored == nil, try hasContent(bucket) { return RangeResult(.bucketNotEmpty) }
        var state = stored ?? ProtoRestoreState()
        if try isFenced(bucket) { state.phase = .discarded }
        var refusal: RangeResult?
        switch (command.step, state.phase) {
        case (.open, .finished), (.finish, .finished), (.discard, .discarded): break
        case (.discard, .filling), (.discard, .discarding):
            state.phase = try discardRestored(bucket) ? .discarded : .discarding
        case (.open(let settings), .filling):
            state.token = command.token
            if stored == nil { try beginRestore(of: bucket, settings, &state) }
        case (.append(let batch), .filling) where state.token == command.token:
            refusal = try append(batch, to: bucket, &state)
        case (.finish(let rows), .filling) where state.token == command.token:
            guard rows == state.rows else { return Self.gap }
            try finishRestore(of: bucket, &state)
        default: return RangeResult(.invalidBucketState, Self.refusalReason(in: state.phase))
        }
        try table.save(state, of: bucket)
        return refusal ?? RangeResult(.with { $0.restore = state })
    }

    private static var gap: RangeResult {
        RangeResult(.invalidBucketState, "The bucket lacks earlier rows. Run the restore again.")
    }

    private static func refusalReason(in phase: ProtoRestoreState.Phase) -> String {
        switch phase {
        case .filling: "Another process has taken over the restore of this bucket."
        case .finished: "The bucket is complete. If it is still unavailable, run the restore again."
        default: "The restore was cancelled. If the bucket is still listed, cancel it again."
        }
    }

    private func beginRestore(
        of bucket: UInt64, _ restored: ProtoRestoredSettings, _ state: inout ProtoRestoreState
    ) throws(SQLiteError) {
        guard var usage = try usageTable?.usage(of: bucket) else { return }
        (usage.settings, usage.lastSequence) = (restored.settings, restored.lastSequence)
        (usage.settings.migration, usage.settings.hasConsumers_p) = (0, false)
        if writer.featureVersion >= FeatureVersion.integrity { usage.settings.restoredMs = time }
        if writer.featureVersion >= FeatureVersion.integrity, restored.hasPastMigration {
            usage.settings.pastMigration = restored.pastMigration
            state.takesChanges = true
            try imports.create()
        }
        try usageTable?.save(usage)
        state.settings = restored
        guard writer.featureVersion >= FeatureVersion.integrity else { return }
        writer.registers[.eventClock] = max(writer.registers[.eventClock], restored.eventClock &+ 1)
    }

    private func finishRestore(
        of bucket: UInt64, _ state: inout ProtoRestoreState
    ) throws(SQLiteError) {
        guard var usage = try usageTable?.usage(of: bucket) else { return }
        if state.settings.hasBytesMax { usage.bytesMax = state.settings.bytesMax }
        if state.settings.hasObjectsMax { usage.objectsMax = state.settings.objectsMax }
        try usageTable?.save(usage)
        state.phase = .finished
        try restartHistory(of: bucket)
    }

    /// - Returns: The refusal of a row, here and below. Nothing of that row is written.
    private func append(
        _ batch: ProtoRestoredRows, to bucket: UInt64, _ state: inout ProtoRestoreState
    ) throws(SQLiteError) -> RangeResult? {
        guard batch.first <= state.rows else { return Self.gap }
        for row in batch.rows.dropFirst(Int(state.rows - batch.first)) {
            if let refusal = try insert(row, into: bucket) { return refusal }
            try queueRepairs(row.missing)
            state.rows += 1
        }
        return nil
    }

    private func insert(
        _ row: ProtoRestoredRow, into bucket: UInt64
    ) throws(SQLiteError) -> RangeResult? {
        // Deleting this row would otherwise delete another object's data.
        for id in row.body.chunked.chunks.compactMap({ ChunkID(bytes: $0.id) })
        where try referencedChunks.contains(id) {
            return RangeResult(.invalidCommand, "chunk \(id) is already referenced")
        }
        let result: RangeResult
        switch row.kind {
        case .upload(let upload):
            guard try usageTable?.parts(of: upload.id).count == 0 else {
                return RangeResult(.invalidCommand, "the upload's id is taken")
            }
            result = try createUpload(.with { ($0.bucket, $0.upload) = (bucket, upload) })
        case .part: result = try putPart(row.putPart(in: bucket))
        case .change(let change):
            try imports.create()
            let scope: ImportTables.Scope =
                change.overridesAll
                ? .all : change.hasOverridden ? .version(change.overridden) : .nothing
            try imports.record(bucket, row.key, overriding: scope)
            return nil
        case .deleted(let deleted):
            try replicationTables(of: bucket)?.append(deleted)
            return nil
        case .replicationHistory(let history):
            try replicationTables(of: bucket)?.write(history)
            return nil
        case .version, nil: return try insert(row.version, key: row.key, into: bucket)
        }
        return result.isDone ? nil : result
    }

    private func insert(
        _ version: ProtoRestoredVersion, key: Data, into bucket: UInt64
    ) throws(SQLiteError) -> RangeResult? {
        var change = try BucketChange(self, bucket: bucket)
        if let refusal = try change.refusal(of: version, key: key)
            ?? sweepFenceRefusal(version.body)
        {
            return refusal
        }
        if case .multipart(let body) = version.body.kind {
            var upload = ProtoCompleteUpload()
            (upload.bucket, upload.key, upload.upload) = (bucket, key, body.upload)
            (upload.head.size, upload.head.partCount) = (version.head.size, body.partCount)
            upload.parts = try storedParts(of: body.upload)
            switch try check(upload, partBytesMin: 1) {
            case .refused(let result): return result
            case .sizes(let sizes): _ = try close(upload, sizes: sizes)
            }
            change.count(.upload(body.upload, of: key, count: -1, bytes: -Int64(version.head.size)))
            try queueConversion(of: upload)
        }
        try referencedChunks.add(version.body)
        try change.insert(version, key: key)
        try change.finish()
        try queueConversion(of: version.body.chunked.chunks, bucket, key)
        if case .multipart(let body) = version.body.kind {
            try moveDamage(
                ofUpload: ProtoBodyAddress(bucket: bucket, key: key, upload: body.upload),
                to: version.head.version)
        }
        return nil
    }

    private func storedParts(of upload: Data) throws(SQLiteError) -> [ProtoCompletedPart] {
        let rows = try connection.statement(
            "SELECT number, etag FROM parts WHERE upload = ?1 ORDER BY number")
        rows.bind(1, upload)
        var parts: [ProtoCompletedPart] = []
        while try rows.step() {
            parts.append(
                .with { ($0.number, $0.etag) = (UInt32(clamping: rows.integer(0)), rows.text(1)) })
        }
        return parts
    }

    // MARK: Cancelling

    /// - Returns: Whether the bucket is now empty and fenced.
    private func discardRestored(_ bucket: UInt64) throws(SQLiteError) -> Bool {
        for _ in 0..<RestoreLimits.rowsMax {
            if try discardUploadRow(in: bucket) { continue }
            if try discardVersion(in: bucket) { continue }
            if try imports.dropChanges(bucket, limit: 1) > 0 { continue }
            return try fence(.with { $0.bucket = bucket }).isDone
        }
        return false
    }

    /// Removes parts one by one, so that the next restore can use the upload's id at once.
    private func discardUploadRow(in bucket: UInt64) throws(SQLiteError) -> Bool {
        let row = try connection.statement(
            """
            SELECT key, upload, (SELECT min(number) FROM parts WHERE upload = uploads.upload)
            FROM uploads WHERE bucket = ?1 ORDER BY key, upload LIMIT 1
            """)
        guard try row.bind(1, RangeSchema.column(bucket)).step() else { return false }
        let key = row.data(0)
        let upload = row.data(1)
        let part = row.integer(2)
        row.reset()
        guard part > 0 else {
            return try abort(.with { ($0.bucket, $0.key, $0.upload) = (bucket, key, upload) })
                .isDone
        }
        try record(bucket) { table throws(SQLiteError) in
            try table.change(part: UInt32(clamping: part), size: 0, of: upload, key: key)
        }
        try dropParts([part], of: upload)
        return true
    }

    private func discardVersion(in bucket: UInt64) throws(SQLiteError) -> Bool {
        let row = try connection.statement(
            """
            SELECT coalesce(
                (SELECT min(key) FROM heads WHERE bucket = ?1),
                (SELECT min(key) FROM versions WHERE bucket = ?1))
            """)
        let key = try row.bind(1, RangeSchema.column(bucket)).step() ? row.data(0) : Data()
        row.reset()
        var change = try BucketChange(self, bucket: bucket)
        guard let version = try change.find(key) else { return false }
        try change.remove(LockRules.removable(unpublished: version))
        try change.finish()
        return true
    }
}

extension ProtoRestoredRow {
    var missing: [ProtoMissingCopy] {
        incomplete.flatMap { chunk in
            chunk.lacking.map { node in .with { ($0.chunk, $0.node) = (chunk.id, node) } }
        }
    }

    func putPart(in bucket: UInt64) -> ProtoPutPart {
        .with { ($0.bucket, $0.key, $0.upload, $0.part) = (bucket, key, partOf, part) }
    }
}
