import Foundation
import NodeConfiguration

/// The memory that this process may use.
struct MemoryLimit: Equatable, Sendable {
    var bytes: Int
    /// The file that sets it; `nil` for the machine's memory.
    var source: String?

    /// The lowest limit of the process's cgroup and those above it, or else the machine's memory.
    static func current() -> MemoryLimit {
        find(physicalBytes: Int(clamping: ProcessInfo.processInfo.physicalMemory)) {
            try? TextFile.read($0, bytesMax: 64 << 10)
        }
    }

    /// - Parameter read: A file's content; `nil` if it is absent.
    static func find(physicalBytes: Int, read: (String) -> String?) -> MemoryLimit {
        // The kernel and the system's services need their part of a machine.
        var lowest: MemoryLimit = MemoryLimit(bytes: physicalBytes / 8 * 7)
        for line in (read("/proc/self/cgroup") ?? "").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isVersion2: Bool = fields[1].isEmpty
            guard isVersion2 || fields[1].split(separator: ",").contains("memory") else { continue }
            let root: String = isVersion2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"
            let names: [String] =
                isVersion2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]
            // A container may have its own cgroup mounted as the root, whatever its path.
            let parts: [String] = fields[2].split(separator: "/").map(String.init)
            for depth in 0...parts.count {
                for name in names {
                    let path: String = ([root] + parts[..<depth] + [name]).joined(separator: "/")
                    let text: String? = read(path)?.trimmingCharacters(in: .whitespacesAndNewlines)
                    if let bytes = text.flatMap({ Int($0) }), bytes < lowest.bytes {
                        lowest = MemoryLimit(bytes: bytes, source: path)
                    }
                }
            }
        }
        return lowest
    }
}
