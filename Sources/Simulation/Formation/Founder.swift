import Coordinator
import Core

/// One coordinator in a ``FormationSimulation``: its core, its disk and the state of its shell.
struct Founder {
    private(set) var me: FormationProposal.Member
    let policy: FormationCore.Policy
    /// The record on its disk.
    var record = FormationRecord()
    /// `nil` while the process is down.
    var core: FormationCore?
    /// Incremented at each start, so that responses to an earlier process are dropped.
    var life = 0
    /// The process is paused until then, and arriving messages wait.
    var pausedUntil: UInt64 = 0
    /// By index: when each peer last responded, and with which node id.
    var lastContact: [Int: (time: UInt64, node: NodeID)] = [:]

    init(number: Int, policy: FormationCore.Policy) {
        me = FormationProposal.Member(
            node: NodeID(high: 0, low: UInt64(number)), address: "n\(number):9000",
            label: "n\(number)", zone: "")
        self.policy = policy
    }

    var isFormed: Bool {
        if case .formed = core?.record.phase { true } else { false }
    }

    /// Replaces the machine by one with an empty disk, at the same address.
    mutating func replace() {
        core = nil
        record = FormationRecord()
        me.node = NodeID(high: me.node.high + 1, low: me.node.low)
    }

    mutating func start(at time: UInt64, seed: UInt64) {
        life += 1
        lastContact = [:]
        core = FormationCore(me: me, record: record, policy: policy, seed: seed, now: time)
    }
}
