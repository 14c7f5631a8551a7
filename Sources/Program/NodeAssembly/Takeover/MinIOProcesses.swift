import Core
import Foundation
import NodeConfiguration

/// Looks in /proc for a `minio server` whose command line names one of the drives. Blocks.
enum MinIOProcesses {
    enum Finding {
        case running(process: String)
        case absent
        /// It could run in another container or on another machine, or name its drives otherwise.
        case unknown
    }

    /// The kernel gives the initial PID namespace a fixed number.
    private static let hostNamespace = "pid:[4026531836]"
    private static let localFileSystems: Set<Substring> = [
        "ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "tmpfs", "overlay",
    ]

    static func find(using drives: [String]) -> Finding {
        let wanted = Set(drives.compactMap { identity($0 + "/.minio.sys") })
        let namespace = try? FileManager.default.destinationOfSymbolicLink(
            atPath: "/proc/self/ns/pid")
        // With hidepid, other users' processes are missing, and so is the first.
        var seesAll =
            namespace == hostNamespace && !text("/proc/1/cmdline").isEmpty
            && drives.allSatisfy(isLocal)
        let own = identity("/proc/self/exe")
        for process in (try? DataDirectory.files(in: "/proc")) ?? [] where Int(process) != nil {
            let words = text("/proc/\(process)/cmdline").split(separator: "\0")
            guard words.first?.split(separator: "/").last?.hasPrefix("minio") == true,
                let command = words.firstIndex(of: "server"),
                identity("/proc/\(process)/exe") != own
            else { continue }
            let used = words[command...].flatMap { word in
                let base = "/proc/\(process)/\(word.hasPrefix("/") ? "root" : "cwd/")"
                return (try? PathList.parse(base + word)) ?? [base + word]
            }.compactMap { identity($0 + "/.minio.sys") }
            if !wanted.isDisjoint(with: used) { return .running(process: process) }
            if used.isEmpty { seesAll = false }
        }
        return seesAll ? .absent : .unknown
    }

    private static func isLocal(_ drive: String) -> Bool {
        let path = URL(fileURLWithPath: drive).resolvingSymlinksInPath().path + "/"
        let mounts = text("/proc/self/mounts").split(separator: "\n").map {
            $0.split(separator: " ")
        }
        let mount = mounts.filter { $0.count > 2 && ($0[1] == "/" || path.hasPrefix($0[1] + "/")) }
            .reversed().max { $0[1].count < $1[1].count }
        return mount.map { localFileSystems.contains($0[2]) } ?? false
    }

    private static func identity(_ path: String) -> [UInt64]? {
        var status = stat()
        return stat(path, &status) == 0 ? [UInt64(status.st_dev), UInt64(status.st_ino)] : nil
    }

    private static func text(_ path: String) -> String {
        String(
            decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(),
            as: UTF8.self)
    }
}
