import Foundation
import Logging

/// Manages this process's limit on open files and connections (`RLIMIT_NOFILE`).
package enum OpenFiles {
    /// Enough for the most client and node connections, the segment files, and a margin.
    static let wanted: UInt64 = 16_384
    static let countMax: UInt64 = 1 << 20

    /// Raises the soft limit to the hard limit, or to ``countMax`` if that is lower.
    ///
    /// - Returns: The resulting limit; `nil` if it cannot be read.
    @discardableResult
    package static func raiseLimit() -> UInt64? {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
            return nil
        }
        let best = min(UInt64(limit.rlim_max), countMax)
        if UInt64(limit.rlim_cur) < best {
            limit.rlim_cur = rlim_t(best)
            _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        }
        return best
    }

    /// Client connections that leave a quarter of the limit to files and other nodes.
    static var clientConnectionsMax: Int {
        let limit = sysconf(Int32(_SC_OPEN_MAX))
        return limit > 0 ? limit - limit / 4 : .max
    }

    /// Raises the limit, with a warning if it stays low.
    package static func raiseLimit(_ logger: Logger) {
        guard let best = raiseLimit(), best < wanted else { return }
        logger.warning(
            """
            open file limit is low: connections may be refused under load; raise it \
            (LimitNOFILE, --ulimit nofile)
            """, metadata: ["limit": "\(best)", "recommended": "\(wanted)"])
    }
}
