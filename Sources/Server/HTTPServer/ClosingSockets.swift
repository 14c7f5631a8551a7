import Foundation

/// Counts the connections that this process has closed while the kernel is still sending their last
/// bytes. Shutdown waits for them.
///
/// For a slow client the unsent data can be megabytes. It outlives the process, but not its
/// container or machine, which may be removed as soon as the process exits. A closed socket cannot
/// be queried, so this reads the kernel's socket tables (Linux,
/// `Documentation/networking/proc_net_tcp.rst`).
enum ClosingSockets {
    /// `FIN_WAIT1`, `LAST_ACK`, `CLOSING`: this side has closed, and its FIN is not acknowledged.
    private static let states: Set<Substring> = ["04", "09", "0B"]

    /// Reads a line for each TCP socket of the network namespace.
    ///
    /// - Parameter folder: The directory of the tables. Not `/proc/net`, which systemd's
    ///   `ProcSubset` hides.
    /// - Throws: If a table cannot be read, so that the count is unknown. The IPv6 table may be
    ///   missing.
    static func count(on port: Int, under folder: String = "/proc/self/net") throws -> Int {
        let hasIPv6 = FileManager.default.fileExists(atPath: folder + "/tcp6")
        return try (hasIPv6 ? ["tcp", "tcp6"] : ["tcp"]).reduce(0) { sum, name in
            // Not `contents(atPath:)`, which stops after the first page of such a file.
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
            // The FIN counts as one byte, and is not worth waiting for.
            return bytes > 1
        }
    }
}
