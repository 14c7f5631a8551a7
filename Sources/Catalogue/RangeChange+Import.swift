import Core
import Foundation
import Messages
import SQLite

/// The commands of a migration.
extension RangeChange {
    var imports: ImportTables { ImportTables(connection: connection) }

    func beginImport(_ command: ProtoBeginImport) throws(SQLiteError) -> RangeResult {
        guard let table = usageTable, try !isFenced(command.bucket) else {
            return RangeResult(.noSuchBucket)
        }
        var usage = try table.usage(of: command.bucket)
        if usage.settings.migration == command.migration { return .done }
        guard usage.settings.migration == 0, try !imports.hasChanges(command.bucket) else {
            return RangeResult(.invalidBucketState, "another migration has the bucket")
        }
        if try holdsAnything(command.bucket) { return RangeResult(.bucketNotEmpty) }
        if try hasReplication(command.bucket) {
            return RangeResult(.invalidBucketState, "the bucket has a replication configuration")
        }
        try imports.create()
        usage.settings.migration = command.migration
        usage.lastSequence = max(usage.lastSequence, Int64(VersionID.importedSequenceEnd))
        try table.save(usage)
        return .done
    }

    func endImport(_ command: ProtoEndImport) throws(SQLiteError) -> RangeResult {
        if var usage = try usageTable?.usage(of: command.bucket), usage.settings.migration != 0 {
            guard usage.settings.migration == command.migration else {
                return RangeResult(.invalidBucketState, "another migration has the bucket")
            }
            usage.settings.migration = 0
            try usageTable?.save(usage)
        }
        let count = try imports.dropChanges(command.bucket, limit: ImportLimits.rowsPerEndMax)
        return RangeResult(.with { $0.deletedCount = UInt32(count) })
    }

    func importVersion(_ command: ProtoImportVersion) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        var change = try BucketChange(self, bucket: command.bucket)
        let old = try change.table.find(command.bucket, command.key, version: command.head.version)
        if let refusal = try change.refusal(of: command, over: old) { return refusal }
        let refusal: RangeResult?
        switch command.action {
        case .update, .move:
            guard let old else { return RangeResult(.noSuchVersion) }
            refusal = try change.updateImported(old, by: command)
        default:
            let replaced = old.flatMap { LockRules.removable(imported: $0, at: clocks) }
            if old != nil, replaced == nil { return RangeResult(.objectLocked) }
            refusal = try replace(replaced, by: command, in: &change) {
                change, body throws(SQLiteError) in
                try change.insertImported(command, body: body)
            }
        }
        if let refusal { return refusal }
        try change.finish()
        return .done
    }

    /// Adds the row of the version with this body, or of a delete marker.
    typealias Insertion = (inout BucketChange, ProtoBody?) throws(SQLiteError) -> Void

    /// - Returns: A refusal, with nothing written.
    func replace(
        _ old: LockRules.Removable?, by command: ProtoImportVersion, in change: inout BucketChange,
        insert: Insertion
    ) throws(SQLiteError) -> RangeResult? {
        guard command.action == .put else {
            if let old { try change.remove(old) }
            if command.action == .marker { try insert(&change, nil) }
            return nil
        }
        if case .multipart = command.body.kind {
            return try complete(command, old, in: &change, insert: insert)
        }
        let growth = Int64(command.head.size)
        let overQuota = change.quotaRefusal(command.key, growth: growth, replacing: old?.version)
        if let refusal = tooOld(command.body) ?? overQuota { return refusal }
        if let old { try change.remove(old) }
        try named.add(command.body)
        try insert(&change, command.body)
        try queueRepairs(command.missing)
        try queueConversion(of: command.body.chunked.chunks, command.bucket, command.key)
        return nil
    }

    private func complete(
        _ command: ProtoImportVersion, _ old: LockRules.Removable?, in change: inout BucketChange,
        insert: Insertion
    ) throws(SQLiteError) -> RangeResult? {
        var upload = ProtoCompleteUpload()
        (upload.bucket, upload.key) = (command.bucket, command.key)
        (upload.upload, upload.parts) = (command.body.multipart.upload, command.parts)
        (upload.head.size, upload.head.partCount) = (command.head.size, UInt32(command.parts.count))
        let sizes: [Int64]
        switch try check(upload, partBytesMin: 1) {
        case .refused(let result): return result
        case .sizes(let found): sizes = found
        }
        let partBytes = try usageTable?.parts(of: upload.upload).bytes ?? 0
        let growth = Int64(command.head.size) - partBytes
        if let refusal = change.quotaRefusal(command.key, growth: growth, replacing: old?.version) {
            return refusal
        }
        if let old { try change.remove(old) }
        change.count(.upload(upload.upload, of: upload.key, count: -1, bytes: -partBytes))
        try insert(&change, try close(upload, sizes: sizes))
        try queueConversion(of: upload)
        try moveDamage(
            ofUpload: ProtoBodyAddress(
                bucket: upload.bucket, key: upload.key, upload: upload.upload),
            to: command.head.version)
        return nil
    }
}
