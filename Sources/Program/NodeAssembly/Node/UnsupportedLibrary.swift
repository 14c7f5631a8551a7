import CLibCrypto
import CSQLite

/// A library of the system on which a node would start, and fail only later.
package struct UnsupportedLibrary: Error, CustomStringConvertible {
    /// The oldest of packaging/systems.json, as `sqlite3_libversion_number` encodes it.
    private static let sqliteMin: Int32 = 3_034_001

    package let description: String

    package static func check() throws(UnsupportedLibrary) {
        let sqlite: Int32 = sqlite3_libversion_number()
        guard sqlite >= sqliteMin else {
            throw UnsupportedLibrary(
                description: "the system's SQLite \(text(sqlite)) is too old: install libsqlite3 "
                    + "\(text(sqliteMin)) or later, or use the container image")
        }
        guard let md5 = EVP_MD_fetch(nil, "MD5", nil) else {
            throw UnsupportedLibrary(
                description: "the system's OpenSSL provides no MD5, which S3's ETags need: "
                    + "run the node on a machine that is not in FIPS mode")
        }
        EVP_MD_free(md5)
    }

    private static func text(_ version: Int32) -> String {
        "\(version / 1_000_000).\(version / 1000 % 1000).\(version % 1000)"
    }
}
