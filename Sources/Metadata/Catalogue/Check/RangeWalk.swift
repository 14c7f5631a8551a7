import Core
import Foundation
import Messages
import SQLite

/// One page of a walk over a range: the parts of uploads in progress, then the versions of the
/// objects and their parts. A page may end inside an object or a body, so its size does not depend
/// on theirs. With a scope, it describes the uploads and versions of one bucket instead of bodies.
///
/// Each page sees one committed state. A walk sees every version that exists throughout it, also
/// one that moves between `heads` and `versions`: the cursor has its
/// ``StoredVersion/sortPosition``.
struct RangeWalk {
    private let connection: SQLiteConnection
    private let table: VersionTable
    private let query: ProtoWalkObjects
    /// `nil` while nothing is recorded.
    private let damaged: DamagedTable?
    /// Limits the walk to a bucket or a key, and its entries to the chunks that need conversion.
    private var task: ProtoConversionTask?
    private var codesSmallChunks = false
    private var examinedBytes: UInt64 = 0
    private var page = ProtoWalkPage()
    private var isPastUploads: Bool
    /// Of the version that is being visited.
    private var order: Int64 = 0
    private var rowsLeft: Int
    private var chunksLeft: Int
    private var contentBytesLeft: Int
    private var responseBytesLeft = CatalogueLimits.walkBytesPerResponseMax

    static func page(
        _ query: ProtoWalkObjects, on connection: SQLiteConnection
    ) throws(SQLiteError) -> ProtoWalkPage {
        var walk = try RangeWalk(query, connection)
        if !walk.isPastUploads, !query.scope.skipsUploads { try walk.uploads() }
        if !walk.page.hasNext, !query.scope.skipsVersions, !query.from.isPastObjects {
            try connection.readingAhead { () throws(SQLiteError) in try walk.objects() }
        }
        if !walk.page.hasNext, query.withRemoved, try HistoryState(on: connection).exists {
            try connection.readingAhead { () throws(SQLiteError) in try walk.removedVersions() }
        }
        return walk.page
    }

    static func page(
        of task: ProtoConversionTask, on connection: SQLiteConnection
    ) throws(SQLiteError) -> ProtoConversionPage {
        var query = ProtoWalkObjects()
        (query.from, query.withBodies, query.skipsInline) = (task.cursor, true, true)
        if !task.hasCursor {
            query.from.address = ProtoBodyAddress(bucket: task.bucket, key: task.key)
        }
        query.from.isPastUploads = true
        var walk = try RangeWalk(query, connection)
        walk.task = task
        walk.codesSmallChunks =
            try Registers.read(.featureVersion, on: connection) >= FeatureVersion.integrity
        try connection.readingAhead { () throws(SQLiteError) in try walk.objects() }
        var page = ProtoConversionPage()
        (page.entries, page.examinedBytes) = (walk.page.entries, walk.examinedBytes)
        if walk.page.hasNext { page.next = walk.page.next }
        return page
    }

    private init(_ query: ProtoWalkObjects, _ connection: SQLiteConnection) throws(SQLiteError) {
        self.connection = connection
        self.query = query
        table = VersionTable(connection: connection, hasVersions: try connection.hasVersions())
        let hasDamage = try Registers.read(.damagedCount, on: connection) > 0
        damaged = hasDamage ? DamagedTable(connection: connection) : nil
        isPastUploads = query.from.isPastUploads
        rowsLeft = RangeReader.limit(query.limit)
        chunksLeft = rowsLeft
        contentBytesLeft = query.bytesMax == 0 ? .max : Int(clamping: query.bytesMax)
    }

    private var isFull: Bool {
        rowsLeft <= 0 || chunksLeft <= 0 || contentBytesLeft <= 0 || responseBytesLeft <= 0
            || task != nil && page.entries.count >= ConversionLimits.chunksPerPageMax
    }

    private mutating func stop(at address: ProtoBodyAddress, chunk: Int) {
        var next = ProtoWalkCursor()
        (next.isPastUploads, next.address, next.chunk) = (isPastUploads, address, UInt32(chunk))
        (next.versionOrder, next.isPastObjects) = (order, address.removed != 0)
        page.next = next
    }

    /// The cursor, or the beginning of the scope if that comes later.
    private func withinScope(_ cursor: ProtoWalkCursor) -> ProtoWalkCursor {
        let from = cursor.address
        let scope = query.scope
        let isBefore =
            from.bucket == scope.bucket
            ? from.key.lexicographicallyPrecedes(scope.prefix) : from.bucket < scope.bucket
        guard isBefore else { return cursor }
        return .with { $0.address = ProtoBodyAddress(bucket: scope.bucket, key: scope.prefix) }
    }

    private func isBeyondScope(_ address: ProtoBodyAddress) -> Bool {
        if let task {
            return address.bucket != task.bucket || !task.key.isEmpty && address.key != task.key
        }
        return query.hasScope
            && (address.bucket != query.scope.bucket
                || !address.key.starts(with: query.scope.prefix))
    }

    /// The part and chunk at which the page begins within this object or upload.
    private func start(of address: ProtoBodyAddress) -> (part: UInt32, chunk: Int) {
        let from = query.from.address
        let isSame =
            from.bucket == address.bucket && from.key == address.key
            && from.upload == address.upload && from.version == address.version
            && from.removed == address.removed
        return isSame ? (from.part, Int(query.from.chunk)) : (0, 0)
    }

    private mutating func uploads() throws(SQLiteError) {
        let rows = try connection.statement(
            """
            SELECT bucket, key, upload, value FROM uploads
            WHERE (bucket, key, upload) >= (?1, ?2, ?3) ORDER BY bucket, key, upload
            """)
        let from = withinScope(query.from).address
        rows.bind(1, RangeSchema.column(from.bucket)).bind(2, from.key).bind(3, from.upload)
        defer { rows.reset() }
        while !page.hasNext, try rows.step() {
            var address = ProtoBodyAddress()
            address.bucket = RangeSchema.bucket(rows.integer(0))
            (address.key, address.upload) = (rows.data(1), rows.data(2))
            if isBeyondScope(address) { return }
            if isFull { return stop(at: address, chunk: 0) }
            if query.hasScope {
                var upload = ProtoWalkUpload()
                (upload.key, upload.upload) = (address.key, address.upload)
                upload.initiatedMs = try decode(ProtoUpload.self, rows.bytes(3)).initiatedMs
                responseBytesLeft -= address.key.count
                page.uploads.append(upload)
            } else {
                try parts(of: address.upload, at: address, modified: nil)
            }
            rowsLeft -= 1
        }
    }

    private mutating func objects() throws(SQLiteError) {
        let from = withinScope(isPastUploads ? query.from : ProtoWalkCursor())
        isPastUploads = true
        let rows = try versionRows(from: from)
        defer { rows.reset() }
        while !page.hasNext, try rows.step() {
            let version = try StoredVersion(
                row: rows, bucket: RangeSchema.bucket(rows.integer(9)), key: rows.data(10),
                decodesState: table.hasVersions)
            let address = ProtoBodyAddress(
                bucket: version.bucket, key: version.key, version: version.id)
            if isBeyondScope(address) { return }
            order = version.sortPosition
            let isFirstKey =
                address.bucket == from.address.bucket && address.key == from.address.key
            if isFirstKey, order < from.versionOrder { continue }
            if isFull { return stop(at: address, chunk: 0) }
            if query.hasScope {
                try describe(version)
            } else if !version.isMarker {
                try bodies(of: version, at: address)
            }
            rowsLeft -= 1
        }
    }

    /// These come last, so that a version that is removed during the walk is not missed.
    private mutating func removedVersions() throws(SQLiteError) {
        let from = query.from.isPastObjects ? query.from.address : ProtoBodyAddress()
        let rows = try connection.statement(
            "SELECT * FROM removed WHERE (history, number) >= (?1, ?2) ORDER BY history, number")
        rows.bind(1, RangeSchema.column(from.bucket)).bind(2, from.removed)
        defer { rows.reset() }
        while !page.hasNext, try rows.step() {
            let removed = try RemovedVersion(row: rows)
            let address = removed.address(in: .with { $0.id = removed.version.bucket })
            if isFull { return stop(at: address, chunk: 0) }
            if removed.holdsObject { try bodies(of: removed.version, at: address) }
            rowsLeft -= 1
        }
    }

    /// Merges both tables by their primary keys. A key's row of `heads` is its newest version.
    private func versionRows(from: ProtoWalkCursor) throws(SQLiteError) -> SQLiteStatement {
        let rows: SQLiteStatement
        if table.hasVersions, !query.scope.latestOnly {
            rows = try connection.statement(
                """
                SELECT version, 0, size, modified, etag, kind, body_row, head, body, bucket, key
                FROM heads WHERE (bucket, key) >= (?1, ?2)
                UNION ALL
                SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
                    bucket, key
                FROM versions WHERE (bucket, key, position) >= (?1, ?2, ?3)
                ORDER BY 10, 11, 1
                """
            ).bind(3, from.versionOrder)
        } else {
            rows = try connection.statement(
                """
                SELECT version, 0, size, modified, etag, kind, body_row, head, body, bucket, key
                FROM heads WHERE (bucket, key) >= (?1, ?2) ORDER BY bucket, key
                """)
        }
        return rows.bind(1, RangeSchema.column(from.address.bucket)).bind(2, from.address.key)
    }

    private mutating func describe(_ version: StoredVersion) throws(SQLiteError) {
        var found = ProtoWalkVersion()
        (found.key, found.version) = (version.key, version.id)
        (found.isLatest, found.isDeleteMarker) = (version.isCurrent, version.isMarker)
        found.noncurrentSinceMs = version.noncurrentMs
        if !version.isCurrent {
            found.newerNoncurrent = UInt32(
                try table.noncurrentCount(before: version, limit: CatalogueLimits.keptVersionsMax))
        } else if version.isMarker {
            found.isOnlyVersion =
                try table.next(version.bucket, version.key, after: version.position) == nil
        }
        found.head = .with { head in
            let state = version.state
            (head.size, head.etag) = (UInt64(clamping: version.size), version.etag)
            (head.modifiedMs, head.version) = (version.modifiedMs, version.id)
            (head.tagCount, head.legalHold) = (state.tagCount, state.legalHold)
            if state.hasRetention { head.retention = state.retention }
        }
        if query.scope.withTags { found.tags = try table.tags(of: version) }
        responseBytesLeft -= found.tags.tags.reduce(version.key.count) {
            $0 + $1.key.utf8.count + $1.value.utf8.count
        }
        page.versions.append(found)
    }

    private mutating func bodies(
        of version: StoredVersion, at address: ProtoBodyAddress
    ) throws(SQLiteError) {
        let start = start(of: address)
        if start == (0, 0), address.removed == 0 { page.objectCount += 1 }
        let isInline = version.kind == .inline
        if isInline { examinedBytes += UInt64(clamping: version.size) }
        if isInline, query.skipsInline { return }
        let body = isInline && !query.withBodies ? ProtoBody() : try table.body(of: version)
        if case .multipart(let multipart) = body.kind {
            return try parts(of: multipart.upload, at: address, modified: version.modifiedMs)
        }
        if body.kind == nil, !isInline || query.withBodies {
            throw .damage("an object's body is missing")
        }
        var entry = ProtoWalkEntry()
        (entry.address, entry.modifiedMs) = (address, version.modifiedMs)
        entry.size = UInt64(clamping: version.size)
        try add(entry, body, from: start.part == 0 ? start.chunk : 0)
    }

    /// - Parameter modified: Of the completed object; `nil`: each part's own time counts.
    private mutating func parts(
        of upload: Data, at address: ProtoBodyAddress, modified: Int64?
    ) throws(SQLiteError) {
        let start = start(of: address)
        let rows = try connection.statement(
            """
            SELECT number, size, kind, value, body FROM parts
            WHERE upload = ?1 AND number >= ?2 ORDER BY number
            """)
        rows.bind(1, upload).bind(2, Int64(start.part))
        defer { rows.reset() }
        while !page.hasNext, try rows.step() {
            var entry = ProtoWalkEntry()
            entry.address = address
            entry.address.part = UInt32(clamping: rows.integer(0))
            if isFull { return stop(at: entry.address, chunk: 0) }
            if rows.integer(2) != RangeBodyKind.inline.rawValue || !query.skipsInline {
                entry.size = try rows.unsigned(1)
                if let modified {
                    entry.modifiedMs = modified
                } else {
                    entry.modifiedMs = try decode(ProtoPart.self, rows.bytes(3)).modifiedMs
                }
                try add(
                    entry, try decode(ProtoBody.self, rows.bytes(4)),
                    from: entry.address.part == start.part ? start.chunk : 0)
            }
            rowsLeft -= 1
        }
    }

    private mutating func select(
        _ entry: ProtoWalkEntry, _ body: ProtoChunkedBody, from first: Int, profile: UInt32
    ) {
        for (position, chunk) in body.chunks.enumerated().dropFirst(first) {
            if isFull { return stop(at: entry.address, chunk: position) }
            chunksLeft -= 1
            examinedBytes += UInt64(chunk.bytes)
            let policy = ErasureProfile(code: profile)
            guard chunk.needsConversion(to: policy, codesSmallChunks: codesSmallChunks) else {
                continue
            }
            var entry = entry
            entry.firstChunk = UInt32(position)
            entry.body.chunked = .with { ($0.key, $0.chunks) = (body.key, [chunk]) }
            page.entries.append(entry)
        }
    }

    /// Takes at least one chunk, so that every page advances.
    private mutating func add(
        _ entry: ProtoWalkEntry, _ body: ProtoBody, from first: Int
    ) throws(SQLiteError) {
        if let task {
            // A length that is too small would replace the chunk with a truncated copy.
            guard try ReferenceCheck.isComplete(body, size: Int64(entry.size), on: connection)
            else { throw .damage("an object's chunks do not add up to its size") }
            return select(entry, body.chunked, from: first, profile: task.profile)
        }
        var entry = entry
        if query.withBodies { entry.body = body }
        if case .chunked(let chunked) = body.kind {
            // The body was replaced by a shorter one since the previous page.
            guard first < chunked.chunks.count else { return }
            var end = first
            repeat {
                entry.chunks += chunked.chunks[end].id
                chunksLeft -= 1
                contentBytesLeft -= Int(chunked.chunks[end].bytes)
                end += 1
            } while end < chunked.chunks.count && !isFull
            if end < chunked.chunks.count { stop(at: entry.address, chunk: end) }
            entry.firstChunk = UInt32(first)
            if query.withBodies { entry.body.chunked.chunks = Array(chunked.chunks[first..<end]) }
        } else if query.withBodies {
            responseBytesLeft -= body.inline.ciphertext.count
        }
        if let damage = try damaged?.find(entry.address) { entry.damage = damage }
        responseBytesLeft -= entry.address.key.count * (entry.hasDamage ? 2 : 1)
        page.entries.append(entry)
    }
}
