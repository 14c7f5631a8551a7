import Core
import Foundation

/// The data directory is blank, and belongs on a disk that `/etc/fstab` lists but that is not
/// mounted. A node would start there as a new node, and the disk would later hide what it stored.
package struct UnmountedDisk: Error, Equatable, CustomStringConvertible {
    let path: String
    let mountPoint: String

    private static let tableBytesMax: Int = 1 << 20

    package var description: String {
        "the data directory \(path) belongs on the disk that /etc/fstab lists at \(mountPoint), "
            + "but that disk is not mounted: mount it, or remove its line from /etc/fstab"
    }

    /// A directory that already holds files passes, so a node that lives there keeps starting.
    package static func check(_ path: String) throws(UnmountedDisk) {
        let names: [String]? = try? FileManager.default.contentsOfDirectory(atPath: path)
        // Containers and some systems have no such file.
        guard names?.allSatisfy({ $0 == "lost+found" }) ?? true,
            let table = try? FileHandle(forReadingAtPath: "/etc/fstab")?
                .read(upToCount: tableBytesMax)
        else { return }
        let text = String(decoding: table, as: UTF8.self)
        let points: [String] =
            mountPoints(above: path, table: text)
            + mountPoints(above: resolved(path), table: text, resolving: resolved)
        if let point = points.first(where: { !isMounted($0) }) {
            throw UnmountedDisk(path: path, mountPoint: point)
        }
    }

    /// The mount points at or above `path`, except the root and bind mounts.
    ///
    /// - Parameter table: In the format of fstab(5).
    static func mountPoints(
        above path: String, table: String, resolving resolve: (String) -> String = { $0 }
    ) -> [String] {
        let parts: [Substring] = path.split(separator: "/")
        return table.split(whereSeparator: \.isNewline).compactMap { line in
            let fields: [Substring] = line.split(whereSeparator: \.isWhitespace)
            guard fields.count >= 2, !fields[0].hasPrefix("#"), fields[1].hasPrefix("/") else {
                return nil
            }
            // A bind mount may be of the same device, so `isMounted` cannot tell.
            let options: [Substring] = fields.count > 3 ? fields[3].split(separator: ",") : []
            guard !options.contains("bind"), !options.contains("rbind") else { return nil }
            let point: [Substring] = resolve(FileSystem.unescaped(fields[1])).split(separator: "/")
            guard !point.isEmpty, parts.starts(with: point) else { return nil }
            return "/" + point.joined(separator: "/")
        }
    }

    /// Follows the symbolic links in the part of the path that exists.
    private static func resolved(_ path: String) -> String {
        let existing: String = Container.nearestExisting(path)
        let rest = path.split(separator: "/").dropFirst(existing.split(separator: "/").count)
        let real: String = URL(fileURLWithPath: existing).resolvingSymlinksInPath().path
        return real + "/" + rest.joined(separator: "/")
    }

    /// Compares devices, because the mount table of a service under systemd also lists each
    /// directory of `ReadWritePaths=`.
    private static func isMounted(_ point: String) -> Bool {
        guard let device = Container.device(of: point) else { return false }
        return device != Container.device(of: point + "/..")
    }
}
