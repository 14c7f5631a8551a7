import Core
import Foundation

/// Keeps the formation record in `formation.json` of the data directory.
///
/// The file is JSON with a format number; it is replaced as a whole: written beside, synced,
/// renamed, and the directory synced, so that a crash leaves the old record or the new one.
struct FormationStore: Sendable {
    private struct File: Codable {
        var format: Int
        var record: FormationRecord
    }

    private static let format = 1
    private let path: String

    init(directory: String) { path = directory + "/formation.json" }

    /// - Returns: A blank record where there is no file.
    /// - Throws: ``FormationError/unreadable(_:)``: a damaged promise must not be forgotten.
    func load() throws(FormationError) -> FormationRecord {
        guard FileManager.default.fileExists(atPath: path) else { return FormationRecord() }
        do {
            let bytes =
                try ShadowCopy.correction(of: path).map { Data($0) }
                ?? Data(contentsOf: URL(filePath: path))
            let file = try JSONDecoder().decode(File.self, from: bytes)
            guard file.format == Self.format else {
                throw FormationError.unreadable(
                    "\(path) has format version \(file.format); this binary supports \(Self.format): "
                        + "start the version that wrote it, or a newer one")
            }
            return file.record
        } catch let error as FormationError {
            throw error
        } catch {
            throw .unreadable(
                "\(path) is damaged (\(error)). It records the formation proposal that this coordinator "
                    + "accepted. If the cluster has a quorum without this node, replace the node. "
                    + "Otherwise keep its data directory and see `dstnode recover --help`"
            )
        }
    }

    /// Once the record is final.
    func protect() throws(DurableFileError) { try ShadowCopy.synchronize(path) }

    func save(_ record: FormationRecord) throws(FormationError) {
        do {
            let bytes = try JSONEncoder().encode(File(format: Self.format, record: record))
            try DurableFile.replace(path, with: [UInt8](bytes))
        } catch {
            throw .notSaved("\(path) could not be written: \(error)")
        }
    }
}

/// Why formation can't go on. The node stops with the message.
package enum FormationError: Error, Equatable, CustomStringConvertible {
    case unreadable(String)
    case notSaved(String)

    package var description: String {
        switch self {
        case .unreadable(let text), .notSaved(let text): text
        }
    }
}
