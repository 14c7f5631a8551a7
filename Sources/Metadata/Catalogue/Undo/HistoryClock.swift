/// The range's own time, which dates commits and removals in the undo history. Pure.
///
/// It follows the leader's clock in microseconds, and rises with every command. If that clock steps
/// back, the difference becomes an offset, so that later changes are still dated correctly.
struct HistoryClock {
    /// A smaller step back, as between two leaders, only slows this clock until the other is level.
    static let toleranceMicroseconds: Int64 = 10_000_000
    /// Bounds times and offsets, so that no sum of two overflows.
    private static let microsecondsMax: Int64 = 1 << 61

    /// The time of the last command.
    var latest: Int64 = 0
    /// By how much this clock is ahead of the wall clock, since ``steppedAt`` and before.
    var offset: Int64 = 0
    var formerOffset: Int64 = 0
    /// When the wall clock last stepped back; 0: never. Earlier instants are ambiguous.
    var steppedAt: Int64 = 0

    static func microseconds(_ milliseconds: Int64) -> Int64 {
        min(max(0, milliseconds), microsecondsMax / 1000) * 1000
    }

    mutating func advance(toWallMilliseconds milliseconds: Int64) {
        // The middle of the millisecond is closest to the true time.
        let wall: Int64 = Self.microseconds(milliseconds) + 500
        if wall + offset < latest - Self.toleranceMicroseconds {
            formerOffset = offset
            offset = min(latest + 1 - wall, Self.microsecondsMax)
            steppedAt = latest + 1
        }
        latest = max(latest + 1, wall + offset)
    }

    func time(ofWall microseconds: Int64) -> Int64 {
        let wall: Int64 = min(max(0, microseconds), Self.microsecondsMax)
        return wall + (wall + offset >= steppedAt ? offset : formerOffset)
    }

    /// What the wall clock showed at this time. 0 stays 0, which records use for "never".
    func wall(_ time: Int64) -> Int64 {
        time == 0 ? 0 : time - (time >= steppedAt ? offset : formerOffset)
    }
}
