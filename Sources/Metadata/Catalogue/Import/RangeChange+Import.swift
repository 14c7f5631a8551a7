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
        let resumes = command.resumes && writer.featureVersion >= FeatureVersion.integrity
        let hasChanges = try imports.hasChanges(command.bucket)
        guard usage.settings.migration == 0, resumes || !hasChanges else {
            return RangeResult(.invalidBucketState, "another migration has the bucket")
        }
        if !resumes, try hasContent(command.bucket) { return RangeResult(.bucketNotEmpty) }
        if try hasReplication(command.bucket) {
            return RangeResult(.invalidBucketState, "the bucket has a replication configuration")
        }
        try imports.create()
        let past = usage.settings.pastMigration
        let needsAdoption = !usage.settings.hasCompleteChangeRecord
        usage.settings.clearPastMigration()
        if resumes, needsAdoption {
            usage.settings.pastMigration.needsAdoption = true
            usage.settings.pastMigration.finishedMs = past.finishedMs
        }
        usage.settings.migration = command.migration
        usage.lastSequence = max(usage.lastSequence, Int64(VersionID.importedSequenceEnd))
        try table.save(usage)
        return .done
    }

    func endImport(_ command: ProtoEndImport) throws(SQLiteError) -> RangeResult {
        let outcome = writer.featureVersion >= FeatureVersion.integrity ? command.outcome : .unknown
        if var usage = try usageTable?.usage(of: command.bucket) {
            let before = usage.settings
            guard [0, command.migration].contains(before.migration) else {
                return RangeResult(.invalidBucketState, "another migration has the bucket")
            }
            usage.settings.migration = 0
            if before.migration != 0 { try restartHistory(of: command.bucket) }
            if outcome == .interrupted {
                if let past = before.interrupted { usage.settings.pastMigration = past }
            } else if outcome == .complete, before.migration != 0 {
                usage.settings.pastMigration = .with { $0.finishedMs = time }
            } else if before.migration != 0 || before.pastMigration.changesLeft > 0 {
                usage.settings.clearPastMigration()
            }
            if usage.settings != before { try usageTable?.save(usage) }
        }
        if outcome == .interrupted { return .done }
        let count = try imports.dropChanges(command.bucket, limit: ImportLimits.rowsPerEndMax)
        return RangeResult(.with { $0.deletedCount = UInt32(count) })
    }

    func adopt(_ command: ProtoAdoptVersions) throws(SQLiteError) -> RangeResult {
        var change = try BucketChange(self, bucket: command.bucket)
        guard change.settings.migration == command.migration, var usage = change.usage else {
            return RangeResult(.invalidBucketState, "the bucket is not part of this migration")
        }
        for name in command.versions { try change.adopt(name) }
        if command.isLast {
            usage.settings.clearPastMigration()
            try usageTable?.save(usage)
        }
        return .done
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
        if let refusal = sweepFenceRefusal(command.body) ?? overQuota { return refusal }
        if let old { try change.remove(old) }
        try referencedChunks.add(command.body)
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

extension ProtoBucketSettings {
    /// ``pastMigration`` once a running migration is cancelled, or left behind by a restore.
    var interrupted: ProtoPastMigration? {
        guard migration != 0 else { return hasPastMigration ? pastMigration : nil }
        var past = ProtoPastMigration()
        past.finishedMs = pastMigration.finishedMs
        if !pastMigration.needsAdoption { past.changesLeft = ImportLimits.laterChangesMax }
        return past
    }
}
