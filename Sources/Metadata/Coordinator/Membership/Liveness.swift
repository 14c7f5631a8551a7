import Core
import Messages
import Placement

/// The heartbeat-based failure detector. Pure. The system range's leader keeps it in memory, and
/// each new leader starts with an empty one. Times are monotonic milliseconds.
///
/// A node's state depends on the time since its last heartbeat:
///
/// ```
///   up ──────3 s─────► suspect ──10 s──► down ──REPAIR_DELAY──► lost (a command, not kept here)
///    ▲                    │                │
///    ╰──── heartbeat ─────┴────────────────╯
/// ```
///
/// A node that sends a shutdown notice is *stopped*: unavailable like one that is down, but for a
/// known reason. A storage node repeats that notice while it opens a large disk, which puts off
/// the time at which it is lost by up to ``startMillisecondsMax``.
package struct Liveness: Equatable, Sendable {
    package enum State: Equatable, Sendable { case up, suspect, down, stopped }

    /// The status that a node reports in each heartbeat.
    package struct Report: Equatable, Sendable {
        package var usedBytes: UInt64
        package var freeBytes: UInt64
        /// A coordinator sets this to announce that its machine is about to be terminated.
        package var refusesWrites: Bool
        /// Coordinators only: its replicas lag far behind the committed log.
        package var isBehind: Bool
        /// Coordinators only: its disk has too little free space for more objects.
        package var isBelowReserve: Bool
        /// Coordinators only: its disk is close to that limit.
        package var isLowOnSpace = false
        /// Coordinators only: its `REPAIR_DELAY` setting (the time until an unresponsive node is
        /// marked lost), or 0 if it does not report one.
        package var repairDelayMilliseconds: Int64 = 0
        /// Coordinators only: its `UNDO_WINDOW` setting, if it has one.
        package var undoWindowMilliseconds: Int64?
        package var pressure: ProtoSpacePressure = .none
        /// Coordinators only: the undo history has chunks to give up for space.
        package var canEvictChunks: Bool = false
        /// The heartbeat's timestamp minus the leader's clock on arrival; `nil` without a
        /// timestamp.
        package var clockOffsetMilliseconds: Int64?
        package var uptimeMilliseconds: UInt64 = 0
        /// The version of the cluster map that the node uses.
        package var epoch: UInt64
        /// Texts that `dstnode status` shows as problems, and as mere information (`notes`).
        package var problems: [String]
        package var notes: [String] = []
        /// The kinds of `problems`; empty if the node runs release 0.5.0.
        package var typedProblems: [ProtoNodeProblem] = []
        /// Storage nodes only; `nil` while the store is not open.
        package var fileSystemFreeBytes: UInt64?
        package var sizeMix = SizeMix()

        package init(
            usedBytes: UInt64 = 0, freeBytes: UInt64 = 0, refusesWrites: Bool = false,
            isBehind: Bool = false, isBelowReserve: Bool = false, epoch: UInt64 = 0,
            problems: [String] = []
        ) {
            self.usedBytes = usedBytes
            self.freeBytes = freeBytes
            self.refusesWrites = refusesWrites
            self.isBehind = isBehind
            self.isBelowReserve = isBelowReserve
            self.epoch = epoch
            self.problems = problems
        }
    }

    package struct Entry: Equatable, Sendable {
        package fileprivate(set) var state: State
        package fileprivate(set) var report: Report
        /// When the last heartbeat arrived or, before the first, when this leader began to expect
        /// one.
        package fileprivate(set) var lastHeartbeatAt: UInt64
        /// The same, without shutdown notices.
        fileprivate var lastServedAt: UInt64
        /// Whether this leader has received a heartbeat from the node.
        package fileprivate(set) var isReported: Bool
        /// The ``Liveness/version`` of its last change, apart from changes of its usage.
        package fileprivate(set) var changedIn: UInt64
        /// Used only by `dstnode status`, so a change does not raise the version.
        package fileprivate(set) var clockSkew = ClockSkew()
    }

    package static let suspectAfterMilliseconds: UInt64 = 3_000
    package static let downAfterMilliseconds: UInt64 = 10_000
    /// Bounded, because a node whose start fails again and again would otherwise never be lost.
    package static let startMillisecondsMax: UInt64 = 3_600_000
    /// Changes of used and free space raise ``version`` at most this often.
    package static let spaceIntervalMilliseconds: UInt64 = 1_000

    package private(set) var entries: [NodeID: Entry] = [:]
    /// Rises with each change that must be sent to the other nodes: a node's state changes, it
    /// starts or stops refusing writes or being full, or its usage changes notably.
    package private(set) var version: UInt64 = 1 {
        // Each version carries all entries.
        didSet { hasSpaceChanged = false }
    }
    private var hasSpaceChanged = false
    private var nextSpaceVersionAt: UInt64 = 0

    package init() {}

    /// Starts tracking a registered node that has not sent a heartbeat to this leader yet. It
    /// counts as up, and times out as if it had just sent one.
    package mutating func expect(_ node: NodeID, now: UInt64) {
        guard entries[node] == nil else { return }
        version += 1
        entries[node] = Entry(
            state: .up, report: Report(), lastHeartbeatAt: now, lastServedAt: now,
            isReported: false, changedIn: version)
    }

    /// - Parameter isLeaving: The heartbeat is a shutdown notice.
    package mutating func recordHeartbeat(
        _ node: NodeID, _ report: Report, isLeaving: Bool, now: UInt64
    ) {
        let before = entries[node]
        let servedAt = isLeaving ? before?.lastServedAt ?? now : now
        var after = Entry(
            state: isLeaving ? .stopped : .up, report: report,
            lastHeartbeatAt: min(now, servedAt + Self.startMillisecondsMax), lastServedAt: servedAt,
            isReported: true, changedIn: before?.changedIn ?? 0)
        // A node that is still opening its disk does not know its usage.
        if isLeaving, report.usedBytes == 0, report.freeBytes == 0, let known = before?.report {
            (after.report.usedBytes, after.report.freeBytes) = (known.usedBytes, known.freeBytes)
            after.report.sizeMix = known.sizeMix
        }
        if let offset = report.clockOffsetMilliseconds {
            // A node that was down may be back with another clock.
            if let before, before.state == .up || before.state == .suspect {
                after.clockSkew = before.clockSkew
            }
            after.clockSkew.add(offset, now: now)
        }
        entries[node] = after
        guard let before, !Self.differsUrgently(before, after) else {
            version += 1
            entries[node]?.changedIn = version
            return
        }
        if Self.differsInSpace(before.report, after.report) { hasSpaceChanged = true }
        publishSpace(now: now)
    }

    package mutating func forget(_ node: NodeID) {
        if entries.removeValue(forKey: node) != nil { version += 1 }
    }

    /// Excludes this much time from every node's timeout, after a pause of the leader's process.
    package mutating func discountPause(_ milliseconds: UInt64, now: UInt64) {
        for (node, entry) in entries {
            entries[node]?.lastHeartbeatAt = max(
                entry.lastHeartbeatAt, min(now, entry.lastHeartbeatAt + milliseconds))
        }
    }

    /// Marks nodes without a recent heartbeat suspect or down, and publishes space changes that
    /// were held back by the rate limit.
    package mutating func tick(now: UInt64) {
        for (node, entry) in entries where entry.state != .stopped {
            let elapsed = now - min(now, entry.lastHeartbeatAt)
            let state: State =
                elapsed >= Self.downAfterMilliseconds
                ? .down : elapsed >= Self.suspectAfterMilliseconds ? .suspect : .up
            if state != entry.state {
                version += 1
                entries[node]?.state = state
                entries[node]?.changedIn = version
            }
        }
        publishSpace(now: now)
    }

    private mutating func publishSpace(now: UInt64) {
        guard hasSpaceChanged, now >= nextSpaceVersionAt else { return }
        version += 1
        nextSpaceVersionAt = now + Self.spaceIntervalMilliseconds
    }

    /// The nodes without a heartbeat for `milliseconds` or more.
    package func unresponsive(for milliseconds: UInt64, now: UInt64) -> [NodeID] {
        entries.filter {
            now - min(now, $0.value.lastHeartbeatAt) >= milliseconds
                && !($0.value.state == .stopped && Mutation.isOnForTest(.stoppedNeverLost))
        }.map(\.key).sorted()
    }

    /// Whether requests would be routed or refused differently.
    private static func differsUrgently(_ before: Entry, _ after: Entry) -> Bool {
        before.state != after.state || before.isReported != after.isReported
            || before.report.refusesWrites != after.report.refusesWrites
            || before.report.isBehind != after.report.isBehind
            || before.report.isBelowReserve != after.report.isBelowReserve
            || before.report.pressure != after.report.pressure
            || before.report.canEvictChunks != after.report.canEvictChunks
            || (before.report.freeBytes == 0) != (after.report.freeBytes == 0)
    }

    /// Free space counts in steps of 64 MiB, and used space in steps of an eighth of itself, so
    /// that most heartbeats change nothing.
    private static func differsInSpace(_ before: Report, _ after: Report) -> Bool {
        before.freeBytes >> 26 != after.freeBytes >> 26
            || roundedDown(before.usedBytes) != roundedDown(after.usedBytes)
            || before.isLowOnSpace != after.isLowOnSpace || before.sizeMix != after.sizeMix
    }

    /// Rounds down to the four most significant bits.
    private static func roundedDown(_ bytes: UInt64) -> UInt64 {
        let lowBits = max(0, UInt64.bitWidth - bytes.leadingZeroBitCount - 4)
        return (bytes >> lowBits) << lowBits
    }
}

/// Estimates how far a node's wall clock is ahead of the leader's, from its heartbeats. Pure.
///
/// A sample is the skew minus the heartbeat's delay, so the highest recent sample is the best one.
package struct ClockSkew: Equatable, Sendable {
    static let samplesMax = 5
    /// Heartbeats that arrive together, as after a pause of the leader, count as one sample.
    static let spacingMilliseconds: UInt64 = 500
    /// The samples needed before a clock counts as behind by more than ``delayMilliseconds``.
    static let samplesMin = 3
    static let delayMilliseconds: Int64 = 250

    private var samples: [Int64] = []
    private var sampledAt: UInt64 = 0

    package init() {}

    /// - Parameter offset: The heartbeat's timestamp minus the leader's clock on arrival, in
    ///   milliseconds.
    package mutating func add(_ offset: Int64, now: UInt64) {
        if let last = samples.last, now < sampledAt + Self.spacingMilliseconds {
            samples[samples.count - 1] = max(last, offset)
            return
        }
        samples = samples.suffix(Self.samplesMax - 1) + [offset]
        sampledAt = now
    }

    /// The skew, positive if the node is ahead. `nil` while network delay cannot be distinguished
    /// from a clock that is behind.
    package var milliseconds: Int64? {
        guard let best = samples.max() else { return nil }
        return samples.count >= Self.samplesMin || best >= -Self.delayMilliseconds ? best : nil
    }
}
