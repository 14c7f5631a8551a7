import Foundation

/// Connections that this process has closed, and whose last bytes the kernel is still sending.
///
/// To a slow client these are megabytes. They outlive the process, but not its container or its
/// machine, which go as soon as it has ended. A closed socket can't be asked; the kernel's tables
/// have it (Linux, `Documentation/networking/proc_net_tcp.rst`).
enum ClosingSockets {
    /// `FIN_WAIT1`, `LAST_ACK`, `CLOSING`: our end is said, and not acknowledged.
    private static let states: Set<Substring> = ["04", "09", "0B"]

    /// Reads a line for each TCP socket of the network namespace.
    ///
    /// - Parameter folder: Has the tables. Not `/proc/net`, which systemd's `ProcSubset` hides.
    /// - Throws: Where a table can't be read: nobody knows then. That of IPv6 may be missing.
    static func count(on port: Int, under folder: String = "/proc/self/net") throws -> Int {
        let hasIPv6 = FileManager.default.fileExists(atPath: folder + "/tcp6")
        return try (hasIPv6 ? ["tcp", "tcp6"] : ["tcp"]).reduce(0) { sum, name in
            // Not `contents(atPath:)`, which takes the end of the first page for that of the file.
            let file = try FileHandle(forReadingFrom: URL(filePath: "\(folder)/\(name)"))
            let table = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
            return sum + count(on: port, in: table)
        }
    }

    /// - Parameter table: Lines of `number: address:port address:port state unsent:unread …`.
    static func count(on port: Int, in table: String) -> Int {
        table.split(separator: "\n").count { line in
            let fields = line.split(separator: " ", maxSplits: 5)
            guard fields.count > 4, states.contains(fields[3]),
                let local = fields[1].split(separator: ":").last, Int(local, radix: 16) == port,
                let queue = fields[4].split(separator: ":").first, let bytes = Int(queue, radix: 16)
            else { return false }
            // The end counts as a byte, and is not worth waiting for.
            return bytes > 1
        }
    }
}
