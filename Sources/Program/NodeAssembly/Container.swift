import Core
import Foundation
import NodeConfiguration

/// What this process can tell about the container around it.
enum Container {
    private static let processesMax = 1024

    /// The image sets the variable, and has the script.
    static let isImage =
        SettingText.environment[NodeType.defaultVariable] != nil
        && access("/usr/bin/docker-entrypoint.sh", F_OK) == 0

    /// The arguments of `server`: this process's, or those of the node in the same container. The
    /// health check and `docker exec` get the node's environment, but not its command.
    static let serverArguments: [String]? = {
        if let own = MinIOArguments.words(in: ProcessArguments.current) { return own }
        guard isImage, !["start", "dev"].contains(ProcessArguments.current.first) else {
            return nil
        }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        for process in names.compactMap({ Int($0) }).sorted().prefix(processesMax) {
            guard ["dstnode\n", "minio\n"].contains(read("\(process)/comm")),
                let command = read("\(process)/cmdline"),
                let words = MinIOArguments.words(in: ProcessArguments.parse(Data(command.utf8))),
                // Containers can share their process list, but not their mounts.
                read("\(process)/mountinfo") == read("self/mountinfo")
            else { continue }
            return words
        }
        return nil
    }()

    /// `nil` if the process has exited.
    private static func read(_ name: String) -> String? {
        try? TextFile.read("/proc/" + name, bytesMax: 256 << 10)
    }

    /// Whether the directory, or the nearest existing one above it, is off the root file system.
    static func isOnVolume(_ path: String) -> Bool {
        let existing: String = nearestExisting(path)
        if device(of: existing) != device(of: "/") { return true }
        // With the storage driver vfs, the container's root is on the same device as its volumes.
        guard isImage, let mountPoint = FileSystem(of: existing)?.mountPoint else { return false }
        return !["", "/"].contains(mountPoint)
    }

    /// Docker and Podman name such a volume with 64 hex digits.
    static func isOnAnonymousVolume(_ path: String) -> Bool {
        let source = FileSystem(nearest: path)?.origin.split(separator: "/") ?? []
        guard source.last == "_data", let name = source.dropLast().last else { return false }
        return name.count == 64 && name.allSatisfy(\.isHexDigit)
    }

    static func nearestExisting(_ path: String) -> String {
        var place = path
        while device(of: place) == nil, place != "/" {
            place = URL(fileURLWithPath: place).deletingLastPathComponent().path
        }
        return place
    }

    static func device(of path: String) -> UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_dev) : nil
    }
}
