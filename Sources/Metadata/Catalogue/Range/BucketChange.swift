import Core
import Foundation
import Messages
import SQLite

/// Applies one command to the versions of one bucket. It reads the bucket's row once, and keeps
/// usage, tags and the garbage queue in step with each row that it adds, moves or removes.
///
/// Before feature version 3 a head is stored as it was proposed, so an old one may claim any id or
/// tags. That must not stop the replicas, so no insert here fails on a conflict.
struct BucketChange {
    let range: RangeChange
    let bucket: UInt64
    let table: VersionTable
    /// `nil` before feature version 3.
    private(set) var usage: BucketUsage?
    let settings: ProtoBucketSettings
    /// ChunkIDs that ``finish()`` queues.
    var garbage: [UInt8] = []
    /// The bucket's undo history, once this change has touched it. ``finish()`` saves it.
    var changedHistory: ProtoHistory?
    private var isChanged = false

    private var connection: SQLiteConnection { range.connection }
    private var writer: StoreWriter { range.writer }

    init(_ range: RangeChange, bucket: UInt64) throws(SQLiteError) {
        self.range = range
        self.bucket = bucket
        let usage = try range.usageTable?.usage(of: bucket)
        self.usage = usage
        settings = usage?.settings ?? ProtoBucketSettings()
        table = VersionTable(connection: range.connection, hasVersions: usage != nil)
    }

    func finish() throws(SQLiteError) {
        if isChanged, let usage { try range.usageTable?.save(usage) }
        try range.queueGarbage(chunks: garbage)
        if let changedHistory { try range.histories.save(changedHistory) }
    }

    mutating func count(_ change: BucketUsage.Change) {
        usage?.add(change)
        isChanged = true
    }

    /// Refuses a proposer whose clock is far ahead, but only in a bucket with object lock:
    /// elsewhere a leader whose clock is behind must not stop writes.
    var clockRefusal: RangeResult? {
        guard settings.isLockEnabled, range.clocks.isProposerFarAhead else { return nil }
        let seconds = (range.clocks.proposer - range.clocks.leader) / 1000
        return RangeResult(
            .clockAhead, "the gateway's clock is \(seconds) s ahead of the coordinator's")
    }

    // MARK: Reading

    /// - Parameter version: `nil` for the current version, which may be a delete marker.
    func find(_ key: Data, version: Data? = nil) throws(SQLiteError) -> StoredVersion? {
        guard settings.versioning == .never else {
            return try table.find(bucket, key, version: version)
        }
        return version?.isEmpty == false ? nil : try table.head(bucket, key)
    }

    /// What a new version or delete marker replaces: the null version, unless it gets an id.
    func replaced(under current: StoredVersion?) throws(SQLiteError) -> StoredVersion? {
        guard let current, settings.versioning != .enabled else { return nil }
        if current.id.isEmpty || settings.versioning == .never { return current }
        return try table.row(bucket, current.key, id: Data())
    }

    // MARK: Adding

    /// Gives a new version or delete marker its id and its place in the order.
    mutating func assignVersionID(_ head: inout ProtoObjectHead) {
        (head.version, head.nullSequence) = (Data(), 0)
        if head.hasOrigin || head.hasReplication,
            writer.featureVersion >= FeatureVersion.interoperability
        {
            head.clearOrigin()
            head.clearReplication()
        }
        guard settings.versioning != .never || recordsChanges, let last = usage?.lastSequence
        else { return }
        let next =
            settings.isReplicated
            ? HybridClock.next(after: last, at: range.clocks, random: range.random) : last + 1
        usage?.lastSequence = next
        if settings.versioning == .enabled {
            head.version = Data(VersionID(sequence: UInt64(next), random: range.random).bytes)
        } else {
            head.nullSequence = UInt64(next)
        }
    }

    /// Keeps a migration from undoing what a client does in this command.
    mutating func recordLocalChange(
        _ key: Data, overriding scope: ImportTables.Scope
    ) throws(SQLiteError) {
        guard recordsChanges else { return }
        try range.imports.record(bucket, key, overriding: scope)
        guard let left = usage?.settings.pastMigration.changesLeft, left > 0 else { return }
        usage?.settings.pastMigration.changesLeft = left - 1
        isChanged = true
    }

    /// Orders later local versions after a replica.
    mutating func noteReplica(sequence: UInt64) {
        let last = max(usage?.lastSequence ?? 0, Int64(clamping: sequence))
        usage?.lastSequence = last
        usage?.settings.isReplicated = true
        isChanged = true
    }

    /// Makes the current version noncurrent, and discards `replaced`, before a new version is
    /// added. The caller then replaces or deletes the row of `heads`.
    mutating func supersede(
        _ current: StoredVersion?, replacing replaced: LockRules.Removable?,
        as cause: ProtoRemovalCause = .overwritten
    ) throws(SQLiteError) {
        if let replaced {
            try discard(replaced, as: cause)
            if !replaced.version.isInHeads { try deleteRow(of: replaced.version) }
        }
        guard let current, current.position != replaced?.version.position else { return }
        let since = max(1, range.clocks.later)
        guard current.isInHeads else { return try setNoncurrent(since, of: current) }
        try statement(
            """
            INSERT OR REPLACE INTO versions (
                bucket, key, position, id, noncurrent, size, modified, etag, checksum, kind,
                body_row, head, body
            ) SELECT bucket, key, ?3, ?4, ?5, size, modified, etag, checksum, kind, body_row, head,
                body
            FROM heads WHERE bucket = ?1 AND key = ?2 AND version = 0
            """, current.key
        ).bind(3, current.sortPosition).bind(4, current.id).bind(5, since).run()
        count(.current(current.key, size: current.size, count: -1))
        count(.noncurrent(size: current.size, count: 1))
    }

    /// - Parameter stored: The serialized head.
    mutating func insertHead(
        _ head: ProtoObjectHead, stored: [UInt8], key: Data, body: ProtoBody
    ) throws(SQLiteError) {
        let insert = try statement(
            """
            INSERT OR REPLACE INTO heads (
                bucket, key, version, size, modified, etag, checksum, kind, body_row, head, body
            ) VALUES (?1, ?2, 0, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)
            """, key)
        try insertObject(by: insert, head, stored: stored, body: body)
        count(.current(key, size: Int64(head.size), count: 1))
    }

    /// Binds the parameters 3 to 10, which `heads` and `versions` share, and runs the statement.
    func insertObject(
        by insert: SQLiteStatement, _ head: ProtoObjectHead, stored: [UInt8], body: ProtoBody
    ) throws(SQLiteError) {
        let bytes = encode(body)
        let kind = RangeChange.kind(of: body)
        let isShort = kind != .inline && bytes.count <= CatalogueLimits.bodyInHeadBytesMax
        let checksum =
            Int64(head.checksum.algorithm.rawValue) << 1 | (head.checksum.isComposite ? 1 : 0)
        insert.bind(3, Int64(head.size)).bind(4, head.modifiedMs).bind(5, head.etag)
            .bind(6, checksum).bind(7, kind.rawValue).bind(9, dated(stored))
        if isShort {
            insert.bindNull(8).bind(10, bytes)
        } else {
            insert.bind(8, writer.registers.next(.lastBody)).bindNull(10)
        }
        try insert.run()
        if !isShort {
            try connection.statement("INSERT INTO bodies (row, body) VALUES (?1, ?2)")
                .bind(1, writer.registers[.lastBody]).bind(2, bytes).run()
        }
        writer.registers[.objectCount] += 1
        writer.registers[.objectBytes] += Int64(head.size)
    }

    /// - Returns: The id of the new delete marker.
    mutating func insertMarker(
        _ key: Data, over current: StoredVersion?, replacing replaced: LockRules.Removable?,
        owner: String, as kind: ProtoChangeKind
    ) throws(SQLiteError) -> Data {
        var head = ProtoObjectHead()
        head.modifiedMs = range.time
        if !owner.isEmpty { head.access.owner = owner }
        assignVersionID(&head)
        try log(kind, key: key, head: &head, tags: ProtoTagSet())
        try supersede(current, replacing: replaced, as: kind == .expireMarker ? .expired : .deleted)
        if let current, current.isInHeads { try deleteRow(of: current) }
        let position = StoredVersion.position(sequence: UInt64(usage?.lastSequence ?? 0))
        try insertMarkerRow(head, key: key, position: position)
        try recordLocalWrite(key)
        return head.version
    }

    mutating func insertMarkerRow(
        _ head: ProtoObjectHead, key: Data, position: Int64, noncurrent: Int64 = 0
    ) throws(SQLiteError) {
        try statement(
            """
            INSERT OR REPLACE INTO versions (
                bucket, key, position, id, noncurrent, size, modified, etag, checksum, kind, head
            ) VALUES (?1, ?2, ?3, ?4, ?8, 0, ?5, '', 0, ?6, ?7)
            """, key
        ).bind(3, position).bind(4, head.version).bind(5, head.modifiedMs)
            .bind(6, RangeBodyKind.marker.rawValue).bind(7, dated(encode(head)))
            .bind(8, noncurrent).run()
        count(.markers(1))
    }

    // MARK: Changing

    /// A client's change. During a migration, the version stops following the source.
    func update(
        _ version: StoredVersion, as kind: ProtoChangeKind, head: ProtoObjectHead, modified: Int64
    ) throws(SQLiteError) {
        var head = head
        let needsTags = (settings.hasConsumers_p || settings.hasFormerRules_p) && head.tagCount > 0
        let tags = needsTags ? try table.tags(bucket, version.key, id: version.id) : ProtoTagSet()
        try log(kind, key: version.key, head: &head, tags: tags)
        if recordsChanges, version.isImported { try detach(version, head: &head) }
        try updateRow(version, head: head, modified: modified)
    }

    func updateRow(_ version: StoredVersion, head: ProtoObjectHead, modified: Int64)
        throws(SQLiteError)
    {
        let sql: StaticString =
            version.isInHeads
            ? """
            UPDATE heads SET modified = ?4, head = ?5
            WHERE bucket = ?1 AND key = ?2 AND version = ?3
            """
            : """
            UPDATE versions SET modified = ?4, head = ?5
            WHERE bucket = ?1 AND key = ?2 AND position = ?3
            """
        try statement(sql, version.key).bind(3, version.position).bind(4, modified)
            .bind(5, encode(head)).run()
    }

    /// The caller keeps the head's count of tags in step.
    func setTags(_ tags: ProtoTagSet, key: Data, id: Data) throws(SQLiteError) {
        if tags.tags.isEmpty {
            try statement("DELETE FROM tags WHERE bucket = ?1 AND key = ?2 AND id = ?3", key)
                .bind(3, id).run()
        } else {
            try statement(
                "INSERT OR REPLACE INTO tags (bucket, key, id, value) VALUES (?1, ?2, ?3, ?4)", key
            ).bind(3, id).bind(4, encode(tags)).run()
        }
    }

    // MARK: Removing

    /// Removes a version from the bucket. If it was current, the next one becomes current.
    ///
    /// - Parameter cause: Without one, the version does not enter the undo history.
    mutating func remove(
        _ removable: LockRules.Removable, as cause: ProtoRemovalCause = .unknown
    ) throws(SQLiteError) {
        let version = removable.version
        try discard(removable, as: cause)
        try deleteRow(of: version)
        if version.isCurrent, settings.versioning != .never { try promoteNewest(version.key) }
    }

    /// Makes the first row of `versions` current. The key has no row in `heads`.
    mutating func promoteNewest(_ key: Data) throws(SQLiteError) {
        guard let next = try table.next(bucket, key, after: 0) else { return }
        if next.isMarker { return try setNoncurrent(0, of: next) }
        try statement(
            """
            INSERT OR REPLACE INTO heads (
                bucket, key, version, size, modified, etag, checksum, kind, body_row, head, body
            ) SELECT bucket, key, 0, size, modified, etag, checksum, kind, body_row, head, body
            FROM versions WHERE bucket = ?1 AND key = ?2 AND position = ?3
            """, next.key
        ).bind(3, next.position).run()
        try deleteRow(of: next)
        count(.noncurrent(size: next.size, count: -1))
        count(.current(next.key, size: next.size, count: 1))
    }

    /// Drops all that a version owns but its row: body, tags, damage record and usage. The undo
    /// history takes over the body, unless that is known to be unreadable.
    private mutating func discard(
        _ removable: LockRules.Removable, as cause: ProtoRemovalCause
    ) throws(SQLiteError) {
        let old = removable.version
        func address() -> ProtoBodyAddress {
            ProtoBodyAddress(bucket: old.bucket, key: old.key, version: old.id)
        }
        let kept = try keep(old, as: cause, body: try range.isUnreadable(address()) ? .lost : .held)
        try range.imports.removeAlias(of: old)
        if old.isMarker { return count(.markers(-1)) }
        count(
            old.isInHeads
                ? .current(old.key, size: old.size, count: -1)
                : .noncurrent(size: old.size, count: -1))
        writer.registers[.objectCount] -= 1
        writer.registers[.objectBytes] -= old.size
        try range.removeDamage(of: address())
        if old.state.tagCount > 0 { try setTags(ProtoTagSet(), key: old.key, id: old.id) }
        if kept?.body == .held { return }
        if old.kind != .inline {
            switch try table.body(of: old).kind {
            case .chunked(let chunked):
                for chunk in chunked.chunks { garbage += chunk.id }
                range.countPinned(bytes: old.size)
            case .multipart(let multipart): try range.queueGarbage(upload: multipart.upload)
            case .inline, nil: break
            }
        }
        if let row = old.bodyRow {
            try connection.statement("DELETE FROM bodies WHERE row = ?1").bind(1, row).run()
        }
    }

    // MARK: Rows

    func deleteRow(of version: StoredVersion) throws(SQLiteError) {
        let sql: StaticString =
            version.isInHeads
            ? "DELETE FROM heads WHERE bucket = ?1 AND key = ?2 AND version = ?3"
            : "DELETE FROM versions WHERE bucket = ?1 AND key = ?2 AND position = ?3"
        try statement(sql, version.key).bind(3, version.position).run()
    }

    private func setNoncurrent(_ since: Int64, of marker: StoredVersion) throws(SQLiteError) {
        try statement(
            "UPDATE versions SET noncurrent = ?4 WHERE bucket = ?1 AND key = ?2 AND position = ?3",
            marker.key
        ).bind(3, marker.position).bind(4, since).run()
    }

    func statement(_ sql: StaticString, _ key: Data) throws(SQLiteError) -> SQLiteStatement {
        try connection.statement(sql).bind(1, RangeSchema.column(bucket)).bind(2, key)
    }
}
