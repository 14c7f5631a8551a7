import Core
import NodeSettings
import S3Lifecycle

/// How often and how fast lifecycle rules are applied. Pure.
package struct LifecycleSettings: Sendable {
    /// LIFECYCLE_DAY.
    package var dayMilliseconds: Int64
    /// LIFECYCLE_RATE: deletions per second.
    package var rate: Int

    /// How many versions may be examined in the time of one deletion.
    static let scansPerDeletion = 5
    /// A pass begins this long after midnight, so that it is midnight by every good clock.
    static let marginMilliseconds: Int64 = 60_000

    package init(_ settings: NodeSettings = NodeSettings()) {
        dayMilliseconds = settings.milliseconds(.data.lifecycleDay)
        rate = settings[.data.lifecycleRate]
    }

    var day: LifecycleDay { LifecycleDay(milliseconds: dayMilliseconds) }

    /// Rows of one page: at most a second's worth of deletions.
    var pageRows: Int { min(rate, CoordinatorLimits.lifecycleRowsPerPage) }

    /// From the beginning of one pass over a bucket to the next. Versions become due at midnight
    /// UTC, so one pass a day finds them all.
    func interval(afterPassAt now: WallTime) -> Int64 {
        guard day == .real else { return max(1_000, dayMilliseconds / 4) }
        return dayMilliseconds - now.milliseconds % dayMilliseconds + Self.marginMilliseconds
    }

    /// The time that a page must take at least.
    func pageMilliseconds(examined: Int, deletions: Int) -> Int64 {
        let work = max(examined, deletions * Self.scansPerDeletion)
        return Int64(work * 1000 / (rate * Self.scansPerDeletion))
    }
}
