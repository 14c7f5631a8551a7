import Messages
import SQLite

/// What a range's registers say about the undo history, and what follows for a bucket. Pure.
struct HistoryState {
    /// Whether ``HistoryTables`` exist. The first window that is not off creates them.
    let exists: Bool
    /// The range's copy of the cluster's window.
    let windowMs: Int64
    /// When that window was last switched on.
    let enabledAt: Int64
    var clock: HistoryClock

    private init(_ read: (Registers.Name) throws(SQLiteError) -> Int64) throws(SQLiteError) {
        exists = try read(.hasHistory) != 0
        windowMs = try read(.undoWindow)
        enabledAt = try read(.undoEnabledAt)
        clock = HistoryClock(
            latest: try read(.historyClock), offset: try read(.historyOffset),
            formerOffset: try read(.historyFormerOffset), steppedAt: try read(.historySteppedAt))
    }

    init(on connection: SQLiteConnection) throws(SQLiteError) {
        try self.init { name throws(SQLiteError) in try Registers.read(name, on: connection) }
    }

    init(in writer: StoreWriter) throws(SQLiteError) { try self.init { writer.registers[$0] } }

    func window(of history: ProtoHistory) -> Int64 {
        history.hasWindowMs ? history.windowMs : windowMs
    }

    /// The earliest instant that the bucket can be rewound to; `.max` while its window is off.
    func completeSince(_ history: ProtoHistory) -> Int64 {
        guard window(of: history) > 0 else { return .max }
        return max(history.completeUs, history.hasWindowMs ? 0 : enabledAt, clock.steppedAt)
    }

    /// When a version became part of its bucket. One from before the range kept a history has only
    /// its Last-Modified, and is certainly older than the complete part of the history.
    func commitTime(of version: StoredVersion, in history: ProtoHistory) -> Int64 {
        if version.state.committedUs > 0 { return version.state.committedUs }
        let modified: Int64 = HistoryClock.microseconds(version.modifiedMs)
        return min(clock.time(ofWall: modified), completeSince(history))
    }

    /// From when a removal's age counts. Times from before a step of the clock may be wrong, so
    /// those removals get a whole window after it.
    func agingSince(_ removedAt: Int64) -> Int64 { max(removedAt, clock.steppedAt) }

    /// The record as responses have it, with wall-clock times.
    func reported(_ stored: ProtoHistory) -> ProtoHistory {
        var history: ProtoHistory = stored
        history.effectiveWindowMs = window(of: stored)
        history.completeUs =
            history.effectiveWindowMs > 0 ? clock.wall(completeSince(stored)) : .max
        if stored.oldestUs > 0 { history.oldestUs = clock.wall(agingSince(stored.oldestUs)) }
        history.evictedUs = clock.wall(stored.evictedUs)
        history.returnedUs = clock.wall(stored.returnedUs)
        if stored.hasDeleted { history.deleted.deletedUs = clock.wall(stored.deleted.deletedUs) }
        return history
    }
}

extension StoreWriter {
    /// Gives the next command its time.
    ///
    /// - Returns: 0 in a range that has never kept a history.
    func advanceHistoryClock(by clocks: CommandClocks) throws(SQLiteError) -> Int64 {
        guard registers[.hasHistory] != 0 else { return 0 }
        var clock: HistoryClock = try HistoryState(in: self).clock
        clock.advance(toWallMilliseconds: clocks.leaderIfKnown)
        registers[.historyClock] = clock.latest
        if clock.steppedAt == clock.latest {
            registers[.historyOffset] = clock.offset
            registers[.historyFormerOffset] = clock.formerOffset
            registers[.historySteppedAt] = clock.steppedAt
        }
        return clock.latest
    }
}
