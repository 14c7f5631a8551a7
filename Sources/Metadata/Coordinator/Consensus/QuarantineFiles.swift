import Core
import Foundation

/// What a rebuild keeps in `comparison/`: the marker that a replica must not be used, and the
/// discarded file. Blocks.
struct QuarantineFiles: Sendable {
    let directory: String
    let range: RangeID
    let me: NodeID

    static func folder(in directory: String) -> String { directory + "/comparison" }

    static func createFolder(in directory: String) throws {
        guard !FileManager.default.fileExists(atPath: folder(in: directory)) else { return }
        try FileManager.default.createDirectory(
            atPath: folder(in: directory), withIntermediateDirectories: false)
        try DurableFile.syncDirectory(directory)
    }

    var discardedPath: String { Self.folder(in: directory) + "/\(range).discarded" }

    /// Named after the node, because `dstnode recover` gives the directory to a new one.
    private var markerPath: String { Self.folder(in: directory) + "/\(range).rebuild-\(me.hex)" }

    var hasMarker: Bool { FileManager.default.fileExists(atPath: markerPath) }

    func writeMarker() throws {
        guard !hasMarker else { return }
        try Self.createFolder(in: directory)
        try DurableFile.replace(markerPath, with: [])
    }

    func removeMarker() throws {
        try FileManager.default.removeItem(atPath: markerPath)
        try DurableFile.syncDirectory(Self.folder(in: directory))
    }
}
