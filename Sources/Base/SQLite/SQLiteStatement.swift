import CSQLite
import Foundation

/// A prepared statement. Parameters count from 1, columns from 0, as SQLite has it.
package final class SQLiteStatement {
    package let handle: OpaquePointer
    private let connection: OpaquePointer

    init(_ sql: String, on connection: OpaquePointer, isPersistent: Bool) throws(SQLiteError) {
        var handle: OpaquePointer?
        let flags = isPersistent ? UInt32(SQLITE_PREPARE_PERSISTENT) : 0
        let code = sqlite3_prepare_v3(connection, sql, -1, flags, &handle, nil)
        guard code == SQLITE_OK, let handle else {
            let message = String(cString: sqlite3_errmsg(connection))
            throw SQLiteError(code: code, message: "\(message): \(sql)")
        }
        self.handle = handle
        self.connection = connection
    }

    deinit { sqlite3_finalize(handle) }

    package func reset() { sqlite3_reset(handle) }

    /// - Returns: Whether there is a row.
    package func step() throws(SQLiteError) -> Bool {
        switch sqlite3_step(handle) {
        case SQLITE_ROW: return true
        case SQLITE_DONE:
            sqlite3_reset(handle)
            return false
        case let code:
            let message = String(cString: sqlite3_errmsg(connection))
            sqlite3_reset(handle)
            throw SQLiteError(code: code, message: message)
        }
    }

    /// Runs to the end; for statements without rows.
    package func run() throws(SQLiteError) {
        while try step() {}
    }

    /// Runs to the end, and decodes each row.
    package func rows<Row>(_ decode: (SQLiteStatement) throws -> Row) throws -> [Row] {
        defer { reset() }
        var rows: [Row] = []
        while try step() { rows.append(try decode(self)) }
        return rows
    }

    // MARK: Parameters

    @discardableResult
    package func bind(_ index: Int32, _ value: Int64) -> Self {
        sqlite3_bind_int64(handle, index, value)
        return self
    }

    @discardableResult
    package func bind(_ index: Int32, _ value: Int) -> Self { bind(index, Int64(value)) }

    @discardableResult
    package func bind(_ index: Int32, _ text: String) -> Self {
        var text = text
        text.withUTF8 { bytes in
            bytes.withMemoryRebound(to: CChar.self) { bytes in
                // A null pointer would bind NULL, not the empty text.
                if let start = bytes.baseAddress {
                    _ = sqlite3_bind_text(handle, index, start, Int32(bytes.count), Self.copied)
                } else {
                    _ = sqlite3_bind_text(handle, index, "", 0, Self.copied)
                }
            }
        }
        return self
    }

    @discardableResult
    package func bind(_ index: Int32, _ bytes: [UInt8]) -> Self {
        bytes.withUnsafeBytes { bind(index, $0) }
        return self
    }

    @discardableResult
    package func bind(_ index: Int32, _ bytes: Data) -> Self {
        bytes.withUnsafeBytes { bind(index, $0) }
        return self
    }

    @discardableResult
    package func bindNull(_ index: Int32) -> Self {
        sqlite3_bind_null(handle, index)
        return self
    }

    private func bind(_ index: Int32, _ bytes: UnsafeRawBufferPointer) {
        // A null pointer would bind NULL, not the empty blob.
        if bytes.isEmpty {
            sqlite3_bind_zeroblob(handle, index, 0)
        } else {
            sqlite3_bind_blob(handle, index, bytes.baseAddress, Int32(bytes.count), Self.copied)
        }
    }

    /// SQLite copies what is bound.
    package static var copied: sqlite3_destructor_type {
        unsafeBitCast(-1, to: sqlite3_destructor_type.self)
    }

    // MARK: Columns

    package func integer(_ column: Int32) -> Int64 { sqlite3_column_int64(handle, column) }

    /// Reads a column that is never written negative. A negative value is reported as damage.
    package func unsigned(_ column: Int32) throws(SQLiteError) -> UInt64 {
        guard let value = UInt64(exactly: integer(column)) else {
            throw .damage("a number is negative")
        }
        return value
    }

    package func isNull(_ column: Int32) -> Bool {
        sqlite3_column_type(handle, column) == SQLITE_NULL
    }

    package func isInteger(_ column: Int32) -> Bool {
        sqlite3_column_type(handle, column) == SQLITE_INTEGER
    }

    /// The column's bytes, valid until the next step.
    @inlinable
    package func withBytes<Value>(_ column: Int32, _ body: (UnsafeRawBufferPointer) -> Value)
        -> Value
    {
        let pointer = sqlite3_column_blob(handle, column)
        let count = Int(sqlite3_column_bytes(handle, column))
        return body(UnsafeRawBufferPointer(start: pointer, count: pointer == nil ? 0 : count))
    }

    package func bytes(_ column: Int32) -> [UInt8] { withBytes(column) { Array($0) } }

    package func data(_ column: Int32) -> Data { withBytes(column) { Data($0) } }

    package func text(_ column: Int32) -> String {
        withBytes(column) { String(decoding: $0, as: UTF8.self) }
    }

    package var columnCount: Int32 { sqlite3_column_count(handle) }
}
