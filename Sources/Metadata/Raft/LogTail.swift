import Core
import DequeModule

/// The in-memory part of a ``RaftNode``'s log: the newest entries, and the terms of all entries
/// since the last compaction. Applied entries may be evicted; the caller then reads them from disk
/// for followers that need them.
struct LogTail: Hashable, Sendable {
    /// The entry before the first of `entries`.
    private(set) var start: LogPosition
    /// All entries after `start`, without a gap.
    private var entries: Deque<RaftEntry>
    private(set) var byteCount = 0
    /// The first entry that the log on disk has. At most `start.index.next`.
    private(set) var firstOnDisk: LogIndex
    /// The first known position of each term, from `firstOnDisk.previous` or `start` on. Never
    /// empty, and short: there is one element for each leader.
    private var runs: [LogPosition]

    init(start: LogPosition, firstOnDisk: LogIndex) {
        precondition(firstOnDisk <= start.index.next, "entries not in memory must be on disk")
        self.start = start
        self.entries = []
        self.firstOnDisk = firstOnDisk
        self.runs = [start]
    }

    var last: LogPosition { entries.last?.position ?? start }

    var firstKnownTerm: Term { runs[0].term }

    /// `nil` beyond the end of the log and before the oldest known position.
    func term(at index: LogIndex) -> Term? {
        guard index <= last.index else { return nil }
        return runs.last { $0.index <= index }?.term
    }

    func entry(at index: LogIndex) -> RaftEntry {
        entries[index - start.index - 1]
    }

    /// The newest entry at or before `index` whose term is at most `termMax`. That is the latest
    /// point at which a log with `termMax` at `index` can match this one (Raft thesis §3.5).
    ///
    /// - Returns: `nil` if that entry precedes the oldest known position.
    func newestPosition(notAfter index: LogIndex, termMax: Term) -> LogPosition? {
        var end = min(index, last.index)
        for run in runs.reversed() where run.index <= end {
            if run.term <= termMax { return LogPosition(index: end, term: run.term) }
            guard run.index > .zero else { break }
            end = run.index.previous
        }
        return nil
    }

    /// As many of the entries `from...through` as fit in `bytesMax`, but at least one if there are
    /// any. `from` must be after `start`.
    func slice(from: LogIndex, through: LogIndex, bytesMax: Int) -> (
        entries: [RaftEntry], bytes: Int
    ) {
        let end = min(through, last.index)
        guard from <= end else { return ([], 0) }
        let lower = from - start.index - 1
        let upperMax = end - start.index
        var upper = lower
        var bytes = 0
        while upper < upperMax {
            let size = entries[upper].byteCount
            if upper > lower, bytes + size > bytesMax { break }
            bytes += size
            upper += 1
        }
        return (Array(entries[lower..<upper]), bytes)
    }

    mutating func append(_ entry: RaftEntry) {
        precondition(entry.index == last.index.next, "the log has no gaps")
        Invariant.check(entry.term >= last.term, "terms grow along the log")
        if entry.term != last.term { runs.append(entry.position) }
        entries.append(entry)
        byteCount += entry.byteCount
    }

    /// Removes `index` and all that follow.
    ///
    /// - Returns: the bytes removed.
    mutating func truncate(from index: LogIndex) -> Int {
        precondition(index > start.index, "applied entries are never removed")
        var removed = 0
        while let entry = entries.last, entry.index >= index {
            removed += entry.byteCount
            entries.removeLast()
        }
        while runs.count > 1, runs[runs.count - 1].index >= index { runs.removeLast() }
        byteCount -= removed
        return removed
    }

    /// Evicts the oldest entries from memory, none after `limit`, while they total over `bytesMax`.
    mutating func evict(through limit: LogIndex, bytesMax: Int) {
        while byteCount > bytesMax, let entry = entries.first, entry.index <= limit {
            byteCount -= entry.byteCount
            start = entry.position
            entries.removeFirst()
        }
    }

    /// Drops the entries up to `index`, which the log on disk is about to drop too.
    mutating func compact(to index: LogIndex) {
        guard index >= firstOnDisk, let term = term(at: index) else { return }
        firstOnDisk = index.next
        while let entry = entries.first, entry.index <= index {
            byteCount -= entry.byteCount
            start = entry.position
            entries.removeFirst()
        }
        runs.removeAll { $0.index < index && $0.term < term }
        runs[0].index = index
    }

    /// Empties the log after a snapshot that ends at `position` was installed.
    mutating func reset(to position: LogPosition) {
        self = LogTail(start: position, firstOnDisk: position.index.next)
    }
}
