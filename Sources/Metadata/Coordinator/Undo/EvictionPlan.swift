import Core
import Messages

/// Decides how much of the undo history to give up for space. Pure.
///
/// All histories are cut to one size, so the bucket that holds most loses first. Each cut takes a
/// small share, and the next waits until the disks have reported its effect.
struct EvictionPlan {
    struct Pressure: Equatable {
        var storage: ProtoSpacePressure = .none
        var coordinators: ProtoSpacePressure = .none
        /// Chunks and the catalogue are known to share their disks.
        var isOneDisk: Bool = false
        /// The history's rows, with their inline objects, take a notable share of a disk that a
        /// storage node may share with a coordinator.
        var rowsDisplaceChunks: Bool = false

        var highest: ProtoSpacePressure { .highest([storage, coordinators]) }
    }

    /// Evicting this little frees no useful space, and may erase an idle bucket's history.
    static let sparedBytes: Int64 = 4 << 20
    /// Longer than a heartbeat takes to reach every coordinator, and shorter than the pause between
    /// two idle rounds, so that jitter does not skip one.
    private static let cutMilliseconds: UInt64 = 1_500
    /// A cut takes this fraction of the history. While space is critical, each takes twice as much
    /// as the one before.
    private static let firstDivisor: Int64 = 16

    private var last: (trim: ProtoTrimHistory, at: MonotonicTime)?
    private var divisor: Int64 = firstDivisor

    /// - Parameter histories: Those of all ranges.
    /// - Returns: The limits that apply now; without `bytesKept` if nothing is to be evicted.
    mutating func trim(
        of histories: [ProtoHistory], under pressure: Pressure, at now: MonotonicTime
    ) -> ProtoTrimHistory {
        guard pressure.highest != .none else {
            self = EvictionPlan()
            return ProtoTrimHistory()
        }
        if let last, now.milliseconds < last.at.milliseconds + Self.cutMilliseconds {
            return last.trim
        }
        // Writes are about to wait, so every second cut takes rows of any age, and only for their
        // own size. Unlike chunks, they free their space at once.
        let cutsRows: Bool =
            pressure.storage == .critical && pressure.rowsDisplaceChunks
            && last?.trim.evictsRecent == false
        divisor = pressure.highest == .critical ? max(1, divisor / 2) : Self.firstDivisor
        var trim = ProtoTrimHistory()
        trim.countsChunks = !cutsRows && (pressure.storage != .none || pressure.isOneDisk)
        trim.countsCatalogue = pressure.coordinators != .none || pressure.rowsDisplaceChunks
        // The chunks of a recent removal would wait for their grace period anyway.
        trim.evictsRecent = pressure.coordinators == .critical || cutsRows
        let sizes: [Int64] = histories.map(trim.bytes)
        let total: Int64 = sizes.reduce(0, +)
        let spared: Int64 = pressure.coordinators == .critical ? 0 : min(total, Self.sparedBytes)
        let cut: Int64 = min(total / (cutsRows ? min(divisor, 4) : divisor) + 1, total - spared)
        trim.bytesKept = Self.level(of: sizes, freeing: cut)
        last = (trim, now)
        return trim
    }

    /// The greatest size to which the largest ones must be cut to free so many bytes.
    static func level(of sizes: [Int64], freeing bytes: Int64) -> Int64 {
        let sorted: [Int64] = sizes.sorted(by: >)
        var sum: Int64 = 0
        for (index, size) in sorted.enumerated() {
            sum += size
            let level: Int64 = (sum - bytes) / Int64(index + 1)
            if level >= sorted.dropFirst(index + 1).first ?? 0 { return level }
        }
        return 0
    }
}

extension ProtoHistory {
    /// Whether a row or the record of a deleted bucket has outlived the window.
    func hasExpired(at now: WallTime) -> Bool {
        guard oldestUs > 0 || hasDeleted else { return false }
        let since: Int64 = oldestUs > 0 ? oldestUs : deleted.deletedUs
        return effectiveWindowMs == 0 || since / 1000 + effectiveWindowMs < now.milliseconds
    }

    func hasRow(olderThan milliseconds: Int64, at now: WallTime) -> Bool {
        oldestUs > 0 && oldestUs / 1000 + milliseconds < now.milliseconds
    }
}
