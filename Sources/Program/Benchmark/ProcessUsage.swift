import Foundation

/// Reads the CPU time and memory of processes from `/proc`.
package enum ProcessUsage {
    /// The other processes that run this binary.
    package static func servers() -> [Int32] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return names.compactMap { Int32($0) }.filter { pid in
            pid != getpid() && text("/proc/\(pid)/comm") == "dstnode\n"
        }.sorted()
    }

    /// Milliseconds of user and system time since each process began. Omits those that are gone.
    static func cpuMilliseconds(of pids: [Int32]) -> [Int32: Double] {
        let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))
        return pids.reduce(into: [:]) { sample, pid in
            // The second field is a name in parentheses, which may hold anything.
            guard let stat = text("/proc/\(pid)/stat"), let end = stat.lastIndex(of: ")") else {
                return
            }
            let fields = stat[stat.index(after: end)...].split(separator: " ")
            guard fields.count > 12, let user = Double(fields[11]), let system = Double(fields[12])
            else { return }
            sample[pid] = (user + system) / ticksPerSecond * 1000
        }
    }

    /// What the sampled processes have used since; `nil` if there are none, or one has exited.
    static func cpuMilliseconds(since sample: [Int32: Double]) -> Double? {
        let current = cpuMilliseconds(of: Array(sample.keys))
        var total: Double?
        for (pid, before) in sample {
            guard let after = current[pid], after >= before else { return nil }
            total = (total ?? 0) + after - before
        }
        return total
    }

    /// Resident bytes, all together.
    static func residentBytes(of pids: [Int32]) -> Int {
        pids.map { pid in
            let fields = (text("/proc/\(pid)/statm") ?? "").split(separator: " ")
            return (fields.count > 1 ? Int(fields[1]) ?? 0 : 0) * Int(getpagesize())
        }.reduce(0, +)
    }

    private static func text(_ path: String) -> String? {
        try? String(contentsOfFile: path, encoding: .utf8)
    }
}
