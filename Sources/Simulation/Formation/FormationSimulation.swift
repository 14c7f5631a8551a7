import Coordinator
import Core

/// Simulates cluster formation with `FormationCore` alone. Coordinators start one by one, reach
/// only some peers, crash, pause, and restart with their saved state. At most one cluster may ever
/// form, and after the faults are healed all must belong to it.
package struct FormationSimulation: ComponentSimulation {
    enum Event {
        /// The node probes its peers and ticks its core.
        case round(Int, life: Int)
        case arrive(Int, Message)
        case restart(Int)
        case fault
    }

    /// A message between nodes. The requester is identified by its index and `life`.
    enum Message {
        case probe(from: Int, life: Int)
        case probed(FormationPeer, by: Int, life: Int)
        case propose(FormationProposal, from: Int, life: Int)
        case answer(CommandID, isAccepted: Bool, by: Int, life: Int)
        case decide(FormationProposal)
        case withdraw(CommandID, by: NodeID)
    }

    /// The fault rates, drawn from the seed.
    struct FaultRates {
        var lossPercent = 0
        var delayMax: UInt64 = 5
        /// One message in this many is late by up to ``lateMax``.
        var lateOneIn = 0
        /// The process crashes before one in this many of the core's actions.
        var crashOneIn = 0
        var faultPause: UInt64 = 1_000
        var downMax: UInt64 = 1_000
    }

    /// The length of the fault phase, and the time after it in which all must join one cluster.
    static let faultPhaseMilliseconds: UInt64 = 30_000
    static let healingMilliseconds: UInt64 = 60_000
    static let lateMax: UInt64 = 8_000

    let seed: UInt64
    var random: SeededRandom
    var time: UInt64 = 0
    var queue = EventQueue<Event>()
    var founders: [Founder] = []
    package var counts = FormationCounts()
    var faultRates: FaultRates
    var isHealing = false
    /// Directed links that are cut: from * 64 + to.
    var cutLinks: Set<Int> = []
    /// Every cluster that any node has belonged to.
    private var clusters: Set<ClusterID> = []

    package init(seed: UInt64) {
        self.seed = seed
        random = SeededRandom(seed: seed)
        faultRates = Self.faultRates(using: &random)
        let expected = [3, 3, 3, 5].randomElement(using: &random) ?? 3
        // Two sets of founders must have a member in common.
        let count = Int.random(in: expected..<2 * expected, using: &random)
        var policies = (0..<count).map { _ in Self.policy(expected, mayForm: true) }
        if Int.random(in: 0..<4, using: &random) == 0 {
            policies.append(Self.policy(expected, mayForm: false))
        }
        policies.shuffle(using: &random)
        let startDelayMax = [500, 4_000, 12_000].randomElement(using: &random) ?? 500
        for (slot, policy) in policies.enumerated() {
            founders.append(Founder(number: slot + 1, policy: policy))
            queue.add(.restart(slot), at: .random(in: 1...UInt64(startDelayMax), using: &random))
        }
        queue.add(.fault, at: .random(in: 1...2_000, using: &random))
    }

    private static func policy(_ expected: Int, mayForm: Bool) -> FormationCore.Policy {
        FormationCore.Policy(
            expectedCount: expected, mayForm: mayForm,
            settings: FormationProposal.Settings(
                clusterName: "simulated", replicationFactor: 3, rangeCount: 4,
                repairDelayMilliseconds: 1_000))
    }

    package mutating func run() throws(ComponentViolation) {
        while time < Self.faultPhaseMilliseconds, !isFormed { try advance() }
        heal()
        while !isFormed {
            guard time < Self.faultPhaseMilliseconds + Self.healingMilliseconds else {
                throw violation("no cluster has all of them: \(stateSummary)")
            }
            try advance()
        }
    }

    /// Whether all nodes belong to a cluster. Once true, it stays true.
    private var isFormed: Bool { founders.allSatisfy(\.isFormed) }

    private mutating func advance() throws(ComponentViolation) {
        guard let (time, event) = queue.removeFirst() else { return }
        self.time = time
        switch event {
        case .fault: fault()
        case .restart(let slot): restart(slot)
        case .round(let slot, let life):
            guard founders[slot].life == life, !deferIfPaused(slot, event) else { return }
            round(slot)
        case .arrive(let slot, let message):
            if !deferIfPaused(slot, event) { receive(message, slot) }
        }
        guard clusters.count < 2 else { throw violation("two clusters: \(stateSummary)") }
    }

    /// Defers an event until its paused process resumes, and returns whether it did.
    private mutating func deferIfPaused(_ slot: Int, _ event: Event) -> Bool {
        guard founders[slot].pausedUntil > time else { return false }
        queue.add(event, at: founders[slot].pausedUntil)
        return true
    }

    private func violation(_ text: String) -> ComponentViolation {
        ComponentViolation(seed: seed, milliseconds: time, text: text)
    }

    private var stateSummary: String {
        founders.map { founder in
            let phase =
                switch founder.core?.record.phase {
                case nil: "down"
                case .blank: "blank"
                case .proposing(let proposal): "proposing \(proposal.cluster)"
                case .accepted(let proposal): "promised to \(proposal.proposer.low)"
                case .formed(let proposal): "in \(proposal.cluster)"
                }
            return "\(founder.me.node.low): \(phase)"
        }.joined(separator: "; ")
    }

    /// Records that a node belongs to a cluster.
    mutating func formed(_ cluster: ClusterID) { clusters.insert(cluster) }
}
