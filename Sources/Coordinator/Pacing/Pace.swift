import Core

/// Decides how often the coordinator of a one-process cluster polls for background work. In any
/// other cluster the mode stays ``Mode/normal``.
struct Pace {
    enum Mode {
        /// The steps to the first cluster map wait for each other's polls.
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
    ///   - changeCount: Rises with each change of the catalogue or of a node's liveness.
    mutating func mode(
        isAlone: Bool, hasMap: Bool, changeCount: UInt64, now: MonotonicTime
    ) -> Mode {
        let now = now.milliseconds
        if changeCount != self.changeCount { (self.changeCount, changedAt) = (changeCount, now) }
        guard isAlone else { return .normal }
        guard hasMap else {
            return now < startedAt + Self.formingMillisecondsMax ? .forming : .normal
        }
        return now < changedAt + Self.idleAfterMilliseconds ? .normal : .idle
    }
}
