import Core
import Foundation
import Logging
import NodeConfiguration
import NodeSettings

/// Checks `DATA_PATH` before anything is written to it.
package enum DataPathCheck {
    package enum Refusal: Error, CustomStringConvertible {
        case minioData(path: String)
        case owner(path: String)

        package var description: String {
            switch self {
            case .minioData(let path):
                "\(path) holds MinIO's data (.minio.sys); nothing was changed. To take it over, "
                    + "run `dstnode server` with MinIO's drives as its arguments. To migrate over "
                    + "the network, keep MinIO running on it, start dstorage on a new, "
                    + "empty volume, and copy the objects with `dstnode migrate start`: "
                    + "see \"Replace MinIO\" in the manual"
            case .owner(let path):
                "the volume at \(path) can't be written by user \(geteuid()), which runs this "
                    + "container: run `chown -R \(geteuid()):\(getegid())` on the mounted "
                    + "directory, or run the container as its owner (for root, `user: \"0\"` in "
                    + "compose or `docker run --user 0`)"
            }
        }
    }

    /// - Throws: ``Refusal``, ``MissingVolume``, ``UnmountedDisk``.
    static func run(_ loaded: LoadedConfiguration, logger: Logger) throws {
        let path = loaded.configuration.dataPath
        try refuseMinIOData(path)
        try UnmountedDisk.check(path)
        if loaded.configuration.isAllInOne, loaded.configuration.disks.paths.isEmpty {
            // The chunks or the catalogue may have a disk of their own.
            for role in [NodeRole.storage, .coordinator] {
                try UnmountedDisk.check(AllInOneLayout(path: path).path(of: role))
            }
        }
        let isFromMinIO = loaded.isFromMinIO(.node.dataPath) || loaded.isFromMinIO(.node.dataPaths)
        let existing = Container.nearestExisting(path)
        let failure = access(existing, W_OK | X_OK) == 0 ? 0 : errno
        if Container.isImage, Container.isOnVolume(path) {
            if failure == EACCES { throw Refusal.owner(path: existing) }
        } else if Container.isImage, isFromMinIO || !FirstProcess.isCurrentProcess {
            // Many MinIO services, as for tests, have no volume on purpose.
            guard failure == 0 else { throw MissingVolume(path: path) }
            logger.warning(
                """
                no volume is mounted at the data directory: all objects are lost when this \
                container is removed or recreated
                """, metadata: ["path": "\(path)"])
        } else {
            try FirstProcess.checkVolume(path)
        }
    }

    /// Also looks one level down, where a server with several drives keeps them.
    package static func refuseMinIOData(_ path: String) throws(Refusal) {
        func exists(_ name: String) -> Bool { access("\(path)/\(name)", F_OK) == 0 }
        // A node that lives here keeps starting, even if a MinIO was started on it by mistake.
        if exists("node.json") && exists("lock") || AllInOneLayout(path: path).exists { return }
        let names = ["."] + ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [])
        if names.contains(where: { exists("\($0)/.minio.sys") }) {
            throw .minioData(path: path)
        }
    }
}
