import Core
import Foundation
import NodeConfiguration

/// Why a disk, or the list of disks, cannot be used. The text includes the remedy.
package struct DiskProblem: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }

    static let unresponsive = DiskProblem("it does not respond")
}

/// The result of inspecting one entry of `DATA_PATHS`: its file system, and the node that it holds.
struct DiskFacts: Sendable, Equatable {
    typealias Inspection = Result<DiskFacts, DiskProblem>

    var path: String
    /// Without symbolic links.
    var realPath: String
    var device: UInt64
    var inode: UInt64
    /// See ``FileSystem/pool``; `nil` if only the device is known.
    var pool: String?
    /// The file systems on which its own is mounted.
    var outerDevices: Set<UInt64> = []
    /// The mount point of a disk that should hold it according to `/etc/fstab`, but does not.
    var missingMount: String?
    /// The storage node's data directory; `nil` on a blank disk.
    var directory: String?
    var identity: NodeIdentity?
    /// Saved by `ZONE=auto`.
    var zone: String?
    /// Whether its file system is large enough for a catalogue replica beside the chunks.
    var fitsReplica = true

    private static let replicaDiskBytesMin = 224 << 20
    private static let prefix = "storage-"

    /// Files are opened by path. With a name that no other disk has, a late write fails after an
    /// unmount, and reaches neither the file system below nor a replacement.
    func newDirectory() -> String {
        "\(path)/\(Self.prefix)\(Hex.encode(UInt32.random(in: .min ... .max).bigEndianBytes))"
    }

    /// Equal for entries that fail together.
    var failureDomain: String { pool ?? "device \(device)" }

    static func isDataDirectory(_ name: String) -> Bool {
        name.hasPrefix(prefix) && Hex.decode(String(name.dropFirst(prefix.count)))?.count == 4
    }

    /// Writes nothing. Blocks, on a hung disk indefinitely.
    static func inspect(_ path: String) -> Inspection {
        var status = stat()
        let drive = MinIOService.drive(of: path)
        guard stat(drive, &status) == 0, let resolved = realpath(drive, nil) else {
            return .failure(
                DiskProblem(
                    errno == ENOENT
                        ? "it does not exist: mount the disk, or create the directory on it"
                        : "it cannot be read (\(String(cString: strerror(errno)))): check the disk")
            )
        }
        defer { free(resolved) }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            return .failure(DiskProblem("it is not a directory: name the disk's mount point"))
        }
        var facts = DiskFacts(
            path: path, realPath: String(cString: resolved), device: UInt64(status.st_dev),
            inode: UInt64(status.st_ino))
        facts.pool = FileSystem(of: drive)?.pool
        let size = try? FileManager.default.attributesOfFileSystem(forPath: drive)[.systemSize]
        facts.fitsReplica = !(1..<replicaDiskBytesMin).contains((size as? NSNumber)?.intValue ?? 0)
        let parts = facts.realPath.split(separator: "/")
        let ancestors = parts.indices.map { "/" + parts[..<$0].joined(separator: "/") }
        facts.outerDevices = Set(ancestors.compactMap(Container.device)).subtracting([facts.device])
        facts.missingMount = UnmountedDisk.missingMount(for: drive)
        // A new drive gets the node's directory when its storage node starts.
        if drive != path, access(path, F_OK) != 0, errno == ENOENT { return .success(facts) }
        do {
            facts.directory = try findDirectory(in: path)
            facts.identity = try facts.directory.flatMap { try DataDirectory.read($0) }
            facts.zone = facts.directory.flatMap(AutomaticZone.read)
            return .success(facts)
        } catch {
            return .failure(DiskProblem("\(error)"))
        }
    }

    /// Also finds the directories of a storage node and of an `all` node without `DATA_PATHS`.
    private static func findDirectory(in path: String) throws -> String? {
        let names = try DataDirectory.files(in: path)
        let single = [path, path + "/storage"].filter { directory in
            ["node.json", "store-id"].contains { access("\(directory)/\($0)", F_OK) == 0 }
        }
        let found = single + names.filter(isDataDirectory).map { "\(path)/\($0)" }
        guard found.count <= 1 else {
            throw DiskProblem(
                "it holds \(found.count) data directories (\(found.joined(separator: ", "))): "
                    + "move all but one to other disks")
        }
        if found.isEmpty, names.contains(".minio.sys") {
            throw DataPathCheck.Refusal.minioData(path: path)
        }
        return found.first
    }
}
