import CSQLite

/// An error from SQLite, with its extended result code.
package struct SQLiteError: Error, Equatable, CustomStringConvertible {
    package let code: Int32
    package let message: String

    /// SQLITE_IOERR_DATA, a macro that Swift cannot import.
    private static let checksumCode: Int32 = SQLITE_IOERR | 32 << 8
    /// SQLITE_IOERR_CORRUPTFS: the disk cannot read a page.
    private static let unreadableCode: Int32 = SQLITE_IOERR | 33 << 8

    init(code: Int32, message: String) {
        self.code = code
        self.message = code == Self.checksumCode ? "a page fails its checksum" : message
    }

    static let full = SQLiteError(code: SQLITE_FULL, message: "the disk is full")
    package static let interrupted = SQLiteError(code: SQLITE_INTERRUPT, message: "interrupted")
    package static let closed = SQLiteError(code: SQLITE_MISUSE, message: "the database is closed")

    package var description: String { "SQLite error \(code & 0xFF): \(message)" }

    /// Reports stored content that no write could have produced.
    package static func damage(_ detail: String) -> SQLiteError {
        SQLiteError(
            code: SQLITE_CORRUPT, message: detail.replacing("*** in database main ***\n", with: ""))
    }

    package var isFull: Bool { code & 0xFF == SQLITE_FULL }
    package var isChecksumFailure: Bool { code == Self.checksumCode }
    package var isDamage: Bool {
        code & 0xFF == SQLITE_CORRUPT || code & 0xFF == SQLITE_NOTADB || isChecksumFailure
            || code == Self.unreadableCode
    }
    /// Whether a row or table is unexpectedly present or missing. A command checks everything
    /// before it writes, so during an apply this means damage.
    package var isInconsistency: Bool {
        code & 0xFF == SQLITE_CONSTRAINT || message.hasPrefix("no such ")
    }
}
