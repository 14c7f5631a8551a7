import Core
import Raft
import Synchronization

/// One Raft group's write: its hard state, then entries, which replace any existing entries from
/// the first one's index on.
package struct GroupWrite: Hashable, Sendable {
    package var range: RangeID
    package var hardState: HardState?
    /// Contiguous. The first index must be above the group's compaction point, and at most its last
    /// index + 1.
    package var entries: [RaftEntry]

    package init(range: RangeID, hardState: HardState? = nil, entries: [RaftEntry] = []) {
        self.range = range
        self.hardState = hardState
        self.entries = entries
    }
}

/// The write-ahead log of one node, shared by all its Raft groups so that one sync makes all their
/// writes durable. A group is identified by the catalogue range that it replicates, and its *mark*
/// is the position up to which its log is compacted. See <doc:RaftLog> for the format and the
/// failure model.
///
/// Calls block on the disk and should come from one disk thread. Writes are durable after the next
/// ``sync()``. The log stays usable after ``RaftLogError/full``, ``RaftLogError/compacted`` and a
/// read's ``RaftLogError/corrupt``. After any other error it accepts no more writes, and the
/// process must stop.
package final class RaftLog: Sendable {
    /// A summary of one group's log.
    package struct Group: Hashable, Sendable {
        package var hardState: HardState
        /// Entries up to this position were compacted.
        package var mark: SnapshotMark
        package var last: LogPosition
    }

    /// The group whose entries prevent the removal of the oldest segment.
    package struct Pin: Hashable, Sendable {
        package var range: RangeID
        /// The most segments that truncating this group would free.
        package var segmentCount: Int
    }

    /// Held for a whole call, including its I/O. All calls come from one disk thread anyway.
    private let state: Mutex<LogState>

    /// Recovers the log from `disk` and starts a new segment.
    ///
    /// - Parameter seed: A random seed for the segments' salts, which keep the bytes of one segment
    ///   from being mistaken for a record of another.
    /// - Throws: ``RaftLogError/corrupt`` or ``RaftLogError/unsupportedVersion`` if the node must
    ///   not start.
    package init(
        disk: any LogDisk, segmentBytes: Int = RaftLogLimits.segmentBytes, seed: UInt64
    ) throws(RaftLogError) {
        let opened = try LogState(disk: disk, segmentBytes: segmentBytes, seed: seed)
        state = Mutex(opened)
    }

    /// Closes the files, so that their disk can be unmounted. The log is not used afterwards.
    package func close() { state.withLock { $0.close() } }

    // MARK: Writing

    /// Discards the group's entries and restarts its log after `mark`, keeping the hard state. Used
    /// for a new group (mark zero, with its first membership) and for an installed snapshot.
    package func reset(_ range: RangeID, to mark: SnapshotMark) throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in
            precondition(
                state.groups[range] != nil || state.groups.count < RaftLogLimits.groupCountMax)
            try state.append([.reset(range, mark)])
        }
    }

    /// Appends the writes in order. Repeating a failed call is harmless.
    package func append(_ writes: [GroupWrite]) throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in
            Self.check(writes, against: state.groups)
            try state.append(writes.lazy.flatMap(Self.items))
        }
    }

    /// Like ``append(_:)``, but stops without an error when the disk is full.
    ///
    /// - Returns: The suffix of `writes` that did not fit. Any part of its first element that was
    ///   written is removed from it.
    package func appendWhatFits(_ writes: [GroupWrite]) throws(RaftLogError) -> [GroupWrite] {
        try state.withLock { (state) throws(RaftLogError) in
            Self.check(writes, against: state.groups)
            let before = state.itemCount
            do throws(RaftLogError) {
                try state.append(writes.lazy.flatMap(Self.items))
                return []
            } catch .full {
                return Self.rest(of: writes, afterItems: state.itemCount - before)
            }
        }
    }

    /// Everything appended so far is durable when this returns.
    package func sync() throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in try state.sync() }
    }

    /// Compacts the group's log up to `mark`. The next ``sync()`` makes that durable, and then
    /// removes the segments that no group needs.
    package func truncate(_ range: RangeID, to mark: SnapshotMark) throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in
            guard let group = state.groups[range] else { preconditionFailure("no group \(range)") }
            guard mark.position.index > group.mark.position.index else { return }
            precondition(
                group.term(at: mark.position.index) == mark.position.term,
                "a mark that the log does not know")
            try state.append([.mark(range, mark)])
        }
    }

    /// Copies the group's entries to the end of the log, so that the next ``sync()`` can remove
    /// their old segments. Meant for uncommitted entries, which cannot be truncated. Does nothing
    /// if they total more than a quarter of a segment.
    package func relocateEntries(_ range: RangeID) throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in try state.relocateEntries(range) }
    }

    /// Removes the group and all its state from this log.
    package func remove(_ range: RangeID) throws(RaftLogError) {
        try state.withLock { (state) throws(RaftLogError) in
            guard state.groups[range] != nil else { return }
            try state.append([.removal(range)])
        }
    }

    private static func check(_ writes: [GroupWrite], against groups: [RangeID: GroupLog]) {
        var lasts: [RangeID: LogIndex] = [:]
        for write in writes {
            guard let group = groups[write.range] else {
                preconditionFailure("no group \(write.range)")
            }
            guard let first = write.entries.first, let last = write.entries.last else { continue }
            precondition(first.index > group.mark.position.index, "an entry in front of the mark")
            let lastBefore = lasts[write.range] ?? group.lastIndex
            precondition(first.index <= lastBefore.next, "a gap in front of an entry")
            for (entry, next) in zip(write.entries, write.entries.dropFirst()) {
                precondition(next.index == entry.index.next, "a gap between entries")
            }
            lasts[write.range] = last.index
        }
    }

    private static func items(of write: GroupWrite) -> [LogItem] {
        var items: [LogItem] = []
        items.reserveCapacity(write.entries.count + 1)
        if let state = write.hardState { items.append(.hardState(write.range, state)) }
        for entry in write.entries { items.append(.entry(write.range, entry)) }
        return items
    }

    /// What remains of `writes` after their first `count` log items were written.
    private static func rest(of writes: [GroupWrite], afterItems count: Int) -> [GroupWrite] {
        var rest = writes[...]
        var count = count
        while let first = rest.first, count >= items(of: first).count {
            count -= items(of: rest.removeFirst()).count
        }
        if count > 0 {
            if rest[rest.startIndex].hardState.take() != nil { count -= 1 }
            rest[rest.startIndex].entries.removeFirst(count)
        }
        return Array(rest)
    }

    // MARK: Reading

    package var groups: [RangeID: Group] { state.withLock { $0.groups.mapValues(Group.init) } }

    package func group(_ range: RangeID) -> Group? {
        state.withLock { $0.groups[range].map(Group.init) }
    }

    /// Recovers the groups on `disk` without opening the log, so no new segment is started. A last
    /// segment whose creation was interrupted is removed.
    ///
    /// - Throws: The same read errors as ``init(disk:segmentBytes:seed:)``.
    package static func groups(on disk: any LogDisk) throws(RaftLogError) -> [RangeID: Group] {
        try LogRecovery(disk: disk).groups.mapValues(Group.init)
    }

    /// The entries from `from` on, in order, up to `bytesMax`; a single entry may exceed it.
    package func entries(
        _ range: RangeID, from: LogIndex, bytesMax: Int
    ) throws(RaftLogError) -> [RaftEntry] {
        try state.withLock { (state) throws(RaftLogError) in
            try state.entries(range, from: from, bytesMax: bytesMax)
        }
    }

    /// The term at `index`; `nil` before the group's mark and beyond its last entry.
    package func term(_ range: RangeID, at index: LogIndex) -> Term? {
        state.withLock { $0.groups[range]?.term(at: index) }
    }

    /// The membership in effect at `index`, which must not be before the mark.
    package func membership(_ range: RangeID, at index: LogIndex) -> Membership? {
        state.withLock { $0.groups[range]?.membership(at: index) }
    }

    /// The group to compact so that the oldest segment can be removed; `nil` if only the current
    /// segment is needed.
    package var pin: Pin? {
        state.withLock { state in
            guard let pin = state.pin, let last = state.segments.last?.number, pin.segment < last
            else { return nil }
            let others = state.groups.filter { $0.key != pin.range }.compactMap(
                \.value.firstSegment)
            return Pin(
                range: pin.range, segmentCount: Int((others.min() ?? last) - pin.segment))
        }
    }

    package var metrics: RaftLogMetrics { state.withLock { $0.metrics } }
}

extension RaftLog.Group {
    fileprivate init(_ log: GroupLog) {
        self.init(hardState: log.hardState, mark: log.mark, last: log.last)
    }
}
