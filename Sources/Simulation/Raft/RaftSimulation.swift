import Core
import Raft

/// A deterministic simulation of one Raft group in one thread, with network, disk, process and
/// clock faults. ``RaftChecker`` checks safety after each step.
package struct RaftSimulation: ComponentSimulation {
    enum Event {
        case tick(Int, generation: Int)
        case arrive(Int, SimulatedMember.Arrival)
        case diskDone(Int, generation: Int)
        case apply(Int, generation: Int)
        case resume(Int, generation: Int)
        case supply(Int, generation: Int, RaftReady.EntriesWanted)
        case snapshotSent(Int, generation: Int, to: NodeID, SnapshotMark, isDelivered: Bool)
        case restart(Int)
        case crash(Int, generation: Int)
        case attackLease(Int, heir: Int)
        case client
        case fault
    }

    /// The length of the fault phase, and the time after it in which the group must recover.
    static let faultPhaseMilliseconds: UInt64 = 4_000
    static let healingMilliseconds: UInt64 = 12_000

    let seed: UInt64
    var random: SeededRandom
    var time: UInt64 = 1
    var queue = EventQueue<Event>()
    var members: [SimulatedMember] = []
    var checker: RaftChecker
    package var counts = RaftCounts()
    var configuration: RaftConfiguration
    var faultRates: FaultRates
    var isHealing = false
    /// Clients only read until then.
    var quietUntil: UInt64 = 0
    /// After the faults: the command that all members must apply.
    var lastProposal: RaftProposal?
    var lastReads: Set<UInt64> = []
    var nextToken: UInt64 = 1
    var nextCommand: UInt64 = 1
    /// Directed links that are cut: from * 64 + to.
    var cutLinks: Set<Int> = []

    /// The fault rates, drawn from the seed.
    struct FaultRates {
        var lossPercent = 0
        var duplicatePercent = 0
        var delayMax: UInt64 = 5
        /// One message in this many is late by up to a second.
        var lateOneIn = 0
        var diskMax: UInt64 = 2
        var applyMax: UInt64 = 0
        var faultPause: UInt64 = 300
        var downMax: UInt64 = 800
        /// The percentage of faults that are aimed at the leader.
        var leaderPercent = 50
        /// The percentage of leaders that crash soon after their election.
        var newLeaderCrashPercent = 0
        var changesMembership = false
    }

    package init(seed: UInt64) {
        self.seed = seed
        random = SeededRandom(seed: seed)
        let count = [1, 2, 3, 3, 3, 4, 5, 5].randomElement(using: &random) ?? 3
        let ids = (1...count).map { NodeID(high: 0, low: UInt64($0)) }
        let first = Membership(voters: ids)
        checker = RaftChecker(first: first)
        configuration = Self.configuration(using: &random)
        faultRates = Self.faultRates(using: &random)
        for _ in ids { addMember(first: first) }
        queue.add(.client, at: 20)
        queue.add(.fault, at: 300)
    }

    package mutating func run() throws(ComponentViolation) {
        do throws(RaftChecker.Failure) {
            while time < Self.faultPhaseMilliseconds { try advance() }
            heal()
            while try !isHealthy() {
                if time > Self.faultPhaseMilliseconds + Self.healingMilliseconds {
                    throw RaftChecker.Failure(text: "liveness: not well again, \(stateSummary)")
                }
                try advance()
            }
            counts.commits = Int(checker.commit.rawValue)
        } catch {
            throw ComponentViolation(seed: seed, milliseconds: time, text: error.text)
        }
    }

    private mutating func advance() throws(RaftChecker.Failure) {
        guard let (time, event) = queue.removeFirst() else { return }
        self.time = time
        switch event {
        case .client: try client()
        case .fault: fault()
        case .restart(let slot): restart(slot)
        case .crash(let slot, let generation):
            if members[slot].generation == generation, !isHealing { crash(slot) }
        case .attackLease(let slot, let heir): if !isHealing { attackLease(slot, heir: heir) }
        case .arrive(let slot, let arrival): try arrive(slot, arrival)
        case .tick(let slot, let generation):
            guard members[slot].generation == generation else { return }
            let half = configuration.heartbeatMilliseconds / 2
            queue.add(
                event, at: time + .random(in: half...(half + half / 4), using: &random))
            guard isRunning(slot) else { return }
            let now = clock(slot)
            members[slot].node?.tick(now: now)
            try pump(slot)
        case .resume(let slot, let generation):
            guard members[slot].generation == generation else { return }
            try resume(slot)
        case .diskDone(let slot, let generation):
            guard members[slot].generation == generation else { return }
            try finishWrite(slot)
        case .apply(let slot, let generation):
            guard members[slot].generation == generation else { return }
            try apply(slot)
        case .supply(let slot, let generation, let wanted):
            guard members[slot].generation == generation else { return }
            try supply(slot, wanted)
        case .snapshotSent(let slot, let generation, let node, let mark, let isDelivered):
            guard members[slot].generation == generation else { return }
            let now = clock(slot)
            members[slot].node?.snapshotSent(
                to: node, mark: mark, isDelivered: isDelivered, now: now)
            try pump(slot)
        }
    }

    // MARK: Members

    func clock(_ slot: Int) -> MonotonicTime { members[slot].clock(at: time) }

    /// Up and not paused.
    func isRunning(_ slot: Int) -> Bool {
        members[slot].isUp && members[slot].pausedUntil <= time
    }

    mutating func addMember(first: Membership) {
        let slot = members.count
        members.append(
            SimulatedMember(
                id: NodeID(high: 0, low: UInt64(slot + 1)), first: first,
                clockDriftPercentMax: configuration.clockDriftPercentMax, using: &random))
        restart(slot)
    }

    mutating func restart(_ slot: Int) {
        guard !members[slot].isUp else { return }
        members[slot].start(configuration, time: time, using: &random)
        queue.add(.tick(slot, generation: members[slot].generation), at: time + 1)
    }

    func slot(of node: NodeID) -> Int? {
        let slot = Int(node.low) - 1
        return members.indices.contains(slot) ? slot : nil
    }

    // MARK: Recovery after the faults

    private mutating func heal() {
        isHealing = true
        cutLinks = []
        faultRates = FaultRates()
        for slot in members.indices {
            restart(slot)
            if members[slot].pausedUntil > time {
                members[slot].pausedUntil = time
                queue.add(.resume(slot, generation: members[slot].generation), at: time)
            }
        }
    }

    /// Whether there is a leader whose last command all members have applied, and which serves both
    /// lease and ReadIndex reads.
    private mutating func isHealthy() throws(RaftChecker.Failure) -> Bool {
        guard let proposal = lastProposal, lastReads.isEmpty,
            let leader = members.first(where: {
                $0.node?.isLeaderEstablished == true && $0.node?.term == proposal.term
            })?.node
        else { return false }
        for member in leader.membership.voters + leader.membership.learners {
            guard let slot = slot(of: member), members[slot].state.applied >= proposal.first else {
                return false
            }
        }
        guard let slot = slot(of: leader.id), !leader.isLeaseForfeited else { return true }
        guard let index = leader.leaseReadIndex(now: clock(slot)) else { return false }
        try checker.read(at: index, floor: checker.commit, kind: "lease")
        return true
    }

    private var stateSummary: String {
        members.map { member in
            guard let node = member.node else { return "\(member.id.low): down" }

            return """
                \(member.id.low): \(node.role) term \(node.term) last \(node.lastPosition) \
                commit \(node.commitIndex) applied \(member.state.applied) \
                voters \(node.membership.voters.map(\.low)) \
                learners \(node.membership.learners.map(\.low))
                """
        }.joined(separator: "; ")
    }
}
