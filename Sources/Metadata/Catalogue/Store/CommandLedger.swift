import Core
import Foundation
import SQLite

/// Remembers commands and their first results, so that a repeated command is applied once.
///
/// A repeat is the same bytes: same id, same time. Rows are ordered by the proposers' times, so new
/// ones are appended, old ones are pruned from the front, and a lookup touches the last pages.
///
/// Pruning is driven by the count of commands, never by this machine's clock. After every
/// `ledgerBlock` commands, the earliest time among them counts as the present, so one proposer
/// whose clock is ahead cannot cause early pruning.
///
/// A command that may have been pruned is refused: one that is not newer than the newest pruned
/// command. Refusing by the time window instead would be wrong: if a clock that is a day ahead
/// moved the window, no other proposer could write for a day.
enum CommandLedger {
    static let schema = [
        """
        CREATE TABLE commands (
            time INTEGER NOT NULL, id BLOB NOT NULL, result BLOB NOT NULL,
            PRIMARY KEY (time, id)
        ) WITHOUT ROWID
        """
    ]

    enum Entry {
        case new
        case applied(result: [UInt8])
        /// So old that it may have been applied and forgotten.
        case forgotten
    }

    static func find(
        time: Int64, id: Data, in writer: StoreWriter
    ) throws(SQLiteError) -> Entry {
        if time < writer.registers[.forgottenBefore] { return .forgotten }
        let row = try writer.connection.statement(
            "SELECT result FROM commands WHERE time = ?1 AND id = ?2")
        row.bind(1, time).bind(2, id)
        defer { row.reset() }
        return try row.step() ? .applied(result: row.bytes(0)) : .new
    }

    static func add(
        time: Int64, id: Data, result: [UInt8], in writer: StoreWriter
    ) throws(SQLiteError) {
        try writer.connection.statement(
            "INSERT INTO commands (time, id, result) VALUES (?1, ?2, ?3)"
        ).bind(1, time).bind(2, id).bind(3, result).run()
        writer.registers[.ledgerRows] += 1
        let count = writer.registers.next(.commandCount)
        let isFirstOfBlock = count % CatalogueLimits.ledgerBlock == 1
        if isFirstOfBlock || time < writer.registers[.blockTime] {
            writer.registers[.blockTime] = time
        }
        if count % CatalogueLimits.ledgerBlock == 0 { try prune(in: writer) }
    }

    /// Deletes the commands that are older than the window, or beyond the limit on their number.
    private static func prune(in writer: StoreWriter) throws(SQLiteError) {
        let connection = writer.connection
        var horizon = writer.registers[.blockTime] - CatalogueLimits.ledgerMilliseconds
        let excess = Int(writer.registers[.ledgerRows]) - CatalogueLimits.ledgerCommandsMax
        if excess > 0 {
            let row = try connection.statement(
                "SELECT time FROM commands ORDER BY time, id LIMIT 1 OFFSET ?1")
            row.bind(1, excess)
            if try row.step() { horizon = max(horizon, row.integer(0)) }
            row.reset()
        }
        let newest = try connection.statement(
            "SELECT time FROM commands WHERE time < ?1 ORDER BY time DESC LIMIT 1")
        newest.bind(1, horizon)
        let forgotten = try newest.step() ? newest.integer(0) : nil
        newest.reset()
        guard let forgotten else { return }
        writer.registers[.forgottenBefore] = max(
            writer.registers[.forgottenBefore], forgotten + 1)
        try connection.statement("DELETE FROM commands WHERE time <= ?1").bind(1, forgotten).run()
        writer.registers[.ledgerRows] -= Int64(connection.changeCount)
    }
}
