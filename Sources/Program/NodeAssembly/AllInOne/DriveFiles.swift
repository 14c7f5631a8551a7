import Core
import Foundation
import Logging
import NodeConfiguration
import NodeSettings

/// What a MinIO service keeps on every drive, so that it starts after the loss of any: whether it
/// served plain HTTP, and with server URLs its stored secrets and which of them are derived.
enum DriveFiles {
    /// Blocks for a bounded time. A drive that fails does not stop the start.
    static func update(
        _ node: NodeConfiguration, derived: [[UInt8]], disks: DiskSurvey?, logger: Logger
    ) {
        guard node.minio.isService || node.http.certificate != nil else { return }
        let calls = Set([node.dataPath] + (disks?.usable.map(\.path) ?? [])).map { place in
            BlockingCall {
                do { try update(AllInOneLayout(path: place), of: node, derived: derived) } catch {
                    logger.warning(
                        "cannot update the node's files on a drive",
                        metadata: ["disk": "\(place)", "error": "\(error)"])
                }
            }
        }
        _ = BlockingCall.values(of: calls, within: DiskSettings.responseSeconds)
    }

    private static func update(
        _ layout: AllInOneLayout, of node: NodeConfiguration, derived: [[UInt8]]
    ) throws {
        let files = FileManager.default
        if mkdir(layout.path, 0o700) == 0 { try DurableFile.syncDirectory(layout.path + "/..") }
        let isMarked = files.fileExists(atPath: layout.plainHTTPMarkPath)
        if node.http.certificate == nil {
            if !isMarked { try DurableFile.replace(layout.plainHTTPMarkPath, with: []) }
        } else if isMarked {
            try files.removeItem(atPath: layout.plainHTTPMarkPath)
            try DurableFile.syncDirectory(layout.path)
        }
        if !derived.allSatisfy(layout.isMarkedDerived) {
            try DerivedSecrets.mark(derived, in: layout)
        }
        if node.minio.serverCount > 1 {
            try ReplicaSite.copySecrets(of: node, to: layout, replaces: false)
        }
    }
}
