import Core
import Foundation
import Messages
import SQLite

/// Checks the rows of a range against the tables that they refer to, and against its counters.
struct ReferenceCheck {
    static let versionColumns: String = """
        size, kind, coalesce(body, (SELECT body FROM bodies WHERE row = body_row)), head, etag,
        modified, body_row
        """
    /// What ``add(_:of:)`` reads.
    static let columns: [String: String] = [
        "heads": versionColumns, "versions": versionColumns, "parts": "size, kind, body",
        "garbage": "chunks",
    ]

    private let connection: SQLiteConnection
    private var rowCounts: [String: Int64] = [:]
    private var objects: (count: Int64, bytes: Int64) = (0, 0)
    private var chunkCount: Int64 = 0
    /// The numbers of the rows of `bodies`, less those that objects name.
    private var bodyBalance: Int64 = 0

    init(_ connection: SQLiteConnection) { self.connection = connection }

    mutating func add(_ row: SQLiteStatement, of table: String) throws(SQLiteError) {
        rowCounts[table, default: 0] += 1
        switch table {
        case "heads", "versions": try add(version: row)
        case "parts": try add(body: row)
        case "bodies": bodyBalance &+= row.integer(1)
        case "garbage":
            let ids: Data = row.data(0)
            for start in stride(from: 0, to: ids.count, by: ChunkID.byteCount) {
                try add(chunk: ids.dropFirst(start).prefix(ChunkID.byteCount))
            }
        default: break
        }
    }

    /// After all rows of one state.
    func checkTotals() throws(SQLiteError) {
        let registers = try Registers(from: connection)
        let totals: [(String, recorded: Int64, counted: Int64)] = [
            ("objects", registers[.objectCount], objects.count),
            ("bytes", registers[.objectBytes], objects.bytes),
            ("uploads", registers[.uploadCount], rowCounts["uploads"] ?? 0),
            ("garbage rows", registers[.garbageCount], rowCounts["garbage"] ?? 0),
            ("chunk references", rowCounts["named"] ?? 0, chunkCount),
        ]
        for (name, recorded, counted) in totals where recorded != counted {
            throw .damage("it records \(recorded) \(name), and its rows have \(counted)")
        }
        guard bodyBalance == 0 else { throw .damage("objects and their bodies do not match") }
    }

    private mutating func add(version row: SQLiteStatement) throws(SQLiteError) {
        let head = try decode(ProtoObjectHead.self, row.bytes(3))
        guard row.integer(1) != RangeBodyKind.marker.rawValue else { return }
        guard head.size == row.integer(0), head.etag == row.text(4),
            head.modifiedMs == row.integer(5)
        else { throw .damage("an object's head differs from its listing") }
        objects = (objects.count + 1, objects.bytes &+ row.integer(0))
        bodyBalance &-= row.integer(6)
        try add(body: row)
    }

    private mutating func add(body row: SQLiteStatement) throws(SQLiteError) {
        let body = try decode(ProtoBody.self, row.bytes(2))
        guard RangeChange.kind(of: body).rawValue == row.integer(1),
            try Self.isComplete(body, size: row.integer(0), on: connection)
        else { throw .damage("an object's body is missing or incomplete") }
        for chunk in body.chunked.chunks { try add(chunk: chunk.id) }
    }

    private mutating func add(chunk: Data) throws(SQLiteError) {
        guard let id = ChunkID(bytes: chunk), try NamedChunks(connection: connection).contains(id)
        else { throw .damage("a chunk that is in use is missing from the table of references") }
        chunkCount += 1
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
