import CSQLite

/// The system's SQLite is older than that of every system in packaging/systems.json. A node would
/// start on it, and fail at the first statement that it cannot parse.
package struct OldSQLite: Error, CustomStringConvertible {
    /// As `sqlite3_libversion_number` encodes it.
    private static let versionMin: Int32 = 3_034_001

    let version: Int32

    package static func check() throws(OldSQLite) {
        let version: Int32 = sqlite3_libversion_number()
        if version < versionMin { throw OldSQLite(version: version) }
    }

    package var description: String {
        "the system's SQLite \(Self.text(version)) is too old: install libsqlite3 "
            + "\(Self.text(Self.versionMin)) or later, or use the container image"
    }

    private static func text(_ version: Int32) -> String {
        "\(version / 1_000_000).\(version / 1000 % 1000).\(version % 1000)"
    }
}
