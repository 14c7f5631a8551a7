import Core
import DequeModule
import Raft

/// One member in a ``RaftSimulation``: the Raft core, its shell's memory, its disk and its clock.
struct SimulatedMember {
    let id: NodeID
    /// `nil` while the process is down.
    var node: RaftNode?
    /// Equals `node != nil`, which would copy the large value.
    private(set) var isUp = false
    var disk: MemberDisk
    /// Incremented at each start and crash, so that events of an earlier process are dropped.
    var generation = 0
    /// If not zero, the process is paused until then. Arrivals wait in `inbox`.
    var pausedUntil: UInt64 = 0
    var inbox: [Arrival] = []
    var isDiskBusy = false

    struct Read {
        /// The commit index that the read must see.
        var floor: LogIndex
        /// The voters when the read began.
        var voters: [NodeID]
        /// The leader, and the members that have received a message from it since. No others can
        /// confirm the read (Raft thesis §6.4).
        var witnesses: Set<NodeID>
    }

    // Lost in a crash.
    var state = MemberDisk.State()
    var toApply: Deque<RaftEntry> = []
    var isApplying = false
    /// By token.
    var reads: [UInt64: Read] = [:]
    /// The newest snapshot that arrived, until it is installed.
    var arrived: (mark: SnapshotMark, state: MemberDisk.State)?
    /// What the checker has seen of this process.
    var commitSeen = LogIndex.zero
    var wasLeaderIn: Term?

    private let clockOffset: UInt64
    /// Clock milliseconds in 1,000 real ones.
    private let clockRate: UInt64

    enum Arrival {
        case message(RaftMessage)
        case snapshot(RaftMessage, MemberDisk.State)
    }

    init(
        id: NodeID, first membership: Membership, clockDriftPercentMax: UInt64,
        using random: inout SeededRandom
    ) {
        self.id = id
        disk = MemberDisk(first: membership)
        clockOffset = .random(in: 1...1_000_000, using: &random)
        // The fastest clock has done 100 when the slowest has done 100 - the drift.
        let fastest = 100_000 / (100 - clockDriftPercentMax)
        clockRate = Bool.random(using: &random) ? 1000 : .random(in: 1000...fastest, using: &random)
    }

    func clock(at time: UInt64) -> MonotonicTime {
        MonotonicTime(milliseconds: clockOffset + time * clockRate / 1000)
    }

    mutating func start(
        _ configuration: RaftConfiguration, time: UInt64, using random: inout SeededRandom
    ) {
        generation += 1
        var configuration = configuration
        configuration.id = id
        state = disk.state
        commitSeen = state.applied
        node = RaftNode(
            configuration: configuration, recovery: disk.recovery, seed: random.next(),
            now: clock(at: time))
        isUp = true
    }

    mutating func crash(using random: inout SeededRandom) {
        generation += 1
        node = nil
        isUp = false
        disk.crash(using: &random)
        pausedUntil = 0
        inbox = []
        isDiskBusy = false
        toApply = []
        isApplying = false
        reads = [:]
        arrived = nil
        wasLeaderIn = nil
    }
}
