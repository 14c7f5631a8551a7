import Core
import Foundation
import Messages
import SQLite

/// Serves queries about a data range from one committed state.
struct RangeReader {
    let connection: SQLiteConnection

    func runQuery(_ query: ProtoRangeQuery.OneOf_Kind) throws(SQLiteError) -> [UInt8] {
        // One statement sees one state by itself; several need a transaction around them.
        if case .getObject(let query) = query, let found = try currentObject(query) { return found }
        let ownsTransaction = !connection.isInTransaction
        if ownsTransaction { try connection.statement("BEGIN").run() }
        defer { if ownsTransaction { try? connection.statement("COMMIT").run() } }
        switch query {
        case .getObject(let query): return try object(query)
        case .listVersions(let query): return try versions(query)
        case .getBucketSettings(let query): return try settings(query)
        case .listObjects(let query): return try objects(query)
        case .getUpload(let query): return try upload(query)
        case .listParts(let query): return try parts(query)
        case .readParts(let query): return try parts(query)
        case .listUploads(let query): return try uploads(query)
        case .listGarbage(let query): return try garbage(query)
        case .listRepairs(let query): return try repairs(query)
        case .listFences(let query): return try fences(query)
        case .usage: return try usage()
        case .findUnreferenced(let query): return try findUnreferenced(query)
        case .listStaleUploads(let query): return try staleUploads(query)
        case .listPins: return try pins()
        case .walk(let query):
            let page = try RangeWalk.page(query, on: connection)
            return Self.bytes { $0.page = page }
        case .walkConversion(let task):
            let page = try RangeWalk.page(of: task, on: connection)
            return Self.bytes { $0.conversionPage = page }
        case .getConversionQueue(let query):
            let queue = try ConversionTables(connection: connection).queue(query)
            return Self.bytes { $0.conversionQueue = queue }
        case .findOverrides(let query): return try overrides(query)
        case .listChangedKeys(let query): return try changedKeys(query)
        case .listConsumers(let query): return try consumers(query)
        case .readChanges(let query): return try changes(query)
        case .getConsumerDocument(let query): return try document(query)
        case .getReplicationItem(let query): return try item(query)
        case .getCensus: return try census()
        case .listDamaged(let query): return try damaged(query)
        case .findQueued(let query): return try queued(query)
        case .getBucketUsage(let query): return try usage(query)
        case .checkQuota(let query): return try checkQuota(query)
        case .getHistory(let id): return try history(of: id)
        case .listHistories(let query): return try histories(query)
        case .getHistoryTotals: return try historyTotals()
        case .listRemoved(let query): return try removed(query)
        case .planUndo(let query): return try plan(query)
        }
    }

    static func failure(_ failure: ProtoCatalogueFailure, _ detail: String = "") -> [UInt8] {
        bytes {
            $0.failure = failure
            $0.detail = detail
        }
    }

    static func bytes(_ fill: (inout ProtoRangeResponse) -> Void) -> [UInt8] {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        (try? ProtoRangeResponse.with(fill).serializedBytes()) ?? []
    }

    /// A fenced bucket is empty, so only a query that found nothing needs to check for the fence.
    func missing(
        _ failure: ProtoCatalogueFailure, in bucket: UInt64
    ) throws(SQLiteError) -> [UInt8] {
        Self.failure(try isFenced(bucket) ? .noSuchBucket : failure)
    }

    func isFenced(_ bucket: UInt64) throws(SQLiteError) -> Bool {
        let row = try connection.statement("SELECT 1 FROM fences WHERE bucket = ?1")
        row.bind(1, RangeSchema.column(bucket))
        defer { row.reset() }
        return try row.step()
    }

    // MARK: Objects

    private func objects(_ query: ProtoListObjects) throws(SQLiteError) -> [UInt8] {
        var scan = KeyScan(
            prefix: Array(query.prefix), delimiter: Array(query.delimiter),
            limit: min(Int(query.limit), CatalogueLimits.entriesPerResponseMax))
        var list = ProtoWriter(capacity: scan.limit * 96 + 64)
        var groups = ProtoWriter()
        var last: [UInt8] = []
        var row = ProtoWriter(capacity: 256)
        try scan.run(from: scan.start(after: Array(query.after))) {
            (key: [UInt8]) throws(SQLiteError) -> SQLiteStatement in
            try connection.statement(
                """
                SELECT key, size, etag, modified, checksum, head FROM heads
                WHERE bucket = ?1 AND key >= ?2 ORDER BY key
                """
            ).bind(1, RangeSchema.column(query.bucket)).bind(2, key)
        } entry: { found throws(SQLiteError) in
            row.clear()
            found.withBytes(0) {
                row.blob(1, $0)
                last.replaceSubrange(0..<last.count, with: $0)
            }
            row.number(2, UInt64(bitPattern: found.integer(1)))
            found.withBytes(2) { row.blob(3, $0) }
            row.number(4, UInt64(bitPattern: found.integer(3)))
            let checksum = UInt64(bitPattern: found.integer(4))
            row.number(5, checksum >> 1)
            row.number(6, checksum & 1)
            if query.withOwners {
                let head = try decodeFields(ProtoHeadOwner.self, found.bytes(5))
                row.blob(7, Array(head.access.owner.utf8))
            }
            row.blob(8, Array(try found.storageClass(inHead: 5).utf8))
            list.message(1, row.bytes)
        } commonPrefix: { prefix in
            groups.message(2, prefix)
            last = prefix
        }
        if scan.entryCount == 0, try isFenced(query.bucket) { return Self.failure(.noSuchBucket) }
        list.append(groups)
        if scan.isTruncated {
            list.number(3, 1)
            list.blob(4, last)
        }
        var response = ProtoWriter(capacity: list.bytes.count + 8)
        response.message(4, list.bytes)
        return response.bytes
    }

    // MARK: Queues

    private func repairs(_ query: ProtoListRepairs) throws(SQLiteError) -> [UInt8] {
        let rows = try connection.statement(
            "SELECT row, chunk, node FROM repairs WHERE row > ?1 ORDER BY row LIMIT ?2")
        rows.bind(1, Int64(clamping: query.afterRow)).bind(2, Self.limit(query.limit))
        let referenced = ReferencedChunks(connection: connection)
        let isIndexed = try hasCensusTables
        var list = ProtoRepairList()
        while try rows.step() {
            var row = ProtoRepairRow()
            row.row = try rows.unsigned(0)
            row.chunk = rows.data(1)
            row.node = rows.data(2)
            if let chunk = ChunkID(bytes: row.chunk) {
                row.isUnreferenced = try !referenced.contains(chunk)
            }
            if isIndexed, try isOutdated(row) { row.isUnreferenced = true }
            list.rows.append(row)
        }
        return Self.bytes { $0.repairs = list }
    }

    private func fences(_ query: ProtoListFences) throws(SQLiteError) -> [UInt8] {
        let rows = try connection.statement(
            "SELECT bucket FROM fences WHERE is_confirmed = 0 ORDER BY bucket LIMIT ?1")
        rows.bind(1, Self.limit(query.limit))
        var list = ProtoFenceList()
        while try rows.step() { list.buckets.append(RangeSchema.bucket(rows.integer(0))) }
        return Self.bytes { $0.fences = list }
    }

    private func findUnreferenced(_ query: ProtoFindUnreferenced) throws(SQLiteError) -> [UInt8] {
        let ids = query.chunks.compactMap { ChunkID(bytes: $0) }
        guard ids.count == query.chunks.count, ids.count <= CatalogueLimits.entriesPerResponseMax
        else { return Self.failure(.invalidCommand, "at most 1,000 chunks, of 16 bytes each") }
        let fence = try Registers.read(.sweepFence, on: connection)
        let referenced = ReferencedChunks(connection: connection)
        var found = ProtoUnreferencedChunks()
        found.fenceS = UInt32(clamping: fence)
        for (id, bytes) in zip(ids, query.chunks)
        where query.ignoresFence || Int64(id.createdSeconds) < fence {
            if try !referenced.contains(id) { found.chunks.append(bytes) }
        }
        return Self.bytes { $0.unreferenced = found }
    }

    private func usage() throws(SQLiteError) -> [UInt8] {
        func read(_ name: Registers.Name) throws(SQLiteError) -> UInt64 {
            UInt64(clamping: try Registers.read(name, on: connection))
        }
        var usage = ProtoRangeUsageFound()
        usage.objectCount = try read(.objectCount)
        usage.objectBytes = try read(.objectBytes)
        usage.uploadCount = try read(.uploadCount)
        usage.garbageCount = try read(.garbageCount)
        usage.repairCount = try read(.repairCount)
        usage.sweepFenceS = UInt32(clamping: try read(.sweepFence))
        usage.isCounting = try read(.isCountingUsage) != 0
        return Self.bytes { $0.usage = usage }
    }

    /// The requested page size, capped; 0 requests the maximum.
    static func limit(_ limit: UInt32) -> Int {
        limit == 0
            ? CatalogueLimits.entriesPerResponseMax
            : min(Int(limit), CatalogueLimits.entriesPerResponseMax)
    }
}
