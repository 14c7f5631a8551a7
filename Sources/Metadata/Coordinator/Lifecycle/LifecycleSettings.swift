import Core
import NodeSettings
import S3Lifecycle

/// How often and how fast lifecycle rules are applied. Pure.
package struct LifecycleSettings: Sendable {
    /// The length of a day in lifecycle rules (`LIFECYCLE_DAY`).
    package var dayMilliseconds: Int64
    /// The most deletions per second (`LIFECYCLE_RATE`).
    package var rate: Int

    /// How many versions may be examined in the time of one deletion.
    static let scansPerDeletion = 5
    /// A pass begins this long after midnight, so that every accurate clock has passed midnight.
    static let marginMilliseconds: Int64 = 60_000

    package init(_ settings: NodeSettings = NodeSettings()) {
        dayMilliseconds = settings.milliseconds(.data.lifecycleDay)
        rate = settings[.data.lifecycleRate]
    }

    var day: LifecycleDay { LifecycleDay(milliseconds: dayMilliseconds) }

    /// The rows in one page: at most a second's worth of deletions.
    var pageRows: Int { min(rate, CoordinatorLimits.lifecycleRowsPerPage) }

    /// The milliseconds from the start of one pass over a bucket to the next. Versions become due
    /// at midnight UTC, so one pass a day finds them all. With another `LIFECYCLE_DAY`, there are
    /// four passes per such day, at least a second apart.
    func interval(afterPassAt now: WallTime) -> Int64 {
        guard day == .real else { return max(1_000, dayMilliseconds / 4) }
        return dayMilliseconds - now.milliseconds % dayMilliseconds + Self.marginMilliseconds
    }

    /// The least time that a page must take to stay within the rate.
    func pageMilliseconds(examined: Int, deletions: Int) -> Int64 {
        let work = max(examined, deletions * Self.scansPerDeletion)
        return Int64(work * 1000 / (rate * Self.scansPerDeletion))
    }
}
