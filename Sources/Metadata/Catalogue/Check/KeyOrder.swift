import CSQLite
import SQLite

/// Checks that the primary keys of a scan ascend. It keeps the last row's key, and reuses its
/// memory from row to row.
struct KeyOrder {
    private struct Column {
        /// 0 before the first row.
        var type: Int32 = 0
        var integer: Int64 = 0
        var bytes: [UInt8] = []
    }

    private let first: Int32
    private var columns: [Column]

    /// - Parameter count: The key is in the last so many columns of `rows`.
    init(of rows: SQLiteStatement, count: Int) {
        first = rows.columnCount - Int32(count)
        columns = Array(repeating: Column(), count: count)
    }

    /// Takes the key of the current row.
    ///
    /// - Returns: Whether it is above the last one.
    mutating func advance(to row: SQLiteStatement) -> Bool {
        var isAbove: Bool = columns.first?.type == 0
        for slot in columns.indices {
            let number: Int32 = first + Int32(slot)
            let type: Int32 = sqlite3_column_type(row.handle, number)
            let isComparable: Bool = !isAbove && exchange(&columns[slot].type, with: type) == type
            columns[slot].type = type
            if type == SQLITE_INTEGER {
                let value: Int64 = row.integer(number)
                if isComparable, value < columns[slot].integer { return false }
                if isComparable, value > columns[slot].integer { isAbove = true }
                columns[slot].integer = value
                continue
            }
            let isBelow: Bool = row.withBytes(number) { value in
                let (isLess, isGreater): (Bool, Bool) = columns[slot].bytes.withUnsafeBytes {
                    (
                        isComparable && ByteOrder.isLess(value, $0),
                        isComparable && ByteOrder.isLess($0, value)
                    )
                }
                columns[slot].bytes.replaceSubrange(0..., with: value)
                isAbove = isAbove || isGreater
                return isLess
            }
            if isBelow { return false }
        }
        return isAbove
    }
}
