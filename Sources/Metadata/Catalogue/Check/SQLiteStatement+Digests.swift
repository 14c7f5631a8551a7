import CSQLite
import Foundation
import Messages
import SQLite

/// Columns of any type, for digests.
extension SQLiteStatement {
    /// Appends a form of the column that differs where type or value differ.
    func appendCanonical(_ column: Int32, to content: inout [UInt8]) {
        func append(_ number: UInt64) {
            withUnsafeBytes(of: number.bigEndian) { content.append(contentsOf: $0) }
        }
        let type = sqlite3_column_type(handle, column)
        content.append(UInt8(truncatingIfNeeded: type))
        switch type {
        case SQLITE_INTEGER: append(UInt64(bitPattern: integer(column)))
        case SQLITE_FLOAT: append(sqlite3_column_double(handle, column).bitPattern)
        default:
            withBytes(column) { bytes in
                append(UInt64(bytes.count))
                content.append(contentsOf: bytes)
            }
        }
    }

    func keyColumn(_ column: Int32) -> ProtoKeyColumn {
        .with {
            switch sqlite3_column_type(handle, column) {
            case SQLITE_INTEGER: $0.integer = integer(column)
            case SQLITE_FLOAT: $0.real = sqlite3_column_double(handle, column)
            case SQLITE_TEXT: $0.text = data(column)
            case SQLITE_BLOB: $0.blob = data(column)
            default: break
            }
        }
    }

    func bind(_ index: Int32, _ column: ProtoKeyColumn) {
        switch column.value {
        case .integer(let value): bind(index, value)
        case .real(let value): sqlite3_bind_double(handle, index, value)
        case .blob(let bytes): bind(index, bytes)
        case nil: bindNull(index)
        case .text(let bytes):
            // Not through String, which would repair invalid UTF-8.
            let text = bytes.map { CChar(truncatingIfNeeded: $0) } + [0]
            sqlite3_bind_text(handle, index, text, Int32(bytes.count), Self.copied)
        }
    }
}
