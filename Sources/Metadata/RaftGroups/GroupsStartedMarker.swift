import Core
import Foundation

/// A marker file in the data directory which records that this node's Raft groups have started.
/// Without it, a node that lost both its log and its catalogue would look new: it would vote a
/// second time in old terms, and lack entries that it has acknowledged.
///
/// Only the file's existence matters. Its text is for operators.
package struct GroupsStartedMarker {
    private let path: String

    package init(directory: String) { path = directory + "/groups-have-begun" }

    var exists: Bool { FileManager.default.fileExists(atPath: path) }

    /// Must be removed only together with the node's identity.
    package func remove() throws {
        try FileManager.default.removeItem(atPath: path)
        try DurableFile.syncDirectory(URL(filePath: path).deletingLastPathComponent().path)
    }

    /// Call this once the log of every group is durable, and before any group votes or accepts
    /// entries. A data directory from a release without the marker gets it at the next start.
    package func write() throws(DurableFileError) {
        guard !exists else { return }
        let text = """
            This coordinator takes part in its cluster. Where raft-log/ or catalogue/ is lost, it \
            must come back as a new node, in a new directory. Keep this one unless the cluster has \
            a quorum without it: it may hold the last catalogue (see `dstnode recover --help`).

            """
        try DurableFile.replace(path, with: Array(text.utf8))
    }
}
