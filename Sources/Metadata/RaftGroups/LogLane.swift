import Core
import NIOCore
import Raft
import RaftLog
import Synchronization

/// The Raft log that all groups share, with its request queue and its thread (together, a *lane*).
/// The thread takes all queued requests, appends them, syncs once and reports to the ``HostLoop``,
/// which keeps running meanwhile.
final class LogLane: Sendable {
    enum Request: Sendable {
        /// The ``Acknowledgement`` is reported once this write and all earlier ones are durable.
        case write(GroupWrite, Acknowledgement)
        /// Drops the group's entries up to this position, which a checkpoint has made durable.
        case truncate(RangeID, SnapshotMark)
        /// Rewrites the group's remaining entries at the end of the log, to free older segments.
        case relocateEntries(RangeID)
        /// Restarts the group's log at an installed snapshot. Reported in `resets` once durable.
        case reset(RangeID, SnapshotMark)
        case read(RangeID, RaftReady.EntriesWanted)
    }

    struct Acknowledgement: Hashable, Sendable {
        var range: RangeID
        /// The Raft core's sequence number for the write.
        var write: UInt64
        /// Votes and acknowledgements that must not be sent before the write is durable.
        var messages: [RaftMessage]
    }

    /// Entries read from disk for a lagging follower; empty if they are unavailable.
    struct Supply: Hashable, Sendable {
        var range: RangeID
        var wanted: RaftReady.EntriesWanted
        var previousTerm: Term
        var entries: [RaftEntry]
    }

    struct Report: Sendable {
        var acknowledgements: [Acknowledgement] = []
        var resets: [RangeID] = []
        var supplies: [Supply] = []
        /// The group whose entries keep the oldest segment from being deleted.
        var pin: RaftLog.Pin?
        var metrics = RaftLogMetrics()
        var syncMicroseconds: UInt64?
        /// The disk is full. Requests that this report does not complete wait for ``retry()``.
        var isFull = false
        /// Space is low, so the groups should keep no entries that they could drop.
        var isLowOnSpace = false
    }

    private struct State {
        var waiting: [Request] = []
        var isScheduled = false
        var isEnded = false
    }

    private let log: RaftLog
    private let diskSpace: HostDiskSpace
    let thread: DiskThread
    /// Until this monotonic time (ms), `status` reports that leadership was moved off this disk.
    let slowUntil = Atomic<UInt64>(0)
    /// Measured by the loop, whose clock a simulation controls.
    let syncTime: Mutex<SyncTime> = Mutex(SyncTime())
    private let inbox: HostInbox
    private let state = Mutex(State())

    init(_ log: RaftLog, diskSpace: HostDiskSpace, inbox: HostInbox) {
        self.log = log
        self.diskSpace = diskSpace
        self.inbox = inbox
        self.thread = DiskThread(name: "raft-log", jobCountMax: 16)
    }

    func submit(_ requests: [Request]) {
        let isFirst = state.withLock { state -> Bool in
            state.waiting.append(contentsOf: requests)
            return Self.schedule(&state)
        }
        if isFirst { offer() }
    }

    /// Resumes the queued requests after the disk was full.
    func retry() { submit([]) }

    /// Discards the queued requests, closes the log and stops the thread.
    func end() async {
        state.withLock { state in
            state.isEnded = true
            state.waiting = []
        }
        try? await thread.run { self.log.close() }
        thread.stop()
    }

    /// - Returns: Whether the caller must start a run on the thread.
    private static func schedule(_ state: inout State) -> Bool {
        guard !state.isScheduled, !state.isEnded else { return false }
        state.isScheduled = true
        return true
    }

    private func offer() {
        guard thread.offer({ self.run() }) else {
            state.withLock { $0.isScheduled = false }
            return
        }
    }

    // MARK: On the log thread

    private func run() {
        while true {
            let requests = state.withLock { state -> [Request] in
                let requests = state.isEnded ? [] : state.waiting
                state.waiting = []
                if requests.isEmpty { state.isScheduled = false }
                return requests
            }
            if requests.isEmpty { return }
            var report = Report()
            let rest: [Request]
            do {
                rest = try perform(requests, &report)
            } catch {
                inbox.post(.failed(.stopped("the Raft log failed: \(error)")))
                return
            }
            report.isFull = !rest.isEmpty
            if report.isFull {
                state.withLock { state in
                    state.waiting.insert(contentsOf: rest, at: 0)
                    state.isScheduled = false
                }
            }
            finish(report)
            thread.noteProgress()
            if report.isFull { return }
        }
    }

    private func finish(_ report: Report) {
        var report = report
        report.pin = log.pin
        report.metrics = log.metrics
        // Measure the free space only if the log is unusually long.
        let isLong = report.metrics.segmentCount > RaftHostLimits.segmentsKeptForSnapshots
        report.isLowOnSpace = report.isFull || isLong && diskSpace.isTooLowToRetainEntries
        inbox.post(.log(report))
    }

    /// Writes that fit on the disk are acknowledged even if the rest must wait. Only applied
    /// entries can be truncated, and more may be queued than the disk can ever hold at once.
    ///
    /// - Returns: The writes that did not fit, followed by the reads, which wait for them.
    private func perform(
        _ requests: [Request], _ report: inout Report
    ) throws(RaftLogError) -> [Request] {
        do throws(RaftLogError) {
            report.resets = try truncateAndReset(requests)
        } catch .full {
            try log.sync()
            return requests
        }
        var writes: [GroupWrite] = []
        for case .write(let write, let acknowledgement) in requests {
            writes.append(report.resets.contains(write.range) ? .init(range: write.range) : write)
            report.acknowledgements.append(acknowledgement)
        }
        let rest = try log.appendWhatFits(writes)
        let begun = NIODeadline.now()
        // Sync even if the disk is full: segments are deleted only once their truncation is
        // durable, and the retry needs their space.
        let isSkipped = Mutation.isOnForTest(.ackBeforeLogSync) && !writes.isEmpty && rest.isEmpty
        if !isSkipped { try log.sync() }
        report.syncMicroseconds = UInt64((NIODeadline.now() - begun).nanoseconds / 1_000)
        var waiting = zip(rest, report.acknowledgements.suffix(rest.count)).map(Request.write)
        report.acknowledgements.removeLast(rest.count)
        for case .read(let range, let wanted) in requests {
            if rest.isEmpty {
                report.supplies.append(supply(range, wanted))
            } else {
                waiting.append(.read(range, wanted))
            }
        }
        return waiting
    }

    /// Performs the requests that free space, ahead of all writes. That is safe because the state
    /// that they refer to is already durable. Idempotent.
    ///
    /// - Returns: The groups that were reset. Their queued writes are obsolete: a group accepts no
    ///   entries between receiving a snapshot and learning of the reset, so all predate the
    ///   snapshot.
    private func truncateAndReset(_ requests: [Request]) throws(RaftLogError) -> [RangeID] {
        for case .truncate(let range, let mark) in requests { try log.truncate(range, to: mark) }
        var resets: [RangeID] = []
        for case .reset(let range, let mark) in requests {
            // The group's queued entries are dropped, but its latest term and vote must be kept.
            var state: HardState?
            for case .write(let write, _) in requests where write.range == range {
                state = write.hardState ?? state
            }
            try log.append([GroupWrite(range: range, hardState: state)])
            try log.reset(range, to: mark)
            resets.append(range)
        }
        for case .relocateEntries(let range) in requests { try relocateEntries(range) }
        return resets
    }

    /// Leaves the log unchanged if the disk is full or the entries cannot be read.
    private func relocateEntries(_ range: RangeID) throws(RaftLogError) {
        do throws(RaftLogError) {
            try log.relocateEntries(range)
        } catch {
            switch error {
            case .full, .corrupt: return
            default: throw error
            }
        }
    }

    private func supply(_ range: RangeID, _ wanted: RaftReady.EntriesWanted) -> Supply {
        // Truncated or unreadable: the follower gets a snapshot.
        let entries = try? log.entries(range, from: wanted.from, bytesMax: wanted.bytesMax)
        let previous = log.term(range, at: wanted.from.previous)
        return Supply(
            range: range, wanted: wanted, previousTerm: previous ?? .zero,
            entries: previous == nil ? [] : entries ?? [])
    }
}
