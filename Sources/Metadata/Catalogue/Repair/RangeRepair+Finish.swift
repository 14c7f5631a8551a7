import Core
import Foundation
import Messages
import SQLite

/// The last step of a repair, which makes the tables and counters agree with the recovered rows.
extension RangeRepair {
    /// Tables whose lost rows are reported in another way, are derived, or do not matter.
    private static let accountedFor: Set<String> = [
        "heads", "versions", "bodies", "layouts", "named", "tags", "bucket_usage", "garbage",
        "commands", "registers", "facts", "repairs", "repair_index", "damaged", "census",
        "version_aliases", "changed_keys", "overrides",
    ]
    private static let changeLog: Set<String> = [
        "consumers", "consumer_specs", "consumer_documents", "changes", "dropped_queues",
    ]

    /// - Parameter fallback: The position of a file that has lost its own.
    package func finish(note fallback: (index: UInt64, bytes: [UInt8])) throws -> [RepairFinding] {
        try resolveMissingBodies()
        try rebuildImportTables()
        try addMissingDeleteMarkers()
        try releaseUnclaimed()
        try resetQueues()
        try recount()
        try finishHistory()
        try noteOtherStores()
        let unidentifiedCount: Int64 =
            recordedObjectCount - writer.registers[.objectCount] - lostCount
        if unidentifiedCount > 0 { try note(.unidentified(count: unidentifiedCount)) }
        if unidentifiedCount > 0 || rescue.incomplete.contains("versions")
            || !rescue.incomplete.contains("heads")
            || rescue.incomplete.contains("registers")
        {
            for gap in rescue.gaps { try note(.gap(after: gap.after, before: gap.before)) }
        }
        for name in lostTags.sorted() { try note(.lostTags(name)) }
        for (bucket, isFromBackup) in guessedSettings.sorted(by: { $0.key < $1.key }) {
            try note(.bucketSettings(bucket, isFromBackup: isFromBackup))
        }
        for table in rescue.incomplete.subtracting(Self.accountedFor).subtracting(Self.changeLog)
            .sorted()
        {
            try note(.lostRows(table: table))
        }
        if appliedIndex == 0 { writer.registers[.applied] = Int64(clamping: fallback.index) }
        if try StoreSchema.note(on: connection).isEmpty {
            try StoreSchema.write(note: fallback.bytes, to: connection)
        }
        try writer.registers.write(to: connection)
        connection.resetStatements()
        try connection.execute(
            "DROP TABLE unclaimed; DROP TABLE unclaimed_bodies; DROP TABLE unclaimed_uploads; COMMIT"
        )
        try connection.syncMainFile()
        return findings
    }

    private func resolveMissingBodies() throws {
        for (name, all) in exchange(&bodiless, with: [:]).sorted(by: { $0.key < $1.key }) {
            for waiting in all {
                guard let body = try usableBody(of: waiting) else {
                    try noteLoss(of: name, isCurrent: waiting.version.isCurrent)
                    continue
                }
                try insert(waiting, body: body)
                if waiting.version.kind != .multipart { try note(.inconsistent(name)) }
            }
        }
    }

    /// The body that was read, if all rows that it refers to have been recovered.
    private func usableBody(of waiting: Bodiless) throws -> ProtoBody? {
        guard let body = waiting.body else { return nil }
        if case .multipart(let multipart) = body.kind {
            if rescue.incomplete.contains("parts"),
                try etag(of: multipart.upload) != waiting.head.etag
            {
                return nil
            }
            try layOut(multipart.upload)
        }
        return try ReferenceCheck.isComplete(
            body, size: Int64(clamping: waiting.head.size), on: connection)
            ? body : nil
    }

    /// An older version must not become current: the lost row may have been a delete marker.
    private func addMissingDeleteMarkers() throws {
        let names: [ObjectName] = try connection.prepare(
            """
            SELECT bucket, key FROM versions GROUP BY bucket, key HAVING min(noncurrent) > 0
                AND NOT EXISTS (
                    SELECT 1 FROM heads WHERE bucket = versions.bucket AND key = versions.key)
            """
        ).rows { ObjectName(bucket: RangeSchema.bucket($0.integer(0)), key: $0.data(1)) }
        for name in names {
            if try isLeftToMigration(name) {
                var bucket = try BucketChange(change, bucket: name.bucket)
                try bucket.promoteNewest(name.key)
                continue
            }
            guard var usage = try change.usageTable?.usage(of: name.bucket) else { continue }
            usage.lastSequence += 1
            try change.usageTable?.save(usage)
            let sequence: UInt64 = try lowestSequence(above: name) ?? UInt64(usage.lastSequence)
            let head = ProtoObjectHead.with {
                $0.modifiedMs = change.time
                $0.version = Data(VersionID(sequence: sequence, random: 0).bytes)
            }
            var bucket = try BucketChange(change, bucket: name.bucket)
            try bucket.insertMarkerRow(
                head, key: name.key, position: StoredVersion.position(sequence: sequence))
            try note(.hidden(name))
        }
    }

    /// Drops the parts that no object claims. Their chunks stay on the storage nodes, where salvage
    /// finds them.
    private func releaseUnclaimed() throws {
        var count = Int(try connection.integer("SELECT count(*) FROM unclaimed") ?? 0)
        let parts = try connection.prepare(
            "SELECT body FROM parts WHERE upload IN unclaimed_uploads")
        while try parts.step() {
            var chunks: [UInt8] = []
            try PartChunks.append(parts.bytes(0), to: &chunks)
            try change.referencedChunks.remove(chunks)
            count += chunks.count / ChunkID.byteCount
        }
        try connection.execute(
            """
            DELETE FROM parts WHERE upload IN unclaimed_uploads;
            DELETE FROM layouts WHERE NOT EXISTS (SELECT 1 FROM parts WHERE upload = layouts.upload)
            """)
        if count > 0 { try note(.unreferencedChunks(count: count)) }
    }

    /// The census that follows every recovery finds missing copies again.
    private func resetQueues() throws {
        for table in ["repairs", "repair_index", "damaged", "census"] {
            try connection.execute("DELETE FROM \(table)")
        }
        if writer.featureVersion >= FeatureVersion.integrity {
            for statement in ReplicationTables.schema { try connection.execute(statement) }
        }
        let tables: [String] = try connection.tableNames()
        let hadConsumers: Bool = writer.registers[.changeRevision] > 0
        for name in [
            Registers.Name.repairCount, .foundRepairCount, .damagedCount, .unreadableCount,
            .isCountingUsage,
            .hasConversionTables, .conversionTaskCount, .droppedQueueCount,
        ] {
            writer.registers[name] = 0
        }
        if tables.contains("conversions") {
            writer.registers[.hasConversionTables] = 1
            try set(.conversionTaskCount, "count(*) FROM conversions")
            try raise(.lastConversionRow, "max(row) FROM conversions")
        }
        guard tables.contains("consumers") else {
            writer.registers[.changeRevision] = 0
            try markConsumers(among: "()")
            return hadConsumers ? try note(.lostConsumers) : ()
        }
        // A queue with a gap would report changes as delivered that never were.
        if !rescue.incomplete.isDisjoint(with: Self.changeLog) {
            for table in Self.changeLog { try connection.execute("DELETE FROM \(table)") }
            try note(.lostConsumers)
        }
        try set(.droppedQueueCount, "count(*) FROM dropped_queues")
        try raise(.changeRevision, "coalesce(max(max(revision, queue)), 0) + 1 FROM consumers")
        try markConsumers(among: "(SELECT bucket FROM consumers)")
    }

    private func markConsumers(among buckets: String) throws {
        let rows: [(UInt64, Bool)] = try connection.prepare(
            "SELECT bucket, bucket IN \(buckets) FROM bucket_usage"
        ).rows { (RangeSchema.bucket($0.integer(0)), $0.integer(1) != 0) }
        for (bucket, hasConsumers) in rows {
            guard var usage = try change.usageTable?.usage(of: bucket) else { continue }
            usage.settings.hasConsumers_p = hasConsumers
            try change.usageTable?.save(usage)
        }
    }

    private func recount() throws {
        try connection.execute(
            """
            UPDATE bucket_usage AS own SET after_key = NULL, after_upload = NULL,
                (objects, object_bytes) = (
                    SELECT count(*), coalesce(sum(size), 0) FROM heads WHERE bucket = own.bucket),
                (noncurrent, noncurrent_bytes, markers) = (
                    SELECT count(nullif(kind, 0)), coalesce(sum(size), 0),
                        coalesce(sum(kind = 0), 0)
                    FROM versions WHERE bucket = own.bucket),
                (uploads, upload_bytes) = (
                    SELECT count(DISTINCT upload), coalesce(sum(size), 0)
                    FROM uploads LEFT JOIN parts USING (upload) WHERE bucket = own.bucket)
            """)
        try set(.objectCount, "sum(objects + noncurrent) FROM bucket_usage")
        try set(.objectBytes, "sum(object_bytes + noncurrent_bytes) FROM bucket_usage")
        try set(.uploadCount, "count(*) FROM uploads")
        try set(.garbageCount, "count(*) FROM garbage")
        try set(.ledgerRows, "count(*) FROM commands")
        try set(.firstPinnedRow, "min(first_row) FROM garbage_pins")
        try raise(.lastRow, "max(row) FROM garbage")
        try raise(.lastRow, "max(first_row) - 1 FROM garbage_pins")
    }

    private func set(_ name: Registers.Name, _ query: String) throws {
        writer.registers[name] = try connection.integer("SELECT " + query) ?? 0
    }

    private func raise(_ name: Registers.Name, _ query: String) throws {
        writer.registers[name] = max(
            writer.registers[name], try connection.integer("SELECT " + query) ?? 0)
    }
}
