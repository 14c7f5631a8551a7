import Core
import Foundation
import NodeConfiguration

/// The data directory holds no node, and may belong on a disk of `/etc/fstab` that is not mounted.
/// A node would start there as a new node, and the disk would later hide what it stored.
package enum UnmountedDisk: Error, Equatable, CustomStringConvertible {
    case listed(path: String, mountPoint: String)
    /// The directory is on the system disk, and `/etc/fstab` cannot be read.
    case unknown(path: String)

    /// A line of fstab(5). Its paths are split into components, without symbolic links.
    private struct Entry {
        let point: [Substring]
        /// The directory that a bind mount shows at `point`.
        let bindSource: [Substring]?
    }

    private static let tableFile: String = "/etc/fstab"
    private static let tableBytesMax: Int = 1 << 20
    /// As in the kernel. It also limits a chain of bind mounts.
    private static let linksMax: Int = 40

    package var description: String {
        switch self {
        case .listed(let path, let mountPoint):
            "the data directory \(path) belongs on the disk that /etc/fstab lists at "
                + "\(mountPoint), but that disk is not mounted: mount it, or remove its line "
                + "from /etc/fstab"
        case .unknown(let path):
            "the data directory \(path) is blank and on the system disk, and the node cannot read "
                + "/etc/fstab to see whether it belongs on another disk: make that file readable "
                + "for the node's first start"
        }
    }

    /// A directory that already holds a node passes, so that node keeps starting. Other files prove
    /// nothing: operators leave markers in empty mount points.
    package static func check(_ path: String) throws(UnmountedDisk) {
        guard access(path + "/node.json", F_OK) != 0, !AllInOneLayout(path: path).exists else {
            return
        }
        if let point = missingMount(for: path) { throw .listed(path: path, mountPoint: point) }
        // Containers and some systems have no such file.
        if access(tableFile, F_OK) == 0, readTable() == nil, !Container.isOnVolume(resolved(path)) {
            throw .unknown(path: path)
        }
    }

    /// The mount point of `/etc/fstab` whose disk should hold `path`, but does not.
    package static func missingMount(for path: String) -> String? {
        readTable().flatMap {
            missingMount(for: path, table: $0, mounts: FileSystem.mountTable(), resolving: resolved)
        }
    }

    private static func readTable() -> String? {
        do {
            let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: tableFile))
            return String(
                decoding: try file.read(upToCount: tableBytesMax) ?? Data(), as: UTF8.self)
        } catch {
            return nil
        }
    }

    /// A line in the mount table is no proof of a disk, because systemd adds one for each directory
    /// of `ReadWritePaths=`. So this asks whether the path is where it would be without the disk.
    ///
    /// - Parameters:
    ///   - table: In the format of fstab(5).
    ///   - mounts: In the format of `/proc/self/mountinfo`.
    static func missingMount(
        for path: String, table: String, mounts: String, resolving resolve: (String) -> String
    ) -> String? {
        func mount(at path: String) -> FileSystem {
            FileSystem(realPath: path, device: 0, mountTable: mounts)
        }
        // The device and the directory on it that hold `path`, by the mount at or above `base`.
        func place(of path: [Substring], by base: [Substring]) -> [Substring] {
            let found: FileSystem = mount(at: joined(base))
            return found.origin.split(separator: "/")
                + path.dropFirst(found.mountPoint.split(separator: "/").count)
        }
        // A mount point is no link, and looking at that of a hung share would block.
        let entries: [Entry] = parse(table) { mount(at: $0).mountPoint == $0 ? $0 : resolve($0) }
        var intended: [Substring] = resolve(path).split(separator: "/")
        let actual: [Substring] = place(of: intended, by: intended)
        for _ in 0..<linksMax {
            let above: [Entry] = entries.filter { intended.starts(with: $0.point) }
            for entry in above where actual == place(of: intended, by: entry.point.dropLast()) {
                return joined(entry.point)
            }
            // A bind mount that was made before its source's disk shows the directory beneath it.
            guard let nearest = above.max(by: { $0.point.count < $1.point.count }),
                let source = nearest.bindSource
            else { break }
            intended = source + intended.dropFirst(nearest.point.count)
        }
        return nil
    }

    /// Leaves out the root, swap space, and directories that are bound onto themselves.
    private static func parse(_ table: String, resolving resolve: (String) -> String) -> [Entry] {
        func components(_ field: Substring) -> [Substring] {
            resolve(FileSystem.unescaped(field)).split(separator: "/")
        }
        return table.split(whereSeparator: \.isNewline).compactMap { line in
            let fields: [Substring] = line.split(whereSeparator: \.isWhitespace)
            guard fields.count >= 2, !fields[0].hasPrefix("#"), fields[1].hasPrefix("/") else {
                return nil
            }
            let options: [Substring] = fields.count > 3 ? fields[3].split(separator: ",") : []
            let isBind: Bool = options.contains("bind") || options.contains("rbind")
            let entry = Entry(
                point: components(fields[1]), bindSource: isBind ? components(fields[0]) : nil)
            return entry.point.isEmpty || entry.point == entry.bindSource ? nil : entry
        }
    }

    /// Follows symbolic links, also those that dangle because their disk is not mounted.
    static func resolved(_ path: String) -> String {
        var done: [Substring] = []
        var rest: [Substring] = path.split(separator: "/")
        if !path.hasPrefix("/") {
            done = FileManager.default.currentDirectoryPath.split(separator: "/")
        }
        var links: Int = 0
        while !rest.isEmpty {
            let name: Substring = rest.removeFirst()
            if name == ".." { _ = done.popLast() }
            if name == ".." || name == "." { continue }
            guard links < linksMax,
                let target = try? FileManager.default.destinationOfSymbolicLink(
                    atPath: joined(done + [name]))
            else {
                done.append(name)
                continue
            }
            links += 1
            if target.hasPrefix("/") { done = [] }
            rest = target.split(separator: "/") + rest
        }
        return joined(done)
    }

    private static func joined(_ components: [Substring]) -> String {
        "/" + components.joined(separator: "/")
    }
}
