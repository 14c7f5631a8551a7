import Core
import Placement

/// How nodes are doing just now, by their heartbeats. Pure; held by the system range's leader, made
/// anew by each new leader.
///
/// ```
///   up ──3 s silent──► suspect ──10 s──► down ──REPAIR_DELAY──► lost (a command, not kept here)
///    ▲                    │                │
///    ╰──── heartbeat ─────┴────────────────╯
/// ```
///
/// A node that says goodbye is *stopped*: gone like one that is down, and everybody knows why.
package struct Liveness: Equatable, Sendable {
    package enum State: Equatable, Sendable { case up, suspect, down, stopped }

    /// What a node says of itself in each heartbeat.
    package struct Report: Equatable, Sendable {
        package var usedBytes: UInt64
        package var freeBytes: UInt64
        package var refusesWrites: Bool
        /// Of a coordinator: it lacks much of what others have committed.
        package var isBehind: Bool
        /// Of a coordinator: its disk has too little room for more objects.
        package var isShortOfRoom: Bool
        /// Of a coordinator: its disk is close to that.
        package var isLowOnSpace = false
        /// Of a coordinator: its REPAIR_DELAY setting; 0 if it does not report one.
        package var repairDelayMilliseconds: Int64 = 0
        /// The heartbeat's time minus the leader's on arrival; `nil` from release 0.1.0.
        package var clockOffsetMilliseconds: Int64?
        /// 0 from release 0.1.0.
        package var uptimeMilliseconds: UInt64 = 0
        package var epoch: UInt64
        package var problems: [String]
        package var notes: [String] = []
        /// Of a storage node; `nil` before release 0.3.0.
        package var fileSystemFreeBytes: UInt64?
        package var sizeMix = SizeMix()

        package init(
            usedBytes: UInt64 = 0, freeBytes: UInt64 = 0, refusesWrites: Bool = false,
            isBehind: Bool = false, isShortOfRoom: Bool = false, epoch: UInt64 = 0,
            problems: [String] = []
        ) {
            self.usedBytes = usedBytes
            self.freeBytes = freeBytes
            self.refusesWrites = refusesWrites
            self.isBehind = isBehind
            self.isShortOfRoom = isShortOfRoom
            self.epoch = epoch
            self.problems = problems
        }
    }

    package struct Entry: Equatable, Sendable {
        package fileprivate(set) var state: State
        package fileprivate(set) var report: Report
        /// When the node was last heard; for one never heard by this leader, when it became leader.
        package fileprivate(set) var heardAt: UInt64
        /// False until this leader has heard the node itself.
        package fileprivate(set) var isHeard: Bool
        /// Only `dstnode status` asks for it: it wakes no watch.
        package fileprivate(set) var clockSkew = ClockSkew()
    }

    package static let suspectAfterMilliseconds: UInt64 = 3_000
    package static let downAfterMilliseconds: UInt64 = 10_000
    /// Changes of used and free space raise ``version`` at most this often.
    package static let spaceIntervalMilliseconds: UInt64 = 1_000

    package private(set) var entries: [NodeID: Entry] = [:]
    /// Grows whenever something changed that others act on or show: who is up, refuses writes, has
    /// become full or no longer so, or holds notably more or less.
    package private(set) var version: UInt64 = 1 {
        // Each version carries all entries.
        didSet { hasSpaceChanged = false }
    }
    private var hasSpaceChanged = false
    private var nextSpaceVersionAt: UInt64 = 0

    package init() {}

    /// A node of the catalogue that has not been heard yet: it gets the benefit of the doubt for as
    /// long as a node that was just heard.
    package mutating func expect(_ node: NodeID, now: UInt64) {
        guard entries[node] == nil else { return }
        entries[node] = Entry(state: .up, report: Report(), heardAt: now, isHeard: false)
        version += 1
    }

    package mutating func heard(_ node: NodeID, _ report: Report, isLeaving: Bool, now: UInt64) {
        let before = entries[node]
        var after = Entry(
            state: isLeaving ? .stopped : .up, report: report, heardAt: now, isHeard: true)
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
            return
        }
        if Self.differsInSpace(before.report, report) { hasSpaceChanged = true }
        publishSpace(now: now)
    }

    package mutating func forget(_ node: NodeID) {
        if entries.removeValue(forKey: node) != nil { version += 1 }
    }

    /// So many milliseconds count for nobody's silence.
    package mutating func forgive(_ milliseconds: UInt64, now: UInt64) {
        for (node, entry) in entries {
            entries[node]?.heardAt = max(entry.heardAt, min(now, entry.heardAt + milliseconds))
        }
    }

    /// Moves silent nodes on, and publishes changes of space that were held back.
    package mutating func tick(now: UInt64) {
        for (node, entry) in entries where entry.state != .stopped {
            let silent = now - min(now, entry.heardAt)
            let state: State =
                silent >= Self.downAfterMilliseconds
                ? .down : silent >= Self.suspectAfterMilliseconds ? .suspect : .up
            if state != entry.state {
                entries[node]?.state = state
                version += 1
            }
        }
        publishSpace(now: now)
    }

    private mutating func publishSpace(now: UInt64) {
        guard hasSpaceChanged, now >= nextSpaceVersionAt else { return }
        version += 1
        nextSpaceVersionAt = now + Self.spaceIntervalMilliseconds
    }

    /// Nodes silent for `milliseconds` or more.
    package func silent(for milliseconds: UInt64, now: UInt64) -> [NodeID] {
        entries.filter {
            now - min(now, $0.value.heardAt) >= milliseconds
                && !($0.value.state == .stopped && Mutation.isOn(.stoppedNeverLost))
        }.map(\.key).sorted()
    }

    /// Whether requests would be routed or refused differently.
    private static func differsUrgently(_ before: Entry, _ after: Entry) -> Bool {
        before.state != after.state || before.isHeard != after.isHeard
            || before.report.refusesWrites != after.report.refusesWrites
            || before.report.isBehind != after.report.isBehind
            || before.report.isShortOfRoom != after.report.isShortOfRoom
            || (before.report.freeBytes == 0) != (after.report.freeBytes == 0)
    }

    /// Free space counts in steps of 64 MiB, and used space in steps of an eighth of itself, so
    /// that most heartbeats change nothing.
    private static func differsInSpace(_ before: Report, _ after: Report) -> Bool {
        before.freeBytes >> 26 != after.freeBytes >> 26
            || roughly(before.usedBytes) != roughly(after.usedBytes)
            || before.isLowOnSpace != after.isLowOnSpace || before.sizeMix != after.sizeMix
    }

    /// The number's first four bits.
    private static func roughly(_ bytes: UInt64) -> UInt64 {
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
    /// A clock counts as behind by more than ``delayMilliseconds`` only after so many samples.
    static let samplesMin = 3
    static let delayMilliseconds: Int64 = 250

    private var samples: [Int64] = []
    private var sampledAt: UInt64 = 0

    package init() {}

    /// - Parameter offset: The heartbeat's time minus the leader's on arrival, in milliseconds.
    package mutating func add(_ offset: Int64, now: UInt64) {
        if let last = samples.last, now < sampledAt + Self.spacingMilliseconds {
            samples[samples.count - 1] = max(last, offset)
            return
        }
        samples = samples.suffix(Self.samplesMax - 1) + [offset]
        sampledAt = now
    }

    /// Positive: ahead. `nil` while a delay cannot be told from a clock that is behind.
    package var milliseconds: Int64? {
        guard let best = samples.max() else { return nil }
        return samples.count >= Self.samplesMin || best >= -Self.delayMilliseconds ? best : nil
    }
}
