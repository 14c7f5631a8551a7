import Foundation

/// Prometheus' standard `process_` metrics. Those that `/proc` does not provide are absent.
package enum ProcessMetrics {
    private typealias Sample = MetricRegistry.Sample

    /// The fields of `/proc/self/stat` that are exported; see proc(5).
    struct Stat: Equatable {
        let cpuTicks: UInt64
        let threads: UInt64
        /// Since the machine booted.
        let startTicks: UInt64
        let virtualBytes: UInt64
        let residentPages: UInt64

        init?(_ text: String) {
            // The second field is a name in parentheses, which may contain anything.
            guard let end = text.utf8.lastIndex(of: UInt8(ascii: ")")) else { return nil }
            let fields = text.utf8[end...].split(separator: UInt8(ascii: " "))
            func field(_ number: Int) -> UInt64? {
                number - 2 < fields.count ? UInt64(Substring(fields[number - 2])) : nil
            }
            guard let user = field(14), let system = field(15), let threads = field(20),
                let start = field(22), let virtual = field(23), let resident = field(24)
            else { return nil }
            cpuTicks = user &+ system
            self.threads = threads
            startTicks = start
            virtualBytes = virtual
            residentPages = resident
        }
    }

    private static let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))

    /// Computed once, so that a step of the wall clock does not look like a restart.
    private static let bootTime: Double = {
        var uptime = timespec()
        clock_gettime(CLOCK_BOOTTIME, &uptime)
        return Date().timeIntervalSince1970 - Double(uptime.tv_sec) - Double(uptime.tv_nsec) / 1e9
    }()

    package static func samples() -> [MetricRegistry.Sample] {
        var samples: [Sample] = []
        let text = try? String(contentsOfFile: "/proc/self/stat", encoding: .utf8)
        if let stat = text.flatMap(Stat.init) {
            let cpu = Double(stat.cpuTicks) / ticksPerSecond
            let start = bootTime + Double(stat.startTicks) / ticksPerSecond
            let resident = Double(stat.residentPages) * Double(getpagesize())
            samples = [
                Sample("process_cpu_seconds", [], cpu, isCounter: true),
                Sample("process_resident_memory_bytes", [], resident),
                Sample("process_virtual_memory_bytes", [], stat.virtualBytes),
                Sample("process_threads", [], stat.threads),
                Sample("process_start_time_seconds", [], start),
            ]
        }
        if let count = openDescriptors { samples.append(Sample("process_open_fds", [], count)) }
        var limit = rlimit()
        if getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 {
            samples.append(Sample("process_max_fds", [], limit.rlim_cur))
        }
        return samples
    }

    private static var openDescriptors: Int? {
        // Since Linux 6.2 the directory's size is the count, which saves listing it.
        var status = stat()
        if stat("/proc/self/fd", &status) == 0, status.st_size > 0 { return status.st_size }
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        var count = 0
        while readdir(directory) != nil { count += 1 }
        // Without ".", ".." and the descriptor of this listing.
        return count - 3
    }
}
