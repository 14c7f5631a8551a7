import Core
import Foundation
import NodeConfiguration

/// Opens the data directory of `NODE_TYPE=all`.
package enum AllInOneDirectory {
    /// The directory cannot be used until an operator acts.
    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    /// Locks the directory of each role, and creates those that are missing.
    ///
    /// - Parameter replica: The coordinator's directory; `nil` if it has none here.
    static func open(
        for configuration: NodeConfiguration, replica: String?
    ) throws -> [NodeRole: DataDirectory] {
        let layout = AllInOneLayout(path: configuration.dataPath)
        try checkContents(of: layout)
        if !layout.exists { try refuseOtherLayout(beside: layout.path) }
        if configuration.minio.usesOwnDirectories, !layout.exists {
            try configuration.places.map(MinIOService.drive).forEach(refuseStrayObjects)
        }
        if configuration.isStandalone, replica == layout.path(of: .coordinator), layout.holdsData,
            !layout.hasJoined(.coordinator)
        {
            throw Refusal(
                description: "\(layout.path) holds data, but its catalogue in "
                    + "\(layout.path(of: .coordinator)) is missing: put that directory back, run "
                    + "`dstnode restore`, or set SEED_NODES if the cluster has other nodes")
        }
        if configuration.disks.paths.isEmpty, layout.exists, !layout.hasIdentity(.storage),
            try DataDirectory.files(in: layout.path).contains(where: DiskFacts.isDataDirectory)
        {
            throw Refusal(
                description: "\(layout.path) is one disk of a node with DATA_PATHS: set DATA_PATHS "
                    + "to all disks of this node")
        }
        var random = SystemRandomNumberGenerator()
        var directories: [NodeRole: DataDirectory] = [:]
        for role in NodeRole.allCases where role != .storage || configuration.disks.paths.isEmpty {
            guard let path = role == .coordinator ? replica : layout.path(of: role) else {
                continue
            }
            directories[role] = try DataDirectory.open(path: path, role: role, using: &random)
        }
        return directories
    }

    /// A drive may have responded too late for the choice of the layout.
    private static func refuseOtherLayout(beside path: String) throws {
        let drive = MinIOService.drive(of: path)
        let other = drive == path ? "\(path)/\(MinIOService.ownDirectoryName)" : drive
        // A MinIO object that has the name of an identity file is not a node's identity.
        let gateway = AllInOneLayout(path: other).path(of: .gateway)
        guard (try? DataDirectory.read(gateway)) != nil else { return }
        throw Refusal(description: "\(other) holds a node: check the disk, and start again")
    }

    /// MinIO's objects without its `.minio.sys` cannot be taken over, and must not seem deleted.
    private static func refuseStrayObjects(on drive: String) throws {
        guard !BucketDirectories.holdsMinIO(drive), access(drive, R_OK) == 0 else { return }
        for name in try DataDirectory.files(in: drive)
        where !name.hasPrefix(".") && BucketDirectories.holdsMinIOObjects("\(drive)/\(name)") {
            throw Refusal(
                description: "\(drive)/\(name.printable) holds MinIO's data, but \(drive) has no "
                    + ".minio.sys; nothing was changed. Name the directories that MinIO had, or "
                    + "copy the objects from the running MinIO with `dstnode migrate start`")
        }
    }

    /// Refuses a directory that belongs to a single role or to other software. Changes nothing.
    package static func checkContents(of layout: AllInOneLayout) throws {
        let path = layout.path
        var status = stat()
        guard stat(path, &status) == 0 else { return }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            throw DataDirectoryError.notDirectory(path: path)
        }
        guard access(path, R_OK | X_OK) == 0 else { throw DataDirectoryError.readOnly(path: path) }
        if let role = try DataDirectory.read(path)?.role.rawValue {
            throw Refusal(
                description: "the data directory \(path) belongs to a \(role) node, not to a node "
                    + "with all roles: set NODE_TYPE=\(role), or give another DATA_PATH")
        }
        guard !layout.exists else { return }
        guard access(path, W_OK) == 0 else { throw DataDirectoryError.readOnly(path: path) }
        // Hidden files, such as .gitkeep, are common in a directory that is meant to be empty.
        let foreign = try DataDirectory.files(in: path).first {
            !AllInOneLayout.isOwnName($0) && !DataDirectory.isAllowedInNewDirectory($0)
                && !$0.hasPrefix(".")
                && !BucketDirectories.holdsNoFile("\(path)/\($0)")
        }
        if let foreign { throw DataDirectoryError.foreign(path: path, found: foreign) }
    }
}
