import Core
import Foundation

/// The data directory is blank, and may belong on a disk of `/etc/fstab` that is not mounted. A
/// node would start there as a new node, and the disk would later hide what it stored.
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
    /// As in the kernel.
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

    /// A directory that already holds files passes, so a node that lives there keeps starting.
    package static func check(_ path: String) throws(UnmountedDisk) {
        let names: [String]? = try? FileManager.default.contentsOfDirectory(atPath: path)
        // Containers and some systems have no such file.
        guard names?.allSatisfy({ $0 == "lost+found" }) ?? true, access(tableFile, F_OK) == 0
        else { return }
        let table: Data
        do {
            let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: tableFile))
            table = try file.read(upToCount: tableBytesMax) ?? Data()
        } catch {
            if Container.isOnVolume(resolved(path)) { return }
            throw .unknown(path: path)
        }
        let missing: String? = missingMount(
            for: path, table: String(decoding: table, as: UTF8.self),
            mounts: FileSystem.mountTable(), resolving: resolved)
        if let missing { throw .listed(path: path, mountPoint: missing) }
    }

    /// The first mount point of `table` whose disk should hold `path`, but does not.
    ///
    /// - Parameters:
    ///   - table: In the format of fstab(5).
    ///   - mounts: In the format of `/proc/self/mountinfo`.
    static func missingMount(
        for path: String, table: String, mounts: String, resolving resolve: (String) -> String
    ) -> String? {
        // The device and the directory on it that hold `path`, by the mount at or above `base`.
        func place(of path: [Substring], by base: [Substring]) -> [Substring] {
            let mount = FileSystem(realPath: joined(base), device: 0, mountTable: mounts)
            return mount.origin.split(separator: "/")
                + path.dropFirst(mount.mountPoint.split(separator: "/").count)
        }
        // Whether `point` shows the directory that `source` is while `disk` is not mounted. A line
        // in the mount table is no proof: systemd adds one for each of `ReadWritePaths=`.
        func shows(_ point: [Substring], _ source: [Substring], beneath disk: Entry) -> Bool {
            source.starts(with: disk.point) && disk.bindSource != disk.point
                && place(of: point, by: point) == place(of: source, by: disk.point.dropLast())
        }
        let entries: [Entry] = parse(table, resolving: resolve)
        // The path may also pass through a disk on which it would be a link to another one.
        let paths: [[Substring]] = [path, resolve(path)].map { $0.split(separator: "/") }
        for entry in entries where paths.contains(where: { $0.starts(with: entry.point) }) {
            if shows(entry.point, entry.point, beneath: entry) { return joined(entry.point) }
            guard let source = entry.bindSource else { continue }
            if let disk = entries.first(where: { shows(entry.point, source, beneath: $0) }) {
                return joined(disk.point)
            }
        }
        return nil
    }

    /// Leaves out the root and swap space.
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
            return entry.point.isEmpty ? nil : entry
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
