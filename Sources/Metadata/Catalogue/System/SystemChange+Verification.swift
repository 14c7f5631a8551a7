import Foundation
import Messages
import SQLite

/// Requests for a census, and the marks that reveal a storage node's disk as an older copy.
extension SystemChange {
    func requestCensus(isByOperator: Bool = false) -> [UInt8] {
        recordCensusRequest(at: nextRevision(), isByOperator: isByOperator)
        return result(.none)
    }

    func recordCensusRequest(at revision: Int64, isByOperator: Bool = false) {
        writer.registers[.censusRequest] = revision
        if !isByOperator { writer.registers[.censusAlarm] = revision }
    }

    /// Takes no revision, so that it wakes no watch. Unknown nodes are skipped.
    func raiseDiskMarks(_ marks: [ProtoDiskMark]) throws(SQLiteError) -> [UInt8] {
        try connection.statement(
            "DELETE FROM disk_marks WHERE node NOT IN (SELECT id FROM nodes)"
        ).run()
        for mark in marks where try node(mark.node) != nil {
            try connection.statement(
                """
                INSERT INTO disk_marks (node, mark) VALUES (?1, ?2)
                ON CONFLICT (node) DO UPDATE SET mark = max(mark, excluded.mark)
                """
            ).bind(1, mark.node).bind(2, Int64(clamping: mark.mark)).run()
        }
        return result(.none)
    }
}

enum StoredDiskMarks {
    /// Only from ``FeatureVersion/recovery`` on, which creates the table.
    static func read(_ node: Data, on connection: SQLiteConnection) throws(SQLiteError) -> UInt64 {
        let row = try connection.statement("SELECT mark FROM disk_marks WHERE node = ?1")
        row.bind(1, node)
        defer { row.reset() }
        return try row.step() ? UInt64(clamping: row.integer(0)) : 0
    }
}
