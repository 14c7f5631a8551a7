import Foundation

/// The mounted file system that holds a path. Creating one blocks, on a hung disk indefinitely.
package struct FileSystem: Equatable, Sendable {
    /// As in `/proc/mounts`, such as `ext4` or `fuse.mergerfs`; empty where that is unknown.
    package let type: String
    package let mountPoint: String
    /// Equal for paths that fail together and share their free space: those of one file system,
    /// the subvolumes of one btrfs file system, and the datasets of one ZFS pool.
    package let pool: String
    /// The device number and the directory of it that is mounted, such as `8:1/srv`. Only bind
    /// mounts and subvolumes have a directory other than `/`.
    package let origin: String

    private static let mountTableBytesMax: Int = 16 << 20

    /// `nil` if the path does not exist.
    package init?(of path: String) {
        var status = stat()
        guard stat(path, &status) == 0, let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        self.init(
            realPath: String(cString: resolved), device: UInt64(status.st_dev),
            mountTable: Self.mountTable())
    }

    /// Empty without `/proc`. Each device number then counts as a pool.
    package static func mountTable() -> String {
        let table: Data? = try? SystemFile.read(
            "/proc/self/mountinfo", bytesMax: mountTableBytesMax)
        return String(decoding: table ?? Data(), as: UTF8.self)
    }

    /// Of the path, or of the nearest directory above it that exists.
    package init?(nearest path: String) {
        let parts: [Substring] = path.split(separator: "/")
        let found: FileSystem? = (0...parts.count).reversed().lazy.compactMap {
            FileSystem(of: "/" + parts[..<$0].joined(separator: "/"))
        }.first
        guard let found else { return nil }
        self = found
    }

    /// - Parameter mountTable: In the format of `/proc/self/mountinfo`; see proc(5).
    package init(realPath: String, device: UInt64, mountTable: String) {
        var found: (point: String, numbers: Substring, type: Substring, source: Substring) = (
            "", "", "", ""
        )
        var root: Substring = ""
        for line in mountTable.split(separator: "\n") {
            let fields: [Substring] = line.split(separator: " ")
            guard let dash = fields.firstIndex(of: "-"), dash > 4, dash + 2 < fields.count else {
                continue
            }
            let point: String = Self.unescaped(fields[4])
            // A later mount hides an earlier one at the same place.
            guard point == "/" || (realPath + "/").hasPrefix(point + "/"),
                point.count >= found.point.count
            else { continue }
            found = (point, fields[2], fields[dash + 1], fields[dash + 2])
            root = fields[3]
        }
        origin = found.numbers + Self.unescaped(root)
        type = String(found.type)
        mountPoint = found.point
        pool =
            switch type {
            // Each subvolume has a device number of its own, but the table has the file system's.
            case "btrfs": "btrfs \(found.numbers)"
            // A dataset is named POOL/PATH.
            case "zfs": "zfs \(found.source.prefix { $0 != "/" && $0 != "@" })"
            default: "device \(device)"
            }
    }

    package var isCopyOnWrite: Bool { type == "btrfs" || type == "zfs" }

    /// Whether no file can be created there, although there are free bytes. btrfs reports no
    /// inodes, and ZFS derives their number from the free space.
    package static func lacksInodes(at path: String) -> Bool {
        var status = statvfs()
        return statvfs(path, &status) == 0 && status.f_files > 0 && status.f_favail == 0
            && UInt64(status.f_bavail) &* UInt64(status.f_frsize) >= DataDirectory.freeBytesMin
    }

    /// A path as the mount table and `/etc/fstab` write it, with octal escapes.
    package static func unescaped(_ field: Substring) -> String {
        [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")].reduce(String(field)) {
            $0.replacing($1.0, with: $1.1)
        }
    }
}
