import Backup
import Core
import NodeConfiguration

/// Detects a backup directory that would be lost together with what it is to protect.
package struct BackupPlacement: Sendable {
    private let location: BackupLocation
    /// By ``FileSystem/pool``, a data directory on it.
    private let dataPaths: [String: String]

    /// Blocks for a bounded time.
    package init(of location: BackupLocation, dataPaths paths: [String]) {
        self.location = location
        guard case .directory = location else {
            dataPaths = [:]
            return
        }
        let calls = paths.map { path in
            BlockingCall { FileSystem(of: path).map { ($0.pool, path) } }
        }
        let found = BlockingCall.values(of: calls, within: DiskSettings.responseSeconds)
        dataPaths = Dictionary(found.compactMap { $0 ?? nil }) { first, _ in first }
    }

    package func warning(on fileSystem: FileSystem) -> String? {
        let isRoot: Bool = fileSystem.mountPoint == "/"
        if isRoot,
            Container.isImage || FirstProcess.isCurrentProcess || fileSystem.type == "overlay"
        {
            return "the backup target \(location) is in the container's own layer, and is lost "
                + "when the container is recreated: mount a volume there"
        }
        if fileSystem.type == "tmpfs" {
            return "the backup target \(location) is in memory, and is lost at the next restart: "
                + "use a disk or a share"
        }
        return dataPaths[fileSystem.pool].map {
            "the backup target \(location) is on the same disk as the data in \($0), and would be "
                + "lost with it: use another disk, a share or a bucket"
        }
    }
}
