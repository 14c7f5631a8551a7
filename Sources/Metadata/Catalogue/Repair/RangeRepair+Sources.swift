import Core
import Foundation
import Messages
import SQLite

/// Recovers lost rows from the Raft log, a backup and the chunks' owner records.
extension RangeRepair {
    /// A command that the damaged file had applied. It may have been refused, or undone since.
    package func offer(command bytes: [UInt8]) throws {
        // The catalogue has refused a command that it cannot decode.
        guard let command = try? ProtoRangeCommand(serializedBytes: bytes) else { return }
        func offer(_ bucket: UInt64, _ key: Data, _ head: ProtoObjectHead, _ body: ProtoBody) throws
        {
            var head: ProtoObjectHead = head
            if head.modifiedMs == 0 { head.modifiedMs = command.timeMs }
            try self.offer(
                .init(ObjectName(bucket: bucket, key: key), head: head, body: body, from: .log))
        }
        switch command.kind {
        case .putObject(let put):
            try offer(put.bucket, put.key, put.head, put.body)
            try self.offer(put.tags, of: ObjectName(bucket: put.bucket, key: put.key)) {
                $0.etag == put.head.etag
            }
        case .updateVersion(let update) where !update.tags.tags.isEmpty:
            try self.offer(update.tags, of: ObjectName(bucket: update.bucket, key: update.key)) {
                !update.hasVersion || $0.id == update.version
            }
        case .putPart(let put): try self.offer(put.part, of: put.upload)
        case .completeUpload(let done):
            try offer(done.bucket, done.key, done.head, .with { $0.multipart.upload = done.upload })
        default: break
        }
    }

    package func offer(backupAt path: String) throws {
        let backup = try SQLiteConnection(path: path, mode: .readOnly, cacheKiB: 2048)
        let versions = VersionTable(connection: backup)
        for bucket in guessedSettings.keys { try takeSettings(of: bucket, from: backup) }
        let parts = try backup.prepare("SELECT upload, value, body FROM parts")
        while rescue.incomplete.contains("parts"), try parts.step() {
            var part = try decode(ProtoPart.self, parts.bytes(1))
            part.body = try decode(ProtoBody.self, parts.bytes(2))
            try offer(part, of: parts.data(0))
        }
        let rows = try backup.prepare("SELECT * FROM \(Self.objects) WHERE kind != 0")
        while try rows.step() {
            let name = ObjectName(bucket: RangeSchema.bucket(rows.integer(9)), key: rows.data(10))
            let version = try StoredVersion(
                row: rows, bucket: name.bucket, key: name.key, decodesState: true)
            var candidate = RepairCandidate(
                name, head: try decode(ProtoObjectHead.self, version.head),
                body: try versions.body(of: version), from: .backup)
            candidate.position = version.sortPosition
            try offer(candidate)
            guard lostTags.contains(name),
                let own = try table.find(name.bucket, name.key, version: version.id),
                own.head == version.head, try table.tags(of: own).tags.isEmpty
            else { continue }
            try BucketChange(change, bucket: name.bucket)
                .setTags(versions.tags(of: version), key: name.key, id: version.id)
        }
    }

    package func offer(_ found: RepairCandidate) throws {
        var candidate: RepairCandidate = found
        candidate.name = ObjectName(
            bucket: try currentID(of: found.name.bucket), key: found.name.key)
        let isUnclaimed: Bool = try isUnclaimed(candidate.body)
        // An equal ETag means equal content, and unclaimed chunks are those of a lost body.
        let slots: [Int] = (bodiless[candidate.name] ?? []).enumerated().filter { _, waiting in
            guard waiting.head.size == candidate.head.size, waiting.version.kind != .multipart
            else { return false }
            if candidate.source == .ownerRecords { return isUnclaimed }
            return waiting.head.etag == candidate.head.etag
                && (isUnclaimed || RangeChange.kind(of: candidate.body) == .inline)
        }.map(\.offset)
        if let slot = slots.first {
            guard slots.count == 1 || candidate.source != .ownerRecords,
                let waiting = bodiless[candidate.name]?.remove(at: slot)
            else { return }
            return try insert(waiting, body: candidate.body)
        }
        guard isUnclaimed, mayAdopt, bodiless[candidate.name]?.isEmpty != false else { return }
        if candidate.source != .backup, try isLeftToMigration(candidate.name) { return }
        if try adopt(candidate) {
            try note(.restored(candidate.name, from: candidate.source))
            guard candidate.source == .ownerRecords else { return }
            datedCounts[candidate.name, default: 0] += 1
            if datedCounts[candidate.name] == 2 { try note(.orderedByDate(candidate.name)) }
        } else if candidate.source == .ownerRecords {
            try noteLoss(of: candidate.name, isCurrent: rescue.incomplete.contains("heads"))
        }
    }

    func insert(_ waiting: Bodiless, body: ProtoBody) throws {
        let old: StoredVersion = waiting.version
        var version = ProtoRestoredVersion()
        (version.head, version.body) = (waiting.head, body)
        (version.position, version.noncurrentMs) = (old.position, old.noncurrentMs)
        version.tags = try table.tags(of: old)
        var bucket = try BucketChange(change, bucket: old.bucket)
        try insert(version, key: old.key, by: &bucket)
    }

    /// The ETag that the stored parts of an upload give.
    func etag(of upload: Data) throws -> String {
        let etags: [String] = try connection.prepare(
            "SELECT etag FROM parts WHERE upload = ?1 ORDER BY number"
        ).bind(1, upload).rows { $0.text(0) }
        return Hex.encode(Digest.of(etags.flatMap { Hex.decode($0) ?? [] }, .md5))
            + "-\(etags.count)"
    }

    /// Lays out the parts of a completed upload again.
    func layOut(_ upload: Data) throws {
        try connection.statement("DELETE FROM layouts WHERE upload = ?1").bind(1, upload).run()
        try connection.statement(
            """
            INSERT OR IGNORE INTO layouts
            SELECT upload, sum(size) OVER (ORDER BY number) - size, number
            FROM parts WHERE upload = ?1
            """
        ).bind(1, upload).run()
    }

    /// Grants may have been revoked since the source was written, and a lock extended. So the
    /// object returns private, and with a legal hold where there are locks.
    ///
    /// - Returns: `false` if it has no place among the versions of its key.
    private func adopt(_ candidate: RepairCandidate) throws -> Bool {
        let name: ObjectName = candidate.name
        var bucket = try BucketChange(change, bucket: name.bucket)
        var version = ProtoRestoredVersion.with {
            ($0.head, $0.body) = (candidate.head, candidate.body)
        }
        if case .multipart = version.body.kind, try !complete(&version, from: candidate.source) {
            return false
        }
        let newest: StoredVersion? = try table.find(name.bucket, name.key, version: nil)
        let tagged: Data =
            try candidate.position == nil ? idOfUnclaimedTags(name) : version.head.version
        if candidate.position == nil {
            bucket.assignVersionID(&version.head)
            if !version.head.version.isEmpty, let sequence = try lowestSequence(above: name) {
                version.head.version = Data(
                    VersionID(sequence: sequence, random: 0).bytes)
            }
        }
        if newest?.isCurrent == true || !rescue.incomplete.contains("heads")
            || candidate.position ?? 0 > newest?.position ?? .max
        {
            guard bucket.settings.versioning != .never,
                let position = try candidate.position
                    ?? place(&version.head, behind: newest, in: name.bucket),
                try table.find(name.bucket, name.key, version: version.head.version) == nil
            else { return false }
            (version.position, version.noncurrentMs) = (position, change.time)
            // The tags may be those of another lost version.
            if candidate.position == nil, !tagged.isEmpty { lostTags.insert(name) }
        }
        version.tags = try table.tags(name.bucket, name.key, id: tagged)
        if try table.find(name.bucket, name.key, version: tagged) != nil {
            version.clearTags()
        } else {
            try bucket.setTags(ProtoTagSet(), key: name.key, id: tagged)
        }
        if version.head.hasAccess {
            let owner: String = version.head.access.owner
            version.head.access.grants.removeAll { $0.user.isEmpty || $0.user != owner }
        }
        if bucket.settings.isLockEnabled { version.head.legalHold = .on }
        version.head.clearReplication()
        try insert(version, key: name.key, by: &bucket)
        return true
    }

    /// Gives a noncurrent version an id that orders it by its time.
    ///
    /// - Returns: Its position; `nil` if its neighbours leave none.
    private func place(
        _ head: inout ProtoObjectHead, behind newest: StoredVersion?, in bucket: UInt64
    ) throws -> Int64? {
        var sequence: Int64 = try change.usageTable?.usage(of: bucket).lastSequence ?? 0
        var older: StoredVersion? = newest
        while let version = older, version.isCurrent || version.modifiedMs >= head.modifiedMs {
            sequence = Int64(clamping: version.sequence) - 1
            older = try table.next(bucket, version.key, after: version.position)
        }
        guard sequence > older.map({ Int64(clamping: $0.sequence) }) ?? -1 else { return nil }
        head.nullSequence = 0
        head.version =
            sequence == 0
            ? Data() : Data(VersionID(sequence: UInt64(sequence), random: change.random).bytes)
        return StoredVersion.position(sequence: UInt64(sequence))
    }

    /// The newest tags in the log are the best guess for a current version that has lost its own.
    private func offer(
        _ tags: ProtoTagSet, of name: ObjectName, if applies: (StoredVersion) -> Bool
    ) throws {
        guard lostTags.contains(name), let own = try table.head(name.bucket, name.key),
            applies(own),
            try decode(ProtoObjectHead.self, own.head).tagCount == tags.tags.count,
            retagged.insert(name).inserted
        else { return }
        try BucketChange(change, bucket: name.bucket).setTags(tags, key: name.key, id: own.id)
    }

    /// Takes the size and the number of parts of a multipart body from the parts that are there.
    private func complete(_ version: inout ProtoRestoredVersion, from source: RepairFinding.Source)
        throws -> Bool
    {
        let upload: Data = version.body.multipart.upload
        guard try exists("SELECT 1 FROM layouts WHERE upload = ?1", Array(upload)) else {
            return false
        }
        let parts = try UsageTable(connection: connection, isCounting: false).parts(of: upload)
        if source == .ownerRecords {
            guard !rescue.incomplete.contains("parts") else { return false }
            version.head.etag = try etag(of: upload)
            (version.head.size, version.head.partCount) = (UInt64(parts.bytes), UInt32(parts.count))
        }
        version.body.multipart.partCount = UInt32(parts.count)
        return try ReferenceCheck.isComplete(
            version.body, size: Int64(version.head.size), on: connection)
    }

    private func insert(_ version: ProtoRestoredVersion, key: Data, by bucket: inout BucketChange)
        throws
    {
        try bucket.insert(version, key: key)
        try bucket.finish()
        try claim(version.body)
        try connection.statement("DELETE FROM unclaimed_bodies WHERE body = ?1")
            .bind(1, encode(version.body)).run()
    }

    /// An inline part leaves nothing unclaimed, so ``finish(note:)`` checks it by the object's
    /// ETag.
    private func offer(_ part: ProtoPart, of upload: Data) throws {
        let kind: RangeBodyKind = RangeChange.kind(of: part.body)
        guard rescue.incomplete.contains("parts"),
            try kind == .inline
                ? bodiless.values.joined().contains(where: {
                    $0.body?.multipart.upload == upload
                })
                : !rescue.incomplete.contains("garbage") && isUnclaimed(part.body)
        else { return }
        var value: ProtoPart = part
        value.clearBody()
        try connection.statement("INSERT OR IGNORE INTO parts VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)")
            .bind(1, upload).bind(2, Int64(part.number)).bind(3, Int64(part.size)).bind(
                4, part.etag
            )
            .bind(5, kind.rawValue).bind(6, encode(value)).bind(7, encode(part.body)).run()
        if connection.changeCount > 0 { try claim(part.body) }
    }

    private func takeSettings(of bucket: UInt64, from backup: SQLiteConnection) throws {
        var old: BucketUsage = try UsageTable(connection: backup, isCounting: false).usage(
            of: bucket)
        guard let guessed = try change.usageTable?.usage(of: bucket) else { return }
        if guessed.settings.versioning == .enabled { old.settings.versioning = .enabled }
        if guessed.settings.isLockEnabled { old.settings.isLockEnabled = true }
        old.settings.migration = 0
        old.lastSequence = max(old.lastSequence, guessed.lastSequence)
        try change.usageTable?.save(old)
        guessedSettings[bucket] = true
    }

    private func idOfUnclaimedTags(_ name: ObjectName) throws -> Data {
        try connection.statement("SELECT id FROM tags WHERE bucket = ?1 AND key = ?2")
            .bind(1, RangeSchema.column(name.bucket)).bind(2, name.key).rows { $0.data(0) }
            .first { try table.find(name.bucket, name.key, version: $0) == nil } ?? Data()
    }

    func isUnclaimed(_ body: ProtoBody) throws -> Bool {
        switch body.kind {
        case nil: false
        case .inline: try exists("SELECT 1 FROM unclaimed_bodies WHERE body = ?1", encode(body))
        case .multipart(let multipart):
            try exists("SELECT 1 FROM unclaimed_uploads WHERE upload = ?1", Array(multipart.upload))
        case .chunked(let chunked):
            try !chunked.chunks.isEmpty
                && chunked.chunks.allSatisfy {
                    try $0.id.count == ChunkID.byteCount
                        && exists(
                            "SELECT 1 FROM unclaimed WHERE chunk = ?1", ReferencedChunks.key($0.id))
                }
        }
    }

    private func exists(_ sql: StaticString, _ value: [UInt8]) throws -> Bool {
        let row: SQLiteStatement = try connection.statement(sql).bind(1, value)
        defer { row.reset() }
        return try row.step()
    }
}
