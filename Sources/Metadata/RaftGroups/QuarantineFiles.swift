import Core
import Foundation

/// The files in `comparison/` for a *quarantined* replica, which must not be used until it is
/// rebuilt: a marker that keeps the quarantine across restarts, and the discarded store file. All
/// calls block.
package struct QuarantineFiles: Sendable {
    let directory: String
    let range: RangeID
    let me: NodeID

    package static func folder(in directory: String) -> String { directory + "/comparison" }

    package static func createFolder(in directory: String) throws {
        guard !FileManager.default.fileExists(atPath: folder(in: directory)) else { return }
        try FileManager.default.createDirectory(
            atPath: folder(in: directory), withIntermediateDirectories: false)
        try DurableFile.syncDirectory(directory)
    }

    var discardedPath: String { Self.folder(in: directory) + "/\(range).discarded" }

    /// Includes the node's id, so that the marker no longer applies once `dstnode recover` has
    /// given the directory a new identity.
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
