import Foundation
import Messages
import SQLite

/// Garbage pins. A pin keeps the rows that are queued after it out of the garbage list, so the
/// chunks that a backup references stay on the storage nodes.
extension RangeChange {
    var isGarbagePinned: Bool { writer.registers[.firstPinnedRow] > 0 }

    func pin(_ command: ProtoPinGarbage) throws(SQLiteError) -> RangeResult {
        let count = try connection.integer("SELECT count(*) FROM garbage_pins") ?? 0
        guard count < CatalogueLimits.garbagePinsMax else {
            return RangeResult(.tooMany, "garbage pins")
        }
        try connection.statement(
            "INSERT OR IGNORE INTO garbage_pins (backup, first_row, bytes) VALUES (?1, ?2, ?3)"
        ).bind(1, command.backup).bind(2, writer.registers[.lastRow] + 1)
            .bind(3, writer.registers[.pinnedBytes]).run()
        return try updateFirstPinnedRow()
    }

    func unpin(_ command: ProtoUnpinGarbage) throws(SQLiteError) -> RangeResult {
        try connection.statement("DELETE FROM garbage_pins WHERE backup = ?1")
            .bind(1, command.backup).run()
        return try updateFirstPinnedRow()
    }

    private func updateFirstPinnedRow() throws(SQLiteError) -> RangeResult {
        writer.registers[.firstPinnedRow] =
            try connection.integer("SELECT coalesce(min(first_row), 0) FROM garbage_pins") ?? 0
        return .done
    }

    /// Counts bytes that enter the garbage queue. Without a pin this changes nothing, as in
    /// release 0.1.0.
    func countPinned(bytes: Int64) {
        if isGarbagePinned { writer.registers[.pinnedBytes] &+= bytes }
    }

    /// The same for an upload's parts, before their rows are removed or replaced.
    func countPinned(partsOf upload: Data, _ numbers: ClosedRange<Int64>) throws(SQLiteError) {
        guard isGarbagePinned else { return }
        let sum = try connection.statement(
            """
            SELECT coalesce(sum(size), 0) FROM parts
            WHERE upload = ?1 AND number BETWEEN ?2 AND ?3 AND kind = 2
            """)
        sum.bind(1, upload).bind(2, numbers.lowerBound).bind(3, numbers.upperBound)
        defer { sum.reset() }
        if try sum.step() { countPinned(bytes: sum.integer(0)) }
    }
}

extension RangeReader {
    /// The last row of the garbage queue that may be collected.
    func lastUnpinnedRow() throws(SQLiteError) -> Int64 {
        let first = try Registers.read(.firstPinnedRow, on: connection)
        return first > 0 ? first - 1 : .max
    }

    func pins() throws(SQLiteError) -> [UInt8] {
        var list = ProtoPinList()
        // Also true before the feature version that creates the table.
        if try lastUnpinnedRow() == .max { return Self.bytes { $0.pins = list } }
        let total = try Registers.read(.pinnedBytes, on: connection)
        let rows = try connection.statement("SELECT backup, bytes FROM garbage_pins")
        defer { rows.reset() }
        while try rows.step() {
            list.pins.append(
                .with {
                    $0.backup = rows.text(0)
                    $0.heldBytes = UInt64(clamping: total &- rows.integer(1))
                })
        }
        return Self.bytes { $0.pins = list }
    }
}
