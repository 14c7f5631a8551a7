import Core
import Foundation
import SQLite

/// Whether the index was found damaged while the store ran: a file beside it, for the next start.
enum IndexDoubt: UInt8 {
    case none
    /// SQLite said so, as it does when the disk gives an error.
    case possible
    /// It holds what can't be.
    case certain

    init(at path: String) {
        guard let bytes = FileManager.default.contents(atPath: path) else {
            self = .none
            return
        }
        self = bytes.first.flatMap(Self.init(rawValue:)) ?? .certain
    }

    static func note(_ error: any Error, at path: String) throws(DurableFileError) {
        let isCertain =
            error is ChunkIndex.ImpossibleRow || (error as? SQLiteError)?.isChecksumFailure == true
        let doubt: Self = isCertain ? .certain : .possible
        try DurableFile.replace(path, with: [doubt.rawValue])
    }
}
