import Core
import Foundation

/// Remembers beside `formation.json` that this node's groups have begun. Without it, a node that
/// lost its log and its catalogue together would look like one that has yet to begin: it would vote
/// again in terms in which it has voted, and lack what it has acknowledged.
///
/// The file's existence says it all; what is in it is for people.
struct BeginningRecord {
    private let path: String

    init(directory: String) { path = directory + "/groups-have-begun" }

    var isThere: Bool { FileManager.default.fileExists(atPath: path) }

    /// Only together with the node's identity.
    func remove() throws {
        try FileManager.default.removeItem(atPath: path)
        try DurableFile.syncDirectory(URL(filePath: path).deletingLastPathComponent().path)
    }

    /// To be called once the log of every group is durable, and before any takes part in anything.
    /// A node of a version before this file gets it at its next start.
    func write() throws(DurableFileError) {
        guard !isThere else { return }
        let text = """
            This coordinator takes part in its cluster. Where raft-log/ or catalogue/ is lost, it \
            must come back as a new node, in a new directory. Keep this one unless the cluster has \
            a quorum without it: it may hold the last catalogue (see `dstnode recover --help`).

            """
        try DurableFile.replace(path, with: Array(text.utf8))
    }
}
