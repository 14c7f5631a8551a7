import Core
import Foundation
import Messages
import SQLite

/// Checks the rows of a range against the tables that they refer to, and against its counters.
///
/// A look-up for each reference is a random read. Over one committed state, it is enough to compare
/// a sum over the references with the same sum over the rows that they refer to.
struct ReferenceCheck {
    enum Method { case sums, lookUps }

    /// The first byte of a serialized inline body.
    private static let inlineTag: UInt8 = 1 << 3 | 2
    private static let missingBody: String = "an object's body is missing or incomplete"
    private static let missingChunk: String =
        "a chunk that is in use is missing from the table of references"

    static let versionColumns: String = """
        size, kind, coalesce(body, (SELECT body FROM bodies WHERE row = body_row)), head, etag,
        modified, body_row
        """
    /// The same without the inline bodies that have a row of their own.
    private static let summedVersionColumns: String = """
        size, kind,
        iif(kind = 1, body, coalesce(body, (SELECT body FROM bodies WHERE row = body_row))),
        head, etag, modified, body_row
        """

    private let connection: SQLiteConnection
    private let method: Method
    var rowCounts: [Table: Int64] = [:]
    private var objects: (count: Int64, bytes: Int64) = (0, 0)
    private var chunkCount: Int64 = 0
    /// The sum of the row numbers of `bodies`, less those that objects reference. It must end at 0.
    private var bodyBalance: Int64 = 0

    /// The sum of the hashes of the references, less those of the rows. Both must end at 0.
    private var inlineBalance: UInt64 = 0
    private var chunkBalance: UInt64 = 0
    private var listing = ProtoWriter()

    init(_ connection: SQLiteConnection, by method: Method) {
        self.connection = connection
        self.method = method
    }

    /// The tables that take part.
    enum Table: String { case heads, versions, parts, bodies, named, garbage, uploads, removed }

    /// What ``add(_:of:)`` reads.
    func columns(of table: Table) -> String {
        switch table {
        case .heads, .versions: method == .sums ? Self.summedVersionColumns : Self.versionColumns
        case .removed: columns(of: .versions) + ", state"
        case .parts: "size, kind, body"
        case .bodies: method == .sums ? "body, row" : "0, row"
        case .named: "chunk"
        case .garbage: "chunks"
        case .uploads: "0"
        }
    }

    mutating func add(_ row: SQLiteStatement, of table: Table) throws(SQLiteError) {
        switch table {
        case .heads, .versions: try add(version: row)
        case .removed:
            guard row.integer(7) == RemovedVersion.Body.held.rawValue else { break }
            // The range's counters leave the undo history out.
            let counted = objects
            try add(version: row)
            objects = counted
        case .parts: try add(body: row)
        case .bodies:
            bodyBalance &+= row.integer(1)
            guard method == .sums, row.withBytes(0, { $0.first }) == Self.inlineTag else { break }
            inlineBalance &-= Self.hash(UInt64(bitPattern: row.integer(1)))
        case .named: chunkBalance &-= ReferencedChunks.chunk(key: row.bytes(0)).map(Self.hash) ?? 1
        case .uploads: break
        case .garbage:
            let ids: Data = row.data(0)
            for start in stride(from: 0, to: ids.count, by: ChunkID.byteCount) {
                try add(chunk: ids.dropFirst(start).prefix(ChunkID.byteCount))
            }
        }
    }

    /// After all rows of one state.
    func checkTotals() throws(SQLiteError) {
        guard inlineBalance == 0 else { throw .damage(Self.missingBody) }
        if chunkBalance != 0, chunkCount >= rowCounts[.named] ?? 0 {
            throw .damage(Self.missingChunk)
        }
        let registers = try Registers(from: connection)
        let totals: [(String, recorded: Int64, counted: Int64)] = [
            ("objects", registers[.objectCount], objects.count),
            ("bytes", registers[.objectBytes], objects.bytes),
            ("uploads", registers[.uploadCount], rowCounts[.uploads] ?? 0),
            ("garbage rows", registers[.garbageCount], rowCounts[.garbage] ?? 0),
            ("chunk references", rowCounts[.named] ?? 0, chunkCount),
        ]
        for (name, recorded, counted) in totals where recorded != counted {
            throw .damage("it records \(recorded) \(name), and its rows have \(counted)")
        }
        guard bodyBalance == 0 else { throw .damage("objects and their bodies do not match") }
    }

    private mutating func add(version row: SQLiteStatement) throws(SQLiteError) {
        let isMarker: Bool = row.integer(1) == RangeBodyKind.marker.rawValue
        if method == .lookUps || !headBeginsWithListing(row) {
            let head = try decode(ProtoObjectHead.self, row.bytes(3))
            guard
                isMarker
                    || head.size == row.integer(0) && head.etag == row.text(4)
                        && head.modifiedMs == row.integer(5)
            else { throw .damage("an object's head differs from its listing") }
        }
        if isMarker { return }
        objects = (objects.count + 1, objects.bytes &+ row.integer(0))
        bodyBalance &-= row.integer(6)
        if method == .sums, row.integer(1) == RangeBodyKind.inline.rawValue, row.isNull(2) {
            inlineBalance &+= Self.hash(UInt64(bitPattern: row.integer(6)))
        } else {
            try add(body: row)
        }
    }

    /// The three fields come first in a serialized head, so this saves decoding it.
    private mutating func headBeginsWithListing(_ row: SQLiteStatement) -> Bool {
        listing.clear()
        listing.number(1, UInt64(bitPattern: row.integer(0)))
        row.withBytes(4) { listing.blob(2, $0) }
        listing.number(3, UInt64(bitPattern: row.integer(5)))
        // Without the last field, a head with another value would begin the same way.
        return row.integer(5) != 0 && row.withBytes(3) { $0.starts(with: listing.bytes) }
    }

    private mutating func add(body row: SQLiteStatement) throws(SQLiteError) {
        let body = try decode(ProtoBody.self, row.bytes(2))
        guard RangeChange.kind(of: body).rawValue == row.integer(1),
            try Self.isComplete(body, size: row.integer(0), on: connection)
        else { throw .damage(Self.missingBody) }
        for chunk in body.chunked.chunks { try add(chunk: chunk.id) }
    }

    private mutating func add(chunk: Data) throws(SQLiteError) {
        guard let id = ChunkID(bytes: chunk) else { throw .damage(Self.missingChunk) }
        if method == .lookUps, try !ReferencedChunks(connection: connection).contains(id) {
            throw .damage(Self.missingChunk)
        }
        chunkCount += 1
        chunkBalance &+= Self.hash(id)
    }

    private static func hash(_ id: ChunkID) -> UInt64 { hash(hash(id.high) ^ id.low) }

    private static func hash(_ value: UInt64) -> UInt64 {
        var mixer = SeededRandom(seed: value)
        return mixer.next()
    }

    static func isComplete(
        _ body: ProtoBody, size: Int64, on connection: SQLiteConnection
    ) throws(SQLiteError) -> Bool {
        switch body.kind {
        case nil: return false
        case .inline: return true
        case .chunked(let chunked):
            return chunked.chunks.allSatisfy { $0.id.count == ChunkID.byteCount }
                && chunked.chunks.reduce(0) { $0 + Int64($1.bytes) } == size
        case .multipart(let multipart):
            let parts = try connection.statement(
                """
                SELECT offset, size FROM layouts CROSS JOIN parts USING (upload, number)
                WHERE upload = ?1 ORDER BY offset
                """
            ).bind(1, multipart.upload)
            defer { parts.reset() }
            var end: Int64 = 0
            while try parts.step() {
                guard parts.integer(0) == end else { return false }
                end &+= parts.integer(1)
            }
            return end == size
        }
    }
}
