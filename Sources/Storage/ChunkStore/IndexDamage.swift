import Core
import Foundation
import SQLite

/// Whether the chunk index was found damaged. The verdict is stored as one byte in a file beside
/// the index, and tells the next start whether to check or rebuild it.
enum IndexDamage: UInt8 {
    case none
    /// SQLite reported damage, which it also does for a transient disk error. Check the index
    /// first.
    case possible
    /// The index has an impossible row or a page with a bad checksum. Rebuild it.
    case certain

    init(at path: String) {
        guard let bytes = FileManager.default.contents(atPath: path) else {
            self = .none
            return
        }
        self = bytes.first.flatMap(Self.init(rawValue:)) ?? .certain
    }

    static func record(_ error: any Error, at path: String) throws(DurableFileError) {
        let isCertain =
            error is ChunkIndex.ImpossibleRow || (error as? SQLiteError)?.isChecksumFailure == true
        let damage: Self = isCertain ? .certain : .possible
        try DurableFile.replace(path, with: [damage.rawValue])
    }
}
