import Core
import NIOCore
import Raft
import RaftLog
import Synchronization

/// The log and its thread: takes what all groups asked for since it last looked, appends it, syncs
/// once, and reports. The loop goes on meanwhile.
final class LogLane: Sendable {
    enum Request: Sendable {
        /// Answered by an ``Acknowledgement`` once it and everything before it is durable.
        case write(GroupWrite, Acknowledgement)
        case truncate(RangeID, SnapshotMark)
        /// Older segments are not to be kept for what is left of the group.
        case renew(RangeID)
        /// Answered in `resets`, once durable.
        case reset(RangeID, SnapshotMark)
        case read(RangeID, RaftReady.EntriesWanted)
    }

    struct Acknowledgement: Hashable, Sendable {
        var range: RangeID
        var write: UInt64
        /// May leave once the write is durable.
        var messages: [RaftMessage]
    }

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
        var pin: RaftLog.Pin?
        var metrics = RaftLogMetrics()
        var syncMicroseconds: UInt64?
        /// The disk is full: what is not answered here waits for ``retry()``.
        var isFull = false
        /// Nothing is to be kept that could go.
        var isShortOfRoom = false
    }

    private struct State {
        var waiting: [Request] = []
        var isScheduled = false
        var isEnded = false
    }

    private let log: RaftLog
    private let room: HostRoom
    let thread: DiskThread
    /// Until when `status` says that leadership was moved off this disk.
    let slowUntil = Atomic<UInt64>(0)
    /// Measured by the loop, whose clock a simulation controls.
    let syncTime: Mutex<SyncTime> = Mutex(SyncTime())
    private let inbox: HostInbox
    private let state = Mutex(State())

    init(_ log: RaftLog, room: HostRoom, inbox: HostInbox) {
        self.log = log
        self.room = room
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

    /// After a full disk.
    func retry() { submit([]) }

    /// What waits is not written any more. Returns when the thread has ended.
    func end() async {
        state.withLock { state in
            state.isEnded = true
            state.waiting = []
        }
        try? await thread.run { self.log.close() }
        thread.stop()
    }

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

    // MARK: On the thread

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
        // A log of the usual length fits.
        let isLong = report.metrics.segmentCount > RaftHostLimits.segmentsKeptForSnapshots
        report.isShortOfRoom = report.isFull || isLong && room.isShort
        inbox.post(.log(report))
    }

    /// What fits is acknowledged though the rest waits: only what is applied can be truncated, and
    /// more may wait than the disk will ever have room for at once.
    ///
    /// - Returns: What found no room, and the reads behind it.
    private func perform(
        _ requests: [Request], _ report: inout Report
    ) throws(RaftLogError) -> [Request] {
        do throws(RaftLogError) {
            report.resets = try cut(requests)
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
        // Segments go once it is durable that nobody needs them: the next try finds their room.
        let isSkipped = Mutation.isOn(.ackBeforeLogSync) && !writes.isEmpty && rest.isEmpty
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

    /// What makes room goes in front of all writes: what it names was durable before. May be
    /// repeated.
    ///
    /// - Returns: The groups that were reset. Their writes are done with: a group takes no entries
    ///   from the moment it has a snapshot until it hears of the reset, so all are of before.
    private func cut(_ requests: [Request]) throws(RaftLogError) -> [RangeID] {
        for case .truncate(let range, let mark) in requests { try log.truncate(range, to: mark) }
        var resets: [RangeID] = []
        for case .reset(let range, let mark) in requests {
            var state: HardState?
            for case .write(let write, _) in requests where write.range == range {
                state = write.hardState ?? state
            }
            try log.append([GroupWrite(range: range, hardState: state)])
            try log.reset(range, to: mark)
            resets.append(range)
        }
        for case .renew(let range) in requests { try renew(range) }
        return resets
    }

    /// Where there is no room for it now, or the entries can't be read, all stays as it is.
    private func renew(_ range: RangeID) throws(RaftLogError) {
        do throws(RaftLogError) {
            try log.renew(range)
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
