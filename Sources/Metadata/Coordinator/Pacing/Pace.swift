import Core

/// Decides how often a coordinator polls for background work: quickly while a cluster forms, and
/// rarely while it is idle. ``PacedClocks`` applies the mode to the background tasks.
struct Pace {
    enum Mode {
        /// A single-process cluster has no cluster map yet. Each step towards the first map waits
        /// for another task's poll, so the polls are sped up.
        case forming
        case normal
        /// Nothing has changed lately, so only the passing of time can create work.
        case idle
    }

    static let formingMillisecondsMax: UInt64 = 5_000
    static let idleAfterMilliseconds: UInt64 = 5_000

    private let startedAt: UInt64
    private var changeCount: UInt64 = 0
    private var changedAt: UInt64

    init(now: MonotonicTime) {
        startedAt = now.milliseconds
        changedAt = now.milliseconds
    }

    /// - Parameters:
    ///   - isAlone: The cluster has no nodes outside this process.
    ///   - hasMap: The cluster map, which assigns partitions to storage nodes, exists.
    ///   - changeCount: Rises with each change of the catalogue or of a node's liveness.
    ///   - isQuiescent: No heartbeat is late, no partition is moving and no replica is damaged.
    mutating func mode(
        isAlone: Bool, hasMap: Bool, isQuiescent: Bool, changeCount: UInt64, now: MonotonicTime
    ) -> Mode {
        let now = now.milliseconds
        if changeCount != self.changeCount || !isQuiescent {
            self.changeCount = changeCount
            changedAt = now
        }
        guard hasMap else {
            return isAlone && now < startedAt + Self.formingMillisecondsMax ? .forming : .normal
        }
        return now < changedAt + Self.idleAfterMilliseconds ? .normal : .idle
    }
}
