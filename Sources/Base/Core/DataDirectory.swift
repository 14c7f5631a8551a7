import Foundation
import Synchronization

/// The identity of a node, kept in `node.json` in its data directory.
///
/// ```json
/// {"cluster": "…32 hex digits…", "format": 1, "node": "…", "role": "storage"}
/// ```
package struct NodeIdentity: Sendable, Equatable, Codable {
    /// The formats that this binary reads. A directory starts with the first; the second differs
    /// only in that release 0.3.0 refuses it.
    package static let formats: ClosedRange<Int> = 1...2

    package let node: NodeID
    /// `nil` until the node has found or formed its cluster.
    package internal(set) var cluster: ClusterID?
    package let role: NodeRole
    package internal(set) var format: Int

    package init(node: NodeID, cluster: ClusterID?, role: NodeRole) {
        self.node = node
        self.cluster = cluster
        self.role = role
        self.format = Self.formats.lowerBound
    }
}

/// Why a data directory cannot be used. The process reports it and refuses to start.
package enum DataDirectoryError: Error, Equatable, CustomStringConvertible {
    /// Another process holds the directory's lock.
    case locked(path: String)
    case otherRole(path: String, found: NodeRole, wanted: NodeRole)
    case otherVersion(path: String, found: Int)
    case otherCluster(path: String, found: ClusterID, wanted: ClusterID)
    /// `node.json` exists, but cannot be parsed.
    case damaged(path: String, reason: String)
    /// The directory has other files but no `node.json`, so it is not a data directory.
    case foreign(path: String, found: String)
    /// `dstnode restore` or `dstnode recover` was interrupted; see ``StagedDirectory``.
    case unfinished(path: String, isCommitted: Bool)
    case notDirectory(path: String)
    case readOnly(path: String)
    case full(path: String)
    case failed(path: String, operation: String, reason: String)

    package var description: String {
        switch self {
        case .locked(let path):
            "the data directory \(path) is in use by another process: stop that one first, or give "
                + "each node its own DATA_PATH"
        case .otherRole(let path, let found, let wanted):
            "the data directory \(path) belongs to a \(found.rawValue) node, not to a "
                + "\(wanted.rawValue) node: set NODE_TYPE=\(found.rawValue), or give another "
                + "DATA_PATH"
        case .otherVersion(let path, let found):
            "the data directory \(path) has format version \(found); this binary supports "
                + "1 to \(NodeIdentity.formats.upperBound): start the version of dstnode that wrote "
                + "it, or a newer one"
        case .otherCluster(let path, let found, let wanted):
            "the data directory \(path) belongs to the cluster \(found), not to \(wanted): correct "
                + "SEED_NODES. Keep the directory: it may hold the only copy of its cluster's data. "
                + "If the coordinators formed a new cluster after losing their disks, use "
                + "`dstnode restore` or `dstnode recover`"
        case .damaged(let path, let reason):
            "\(path)/node.json is damaged (\(reason)): restore it from a backup, or keep this "
                + "directory and give another DATA_PATH to join as a new node"
        case .foreign(let path, let found):
            "\(path) holds \(found) but no node.json, so it is not a data directory: give "
                + "another one as DATA_PATH"
        case .unfinished(let path, let isCommitted):
            "`dstnode restore` or `dstnode recover` was interrupted in the data directory \(path): "
                + "run the same command again"
                + (isCommitted ? "" : ", or delete \(path)/\(StagedDirectory.name) to cancel it")
        case .notDirectory(let path):
            "\(path) is not a directory: give a directory as DATA_PATH"
        case .readOnly(let path):
            "the data directory \(path) can't be written by user \(geteuid()), which runs this "
                + "process: check its owner, its permissions, whether the disk is mounted "
                + "read-only, and, for a systemd service, whether its ReadWritePaths name it"
        case .full(let path):
            "the disk of the data directory \(path) has too little free space (a node needs "
                + "\(ByteSize.format(DataDirectory.freeBytesMin))): free up space or move it to a larger disk"
        case .failed(let path, let operation, let reason):
            "the data directory \(path) can't be used (\(operation): \(reason)): check the disk"
        }
    }
}

/// A node's directory on disk, held by this process alone.
///
/// | file | |
/// |---|---|
/// | `node.json` | identity, see ``NodeIdentity``; replaced as a whole, never changed in place |
/// | `node.json.copy` | repairs it, see ``ShadowCopy`` |
/// | `lock` | held (`flock`) while a process uses the directory; has its process id |
///
/// The lock is released when the process exits, even by a crash. Each role keeps its own folders
/// beside these files.
package final class DataDirectory: Sendable {
    /// A new node is refused with less free space than this, which is enough for a checkpoint of a
    /// small node.
    package static let freeBytesMin = 16 << 20

    /// The free space of the file system of `path`; `nil` if it cannot be determined. Blocks.
    package static func freeBytes(at path: String) -> Int? { try? SystemFile.freeBytes(path) }

    static let fileName = "node.json"
    static let lockName = "lock"

    package let path: String
    private let lock: Mutex<FileHandleOwner?>
    private let state: LockedIdentity

    package var identity: NodeIdentity { state.value }

    /// Opens the directory. An empty or missing one is initialized with a new node identity.
    ///
    /// - Throws: ``DataDirectoryError``; nothing was changed except that the directory may exist.
    package static func open(
        path: String, role: NodeRole, using random: inout some RandomNumberGenerator
    ) throws(DataDirectoryError) -> DataDirectory {
        try makeDirectory(path)
        let lock = try acquireLock(path)
        let staged = StagedDirectory(path: path)
        if staged.exists { throw .unfinished(path: path, isCommitted: try staged.isCommitted) }
        if let identity = try read(path) {
            guard identity.role == role else {
                throw .otherRole(path: path, found: identity.role, wanted: role)
            }
            // An existing node starts even on a full disk, because its data is needed. Its role
            // refuses the writes that do not fit.
            do { try checkWritable(path) } catch .full {}
            try protectIdentity(in: path)
            return DataDirectory(path: path, lock: lock, identity: identity)
        }
        if let found = try files(in: path).first(where: { !isAllowedInNewDirectory($0) }) {
            throw .foreign(path: path, found: found)
        }
        try checkWritable(path)
        let identity = NodeIdentity(node: .random(using: &random), cluster: nil, role: role)
        try write(identity, to: path)
        return DataDirectory(path: path, lock: lock, identity: identity)
    }

    private init(path: String, lock: FileHandleOwner, identity: NodeIdentity) {
        self.path = path
        self.lock = Mutex(lock)
        state = LockedIdentity(identity)
    }

    /// Unlocks the directory before the process exits. Call it once nothing writes there any more.
    package func release() { lock.withLock { $0 = nil } }

    /// Path of a folder or file of a role.
    package func path(of name: String) -> String { path + "/" + name }

    /// Records the cluster once it is known. Durable when it returns; repeating it is harmless.
    ///
    /// - Throws: ``DataDirectoryError/otherCluster(path:found:wanted:)`` if the node is in another.
    package func join(_ cluster: ClusterID) throws(DataDirectoryError) {
        var identity = state.value
        if identity.cluster == cluster { return }
        if let found = identity.cluster {
            throw .otherCluster(path: path, found: found, wanted: cluster)
        }
        identity.cluster = cluster
        try Self.write(identity, to: path)
        state.value = identity
        try Self.protectIdentity(in: path)
    }

    /// Makes older releases refuse the directory before they open any other file. Blocks.
    package func raiseFormat() throws(DataDirectoryError) {
        var identity = state.value
        if identity.format == NodeIdentity.formats.upperBound { return }
        identity.format = NodeIdentity.formats.upperBound
        try Self.write(identity, to: path, using: ShadowCopy.replace)
        state.value = identity
    }

    /// Makes the directory that of a new node in the same cluster.
    package func replaceNode(with node: NodeID) throws(DataDirectoryError) {
        let new = NodeIdentity(node: node, cluster: identity.cluster, role: identity.role)
        try Self.write(new, to: path)
        state.value = new
        try Self.protectIdentity(in: path)
    }

    // MARK: Files

    private static func protectIdentity(in path: String) throws(DataDirectoryError) {
        do { try ShadowCopy.synchronize(path + "/" + fileName) } catch {
            throw translate(SystemFile.Failure(operation: error.call, code: error.code), path: path)
        }
    }

    static func identityBytes(in path: String) throws(DataDirectoryError) -> Data? {
        if let corrected = ShadowCopy.correction(of: path + "/" + fileName) {
            return Data(corrected)
        }
        do {
            return try SystemFile.read(path + "/" + fileName, bytesMax: 64 << 10)
        } catch {
            if error.code == ENOENT { return nil }
            throw .failed(path: path, operation: "read \(fileName)", reason: error.reason)
        }
    }

    /// The identity in a directory that need not be open; `nil` if it has none.
    package static func read(_ path: String) throws(DataDirectoryError) -> NodeIdentity? {
        guard let bytes = try identityBytes(in: path) else { return nil }
        struct Version: Codable { let format: Int }
        do {
            // Check the version first: another format may have a different structure.
            let version = try JSONDecoder().decode(Version.self, from: bytes)
            guard NodeIdentity.formats.contains(version.format) else {
                throw DataDirectoryError.otherVersion(path: path, found: version.format)
            }
            return try JSONDecoder().decode(NodeIdentity.self, from: bytes)
        } catch let error as DataDirectoryError {
            throw error
        } catch {
            throw .damaged(path: path, reason: "it is not a valid node identity file")
        }
    }

    static func write(
        _ identity: NodeIdentity, to path: String,
        using replace: (String, [UInt8]) throws -> Void = { try DurableFile.replace($0, with: $1) }
    ) throws(DataDirectoryError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        do {
            let bytes = try encoder.encode(identity)
            try replace(path + "/" + fileName, Array(bytes))
        } catch let error as DurableFileError {
            throw translate(SystemFile.Failure(operation: error.call, code: error.code), path: path)
        } catch {
            throw .failed(path: path, operation: "encode", reason: "\(error)")
        }
    }

    static func makeDirectory(_ path: String) throws(DataDirectoryError) {
        do {
            try SystemFile.makeDirectory(path)
        } catch {
            if error.code == ENOTDIR || error.code == EEXIST { throw .notDirectory(path: path) }
            throw translate(error, path: path)
        }
    }

    private static func acquireLock(_ path: String) throws(DataDirectoryError) -> FileHandleOwner {
        do {
            return try SystemFile.lock(path + "/" + lockName)
        } catch {
            if error.code == EWOULDBLOCK { throw .locked(path: path) }
            throw translate(error, path: path)
        }
    }

    private static func checkWritable(_ path: String) throws(DataDirectoryError) {
        let probe = path + "/" + fileName + ".probe"
        do {
            if try SystemFile.freeBytes(path) < freeBytesMin {
                throw DataDirectoryError.full(path: path)
            }
            try DurableFile.replace(probe, with: Array("probe".utf8))
            try SystemFile.remove(probe)
        } catch let error as DataDirectoryError {
            throw error
        } catch let error as DurableFileError {
            throw translate(SystemFile.Failure(operation: error.call, code: error.code), path: path)
        } catch let error as SystemFile.Failure {
            throw translate(error, path: path)
        } catch {
            throw .failed(path: path, operation: "probe", reason: "\(error)")
        }
    }

    /// Folders that Synology, QNAP, NetApp and Windows servers put into a share, at any depth.
    package static let serverFolders: Set<String> = [
        "@eaDir", "@tmp", "#recycle", "#snapshot", "@Recycle", "@Recently-Snapshot", ".@__thumb",
        ".snapshot", ".zfs", "$RECYCLE.BIN", "System Volume Information",
    ]

    /// The names in any directory, sorted, without ``serverFolders``.
    package static func files(in path: String) throws(DataDirectoryError) -> [String] {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: path)
                .filter { !serverFolders.contains($0) }.sorted()
        } catch {
            throw .failed(path: path, operation: "list", reason: "\(error)")
        }
    }

    /// Whether a directory without `node.json` may hold this entry and still count as empty: files
    /// of an interrupted first start, and `lost+found`.
    package static func isAllowedInNewDirectory(_ name: String) -> Bool {
        name == lockName || name == "lost+found" || name.hasPrefix(fileName)
    }

    static func translate(
        _ failure: SystemFile.Failure, path: String
    ) -> DataDirectoryError {
        switch failure.code {
        case EROFS, EACCES, EPERM: .readOnly(path: path)
        case ENOSPC, EDQUOT: .full(path: path)
        default: .failed(path: path, operation: failure.operation, reason: failure.reason)
        }
    }
}
