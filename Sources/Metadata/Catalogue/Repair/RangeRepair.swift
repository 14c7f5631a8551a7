import Core
import Foundation
import Messages
import SQLite

/// Builds a consistent range from the readable rows of a damaged one. Blocks.
///
/// A lost row leaves its body or its chunk references behind. An older source's row is taken only
/// if it references such an *unclaimed* body, so no deleted or replaced content returns.
///
/// 1. ``init(of:from:into:buckets:featureVersion:now:)``
/// 2. ``offer(backupAt:)``; ``offer(command:)``, newest first; ``offer(_:)``
/// 3. ``finish(note:)``
package final class RangeRepair {
    /// An object whose row was read, and whose body is missing or contradicts other rows.
    struct Bodiless {
        let version: StoredVersion
        let head: ProtoObjectHead
        /// As read, if at all.
        let body: ProtoBody?
    }

    static let findingsMax: Int = 1_000_000
    static let objects: String = """
        (SELECT 0 AS position, 0 AS noncurrent, size, modified, etag, kind, body_row, head, body,
            bucket, key FROM heads
        UNION ALL SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
            bucket, key FROM versions)
        """

    let writer: StoreWriter
    let change: RangeChange
    let rescue: RowRescue
    var bodiless: [ObjectName: [Bodiless]] = [:]
    /// Buckets whose settings were lost, with whether the backup had them.
    var guessedSettings: [UInt64: Bool] = [:]
    var lostTags: Set<ObjectName> = []
    var retagged: Set<ObjectName> = []
    /// How many versions of each key were taken from owner records.
    var datedCounts: [ObjectName: Int] = [:]
    private(set) var lostCount: Int64 = 0
    var findings: [RepairFinding] = []
    /// By the damaged file's counter.
    let recordedObjectCount: Int64

    var connection: SQLiteConnection { writer.connection }
    var table: VersionTable { VersionTable(connection: connection) }

    /// The last entry in the damaged file; 0 if that is unknown.
    package var appliedIndex: UInt64 { UInt64(clamping: writer.registers[.applied]) }

    /// - Parameters:
    ///   - buckets: Those of the range.
    ///   - featureVersion: The feature version, for a file that has lost its own.
    package init(
        of range: RangeID, from damaged: String, into path: String, buckets: [UInt64],
        featureVersion: Int,
        now: WallTime
    ) throws {
        let identity = Int64(range.rawValue)
        let connection: SQLiteConnection = try StoreFile.openWriter(
            path: path, machine: RangeMachine(), identity: identity,
            space: .returned(writeAheadBytesMax: 64 << 20)
        ).writer.connection
        // The file is discarded after any failure.
        try connection.execute("PRAGMA journal_mode = OFF; BEGIN")
        try StoreWriter(connection: connection).raiseFeatureVersion(
            to: UInt32(FeatureVersion.recovery), adding: RangeSchema.additions)
        rescue = try RowRescue(from: DamagedDatabase(path: damaged), into: connection)
        writer = try StoreWriter(connection: connection)
        let own: Int =
            rescue.incomplete.contains("registers") ? featureVersion : writer.featureVersion
        writer.registers[.featureVersion] = Int64(max(own, FeatureVersion.recovery))
        recordedObjectCount = writer.registers[.objectCount]
        change = RangeChange(
            writer: writer,
            clocks: CommandClocks(proposer: now.milliseconds, leader: now.milliseconds),
            ledgerTime: now.milliseconds, random: Randomness.system.next())
        try findUnclaimed(buckets: rescue.incomplete.contains("bucket_usage") ? buckets : [])
    }

    /// Whether anything is missing that the log, a backup or owner records could supply.
    package var needsSources: Bool { !rescue.incomplete.isEmpty || !bodiless.isEmpty }

    /// The chunks whose owner records could name an object: the unclaimed ones, and the first of
    /// each unclaimed multipart body.
    package func chunksToIdentify() throws -> [ChunkID] {
        let loose: [ChunkID?] = try connection.prepare(
            "SELECT chunk FROM unclaimed LIMIT \(Self.findingsMax)"
        ).rows { ReferencedChunks.chunk(key: $0.bytes(0)) }
        let first: [ChunkID?] = try connection.prepare(
            """
            SELECT body, min(number) FROM parts WHERE kind = 2 AND upload IN unclaimed_uploads
            GROUP BY upload
            """
        ).rows {
            try decode(ProtoBody.self, $0.bytes(0)).chunked.chunks.first.flatMap {
                ChunkID(bytes: $0.id)
            }
        }
        return mayAdopt || !bodiless.isEmpty ? (loose + first).compactMap { $0 } : []
    }

    /// With a row of the garbage queue or the undo history lost, an unclaimed body may be that of a
    /// deleted object.
    var mayAdopt: Bool {
        rescue.incomplete.isDisjoint(with: ["garbage", "removed"])
            && !rescue.incomplete.isDisjoint(with: ["heads", "versions"])
    }

    func note(_ finding: RepairFinding) throws {
        guard findings.count + bodiless.count < Self.findingsMax else {
            throw SQLiteError.damage("over \(Self.findingsMax) objects are affected")
        }
        findings.append(finding)
    }

    func noteLoss(of name: ObjectName, isCurrent: Bool) throws {
        lostCount += 1
        try note(isCurrent ? .lost(name) : .lostNoncurrent(name))
    }

    // MARK: What the rows leave unclaimed

    private func findUnclaimed(buckets: [UInt64]) throws {
        try connection.execute(
            """
            ALTER TABLE named RENAME TO unclaimed; \(RangeSchema.referencedChunksTable);
            CREATE TABLE unclaimed_bodies (body BLOB PRIMARY KEY) WITHOUT ROWID;
            CREATE TABLE loose_bodies (row INTEGER PRIMARY KEY);
            INSERT INTO loose_bodies SELECT row FROM bodies;
            CREATE TABLE unclaimed_uploads (upload BLOB PRIMARY KEY) WITHOUT ROWID;
            INSERT INTO unclaimed_uploads SELECT upload FROM parts
                EXCEPT SELECT upload FROM uploads EXCEPT SELECT upload FROM garbage
            """)
        let lastBody: Int64 = try connection.integer("SELECT max(row) FROM bodies") ?? 0
        writer.registers[.lastBody] = max(writer.registers[.lastBody], lastBody)
        try claimParts()
        try claimObjects(of: buckets)
        try claimGarbage()
        try claimHistory()
        try connection.execute(
            """
            INSERT OR IGNORE INTO unclaimed_bodies
                SELECT body FROM bodies WHERE row IN loose_bodies;
            DELETE FROM bodies WHERE row IN loose_bodies; DROP TABLE loose_bodies
            """)
    }

    private func claimParts() throws {
        let rows = try connection.prepare("SELECT upload, number, size, kind, body FROM parts")
        while try rows.step() {
            if let body = try? decode(ProtoBody.self, rows.bytes(4)),
                RangeChange.kind(of: body).rawValue == rows.integer(3),
                try ReferenceCheck.isComplete(body, size: rows.integer(2), on: connection)
            {
                try claim(body)
                continue
            }
            try connection.statement("DELETE FROM parts WHERE upload = ?1 AND number = ?2")
                .bind(1, rows.data(0)).bind(2, rows.integer(1)).run()
        }
    }

    private func claimObjects(of expected: [UInt64]) throws {
        var buckets: [UInt64: BucketUsage] = Dictionary(
            expected.map { ($0, BucketUsage(bucket: $0)) }
        ) { $1 }
        let shared: Set<Int64?> = Set(
            try connection.prepare(
                "SELECT body_row FROM \(Self.objects) GROUP BY body_row HAVING count(body_row) > 1"
            ).rows { $0.integer(0) })
        let rows = try connection.prepare("SELECT * FROM \(Self.objects)")
        while try rows.step() {
            let name = ObjectName(bucket: RangeSchema.bucket(rows.integer(9)), key: rows.data(10))
            let head: ProtoObjectHead? = try? decode(ProtoObjectHead.self, rows.bytes(7))
            let version = try StoredVersion(
                row: rows, bucket: name.bucket, key: name.key, decodesState: head != nil)
            buckets[name.bucket, default: BucketUsage(bucket: name.bucket)].infer(from: version)
            let body: ProtoBody? =
                shared.contains(version.bodyRow) ? nil : try? table.body(of: version)
            if let head, try version.isMarker || claim(version, head: head, body: body) { continue }
            try BucketChange(change, bucket: name.bucket).deleteRow(of: version)
            guard let head, bodiless.count < Self.findingsMax else {
                try noteLoss(of: name, isCurrent: version.isCurrent)
                continue
            }
            bodiless[name, default: []].append(Bodiless(version: version, head: head, body: body))
        }
        let known: Set<UInt64> = Set(
            try connection.prepare("SELECT bucket FROM bucket_usage").rows {
                RangeSchema.bucket($0.integer(0))
            })
        for usage in buckets.values where !known.contains(usage.bucket) {
            try change.usageTable?.save(usage)
            guessedSettings[usage.bucket] = false
        }
    }

    /// - Returns: Whether the object is intact.
    private func claim(_ version: StoredVersion, head: ProtoObjectHead, body: ProtoBody?) throws
        -> Bool
    {
        if head.tagCount > 0, (try? table.tags(of: version).tags.count) != Int(head.tagCount) {
            lostTags.insert(ObjectName(bucket: version.bucket, key: version.key))
        }
        guard let body, RangeChange.kind(of: body) == version.kind,
            (head.etag, head.modifiedMs) == (version.etag, version.modifiedMs),
            head.size == version.size,
            try body.chunked.chunks.isEmpty || rescue.incomplete.contains("named")
                || isUnclaimed(body),
            try ReferenceCheck.isComplete(body, size: version.size, on: connection)
        else { return false }
        if let row = version.bodyRow {
            try connection.statement("DELETE FROM loose_bodies WHERE row = ?1").bind(1, row).run()
        }
        try claim(body)
        return true
    }

    /// Drops a garbage row that lists a chunk of a live object. The sweep finds its other chunks.
    private func claimGarbage() throws {
        let rows = try connection.prepare("SELECT row, chunks FROM garbage WHERE upload IS NULL")
        while try rows.step() {
            let bytes: Data = rows.data(1)
            var body = ProtoBody()
            body.chunked.chunks = stride(from: 0, to: bytes.count, by: ChunkID.byteCount).map {
                start in
                .with { $0.id = Data(bytes.dropFirst(start).prefix(ChunkID.byteCount)) }
            }
            if try body.chunked.chunks.allSatisfy({
                try ChunkID(bytes: $0.id).map(change.referencedChunks.contains) == false
            }) {
                try claim(body)
            } else {
                try connection.statement("DELETE FROM garbage WHERE row = ?1").bind(
                    1, rows.integer(0)
                ).run()
            }
        }
    }

    func claim(_ body: ProtoBody) throws {
        try change.referencedChunks.add(body)
        for chunk in body.chunked.chunks {
            try connection.statement("DELETE FROM unclaimed WHERE chunk = ?1")
                .bind(1, ReferencedChunks.key(chunk.id)).run()
        }
        guard case .multipart(let multipart) = body.kind else { return }
        try connection.statement("DELETE FROM unclaimed_uploads WHERE upload = ?1")
            .bind(1, multipart.upload).run()
    }
}

extension BucketUsage {
    /// Infers from one of its versions the bucket settings that preserve the most data.
    fileprivate mutating func infer(from version: StoredVersion) {
        if !version.id.isEmpty || !version.isInHeads { settings.versioning = .enabled }
        if version.state.hasRetention || version.state.legalHold == .on {
            settings.isLockEnabled = true
        }
        lastSequence = max(lastSequence, Int64(clamping: version.sequence))
    }
}
