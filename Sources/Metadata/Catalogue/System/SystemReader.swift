import Core
import Foundation
import Messages
import SQLite
import SwiftProtobuf

/// Serves queries about the system range from one committed state.
struct SystemReader {
    let connection: SQLiteConnection

    func runQuery(_ query: ProtoSystemQuery.OneOf_Kind) throws(SQLiteError) -> [UInt8] {
        try connection.statement("BEGIN").run()
        defer { try? connection.statement("COMMIT").run() }
        switch query {
        case .getBucket(let query): return try bucket(query)
        case .listBuckets(let query): return try buckets(query)
        case .getDocuments(let query): return try documents(query)
        case .findDeleted(let query): return try deleted(query)
        case .getIamChanges(let query):
            let changes = try IAMTable(connection: connection).changes(since: query.since)
            return bytes { $0.iamChanges = changes }
        case .getChanges(let query):
            let changes = try changes(since: query.since, nodesOnly: query.nodesOnly)
            return bytes { $0.changes = changes }
        case .getJoinToken(let query): return try joinToken(query.id)
        case .listJoinTokens: return try joinTokens()
        case .listBackups:
            let hasTable =
                try Registers.read(.featureVersion, on: connection) >= FeatureVersion.recovery
            let records = hasTable ? try StoredBackups.read(on: connection) : []
            return bytes { $0.backups.backups = records }
        case .getConversionControl:
            let control = try conversionControl()
            return bytes { $0.conversionControl = control }
        case .getMigration:
            let state = try migrationTables()?.state()
            return bytes { $0.migration = state ?? .init() }
        case .listMigrationBuckets(let query):
            let list = try migrationTables()?.buckets(after: query.after)
            return bytes { $0.migrationBuckets = list ?? .init() }
        case .getMigrationSettings(let query):
            let settings = try migrationTables()?.settings(of: query.bucket)
            return bytes { $0.migrationSettings = settings ?? .init() }
        case .listMigrationFailures(let query):
            let list = try migrationTables()?.failures(after: query.after)
            return bytes { $0.migrationFailures = list ?? .init() }
        case .listTargets:
            let revision = try Registers.read(.targetsRevision, on: connection)
            let targets = try TargetTable(connection: connection, revision: revision).read()
            return bytes { $0.targets.targets = targets }
        case .getDiskMark(let query):
            let hasTable =
                try Registers.read(.featureVersion, on: connection) >= FeatureVersion.recovery
            let mark = hasTable ? try StoredDiskMarks.read(query.node, on: connection) : 0
            return bytes { $0.diskMark = mark }
        case .listAccessKeyUses:
            let uses = try accessKeys(from: 0).filter { $0.lastUsedMs != 0 }.map { key in
                ProtoAccessKeyUse.with { ($0.id, $0.timeMs) = (key.id, key.lastUsedMs) }
            }
            return bytes { $0.accessKeyUses.uses = uses }
        }
    }

    func failure(_ failure: ProtoCatalogueFailure, _ detail: String = "") -> [UInt8] {
        bytes {
            $0.failure = failure
            $0.detail = detail
        }
    }

    private func bytes(_ fill: (inout ProtoSystemResponse) -> Void) -> [UInt8] {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        (try? ProtoSystemResponse.with(fill).serializedBytes()) ?? []
    }

    private func migrationTables() throws(SQLiteError) -> MigrationTables? {
        let revision = try Registers.read(.migrationRevision, on: connection)
        return MigrationTables(connection, revision: revision)
    }

    private func bucket(_ query: ProtoGetBucket) throws(SQLiteError) -> [UInt8] {
        guard let bucket = try StoredBuckets.read(name: query.name, on: connection) else {
            return failure(.noSuchBucket)
        }
        return bytes { $0.bucket = bucket }
    }

    private func buckets(_ query: ProtoListBuckets) throws(SQLiteError) -> [UInt8] {
        let rows: SQLiteStatement
        if !query.owner.isEmpty, query.owner != UserName.builtIn, try hasDocuments() {
            rows = try connection.statement(
                """
                SELECT b.name, b.value FROM user_buckets u CROSS JOIN buckets b ON b.name = u.name
                WHERE u.owner = ?3 AND u.name >= ?1 AND u.name > ?2 ORDER BY u.name
                """
            ).bind(3, query.owner)
        } else {
            rows = try connection.statement(
                "SELECT name, value FROM buckets WHERE name >= ?1 AND name > ?2 ORDER BY name")
        }
        let prefix = Array(query.prefix.utf8)
        rows.bind(1, prefix).bind(2, Data(query.after.utf8))
        defer { rows.reset() }
        let limit = RangeReader.limit(query.limit)
        var list = ProtoBucketList()
        while try rows.step() {
            if !rows.withBytes(0, { ByteOrder.hasPrefix($0, prefix) }) { break }
            let bucket = try decode(ProtoBucket.self, rows.bytes(1))
            guard query.owner.isEmpty || UserName.user(ofOwner: bucket.owner) == query.owner else {
                continue
            }
            if list.buckets.count == limit {
                list.isTruncated = true
                break
            }
            list.buckets.append(bucket)
        }
        return bytes { $0.buckets = list }
    }

    private func deleted(_ query: ProtoFindDeleted) throws(SQLiteError) -> [UInt8] {
        var names = ProtoDeletedNames()
        names.revision = UInt64(try Registers.read(.revision, on: connection))
        if try hasDocuments() {
            let row = try connection.statement("SELECT 1 FROM users WHERE name = ?1 AND is_deleted")
            for name in query.users {
                row.bind(1, name)
                defer { row.reset() }
                if try row.step() { names.users.append(name) }
            }
        }
        let wanted = Set(query.accessKeys)
        let rows = try connection.statement("SELECT DISTINCT id FROM deletions WHERE kind = ?1")
        rows.bind(1, SystemDeletion.accessKey.rawValue)
        defer { rows.reset() }
        while try rows.step() {
            if wanted.contains(rows.text(0)) { names.accessKeys.append(rows.text(0)) }
        }
        if let table = try RevocationTable.open(on: connection) {
            for id in query.accessKeys where try table.first(.accessKey, from: id) == id {
                names.accessKeys.append(id)
            }
            for prefix in query.entities
            where try table.first(.entity, from: prefix)?.hasPrefix(prefix) == true {
                names.entities.append(prefix)
            }
        }
        return bytes { $0.deleted = names }
    }

    // MARK: Documents

    private func hasDocuments() throws(SQLiteError) -> Bool {
        try Registers.read(.featureVersion, on: connection) >= FeatureVersion.recovery
    }

    private func documents(_ query: ProtoGetDocuments) throws(SQLiteError) -> [UInt8] {
        var list = ProtoDocumentList()
        let subject: DocumentSubject
        switch query.subject {
        case .bucket(let id):
            guard let bucket = try StoredBuckets.read(id: id, on: connection) else {
                return failure(.noSuchBucket)
            }
            subject = .bucket(id)
            list.bucket = bucket
            list.revision = bucket.documentsRevision
        case .accessKey(let id):
            let row = try connection.statement("SELECT value FROM access_keys WHERE id = ?1")
            row.bind(1, id)
            defer { row.reset() }
            guard try row.step() else { return failure(.noSuchAccessKey) }
            subject = .accessKey(id)
            list.revision = try decode(ProtoAccessKey.self, row.bytes(0)).policyRevision
        case nil: return failure(.invalidCommand, "the query has no subject")
        }
        list.timeline = UInt64(try Registers.read(.timeline, on: connection))
        if try hasDocuments() { list.documents = try StoredDocuments.read(subject, on: connection) }
        return bytes { $0.documents = list }
    }

    // MARK: Join tokens

    private func joinToken(_ id: Data) throws(SQLiteError) -> [UInt8] {
        guard let token = try JoinTokens(connection: connection).token(id) else {
            return failure(.noSuchJoinToken)
        }
        return bytes { $0.joinToken = token }
    }

    private func joinTokens() throws(SQLiteError) -> [UInt8] {
        let tokens = try JoinTokens(connection: connection).all()
        return bytes { $0.joinTokens.tokens = tokens }
    }

    // MARK: The change feed

    private func changes(since: UInt64, nodesOnly: Bool) throws(SQLiteError) -> ProtoChanges {
        let revision = try Registers.read(.revision, on: connection)
        let forgotten = try Registers.read(.deletionsFrom, on: connection)
        let requested = Int64(clamping: since)
        // A caller that is ahead of this range has its state from another history.
        let isFull = since == 0 || requested < forgotten || requested > revision
        let from = isFull ? 0 : requested
        var changes = ProtoChanges()
        let cluster = try connection.statement("SELECT value FROM cluster WHERE revision > ?1")
        cluster.bind(1, from)
        if try cluster.step() { changes = try decode(ProtoChanges.self, cluster.bytes(0)) }
        cluster.reset()
        changes.revision = UInt64(revision)
        changes.isFull = isFull
        changes.epoch = UInt64(try Registers.read(.epoch, on: connection))
        changes.timeline = UInt64(try Registers.read(.timeline, on: connection))
        changes.featureVersion = UInt32(max(1, try Registers.read(.featureVersion, on: connection)))
        if changes.featureVersion >= FeatureVersion.recovery {
            changes.hold = try StoredHold.read(on: connection)
            changes.censusRequest = UInt64(try Registers.read(.censusRequest, on: connection))
            changes.censusAlarm = UInt64(try Registers.read(.censusAlarm, on: connection))
        }
        changes.iamRevision = UInt64(try Registers.read(.iamRevision, on: connection))
        changes.targetsRevision = UInt64(try Registers.read(.targetsRevision, on: connection))
        changes.migrationRevision = UInt64(try Registers.read(.migrationRevision, on: connection))
        // Fast path: every node polls every second, and no row is newer than the range's revision.
        if from == revision, !isFull { return changes }
        if try Registers.read(.rangesRevision, on: connection) > from {
            let rows = try connection.statement("SELECT value FROM ranges ORDER BY range")
            while try rows.step() {
                changes.ranges.append(try decode(ProtoRangeBounds.self, rows.bytes(0)))
            }
        }
        changes.nodes = try values(
            "SELECT value FROM nodes WHERE revision > ?1 ORDER BY revision, id", from: from)
        if nodesOnly { return changes }
        try addRows(to: &changes, from: from)
        if !isFull { try addDeletions(to: &changes, from: from) }
        return changes
    }

    /// Assigns each list once: appending to a field of `ProtoChanges` copies the whole array.
    private func addRows(to changes: inout ProtoChanges, from: Int64) throws(SQLiteError) {
        let rows = try connection.statement(
            """
            SELECT partition, nodes, next FROM partitions
            WHERE revision > ?1 ORDER BY revision, partition
            """)
        rows.bind(1, from)
        var partitions: [ProtoPartitionNodes] = []
        while try rows.step() {
            partitions.append(
                .with {
                    $0.partition = UInt32(truncatingIfNeeded: rows.integer(0))
                    $0.nodes = Self.ids(rows.bytes(1))
                    $0.next = Self.ids(rows.bytes(2))
                })
        }
        changes.partitions = partitions
        changes.buckets = try values(
            "SELECT value FROM buckets WHERE revision > ?1 ORDER BY revision, name", from: from)
        if changes.featureVersion >= FeatureVersion.recovery {
            changes.users = try values(
                "SELECT value FROM users WHERE revision > ?1 AND NOT is_deleted ORDER BY revision",
                from: from)
        }
        // The last use changes without a revision, so a follower's copy would be stale.
        changes.accessKeys = try accessKeys(from: from).map { key in
            var key = key
            key.lastUsedMs = 0
            return key
        }
    }

    private func accessKeys(from: Int64) throws(SQLiteError) -> [ProtoAccessKey] {
        try values(
            "SELECT value FROM access_keys WHERE revision > ?1 ORDER BY revision, id", from: from)
    }

    private func values<Value: SwiftProtobuf.Message>(
        _ sql: StaticString, from: Int64
    ) throws(SQLiteError) -> [Value] {
        let rows = try connection.statement(sql)
        rows.bind(1, from)
        var values: [Value] = []
        while try rows.step() { values.append(try decode(Value.self, rows.bytes(0))) }
        return values
    }

    private func addDeletions(to changes: inout ProtoChanges, from: Int64) throws(SQLiteError) {
        let rows = try connection.statement(
            "SELECT kind, id FROM deletions WHERE revision > ?1 ORDER BY revision")
        rows.bind(1, from)
        // A key or user that was created again after its deletion is not reported as deleted.
        let present = Set(changes.accessKeys.map(\.id))
        let presentUsers = Set(changes.users.map(\.name))
        var (buckets, keys, users): ([UInt64], [String], [String]) = ([], [], [])
        while try rows.step() {
            switch SystemDeletion(rawValue: rows.integer(0)) {
            case .bucket:
                let id = rows.bytes(1).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
                buckets.append(id)
            case .accessKey:
                let id = rows.text(1)
                if !present.contains(id) { keys.append(id) }
            case .user:
                let name = rows.text(1)
                if !presentUsers.contains(name) { users.append(name) }
            case nil: throw SQLiteError.damage("an unknown kind of deletion")
            }
        }
        (changes.deletedBuckets, changes.deletedAccessKeys) = (buckets, keys)
        changes.deletedUsers = users
    }

    static func ids(_ bytes: [UInt8]) -> [Data] {
        stride(from: 0, to: bytes.count, by: NodeID.byteCount).map {
            Data(bytes[$0..<min(bytes.count, $0 + NodeID.byteCount)])
        }
    }
}
