import Core
import Foundation

/// Keeps the formation record in `formation.json` of the data directory.
///
/// The file is JSON with a format number. It is replaced atomically (write a temporary file, sync,
/// rename, sync the directory), so that a crash leaves either the old record or the new one.
struct FormationStore: Sendable {
    private struct File: Codable {
        var format: Int
        var record: FormationRecord
    }

    private static let format = 1
    private let path: String

    init(directory: String) { path = directory + "/formation.json" }

    /// - Returns: A blank record if there is no file.
    /// - Throws: ``FormationError/unreadable(_:)``. A damaged record is never treated as blank,
    ///   because the node would forget the proposal that it has accepted.
    func load() throws(FormationError) -> FormationRecord {
        guard FileManager.default.fileExists(atPath: path) else { return FormationRecord() }
        do {
            // `ShadowCopy` is the checksummed second copy that `protect()` writes. It supplies the
            // content only if the file looks damaged.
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

    /// Keeps a second copy of the file, from which `load` can repair damage. Call it once the
    /// record is final.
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

/// Why formation cannot continue. The node exits with this message.
package enum FormationError: Error, Equatable, CustomStringConvertible {
    case unreadable(String)
    case notSaved(String)

    package var description: String {
        switch self {
        case .unreadable(let text), .notSaved(let text): text
        }
    }
}
