import ClusterView
import Core

/// Faults that last until the cluster has repaired all that it can. All other faults are eventually
/// healed, so there a cluster that merely waits would pass.
extension FaultInjector {
    /// Storage nodes that are down, and one whose disk is full.
    private struct Outage {
        var down: [SimulatedNode]
        var full: SimulatedNode?
        /// The chunks that were queued for removal when the outage began.
        var garbage: Set<ChunkID>
    }

    private static let outagePollMilliseconds: UInt64 = 5_000
    /// Covers the repair delay, and moves that must first fail for a minute.
    private static let outagePollsMax = 30
    /// The interval is shorter than copying a chunk takes. All polls together outlast the repair
    /// delay.
    private static let movePollMilliseconds: UInt64 = 2
    private static let movePollsMax = 30_000

    func outage(_ fault: InjectedFault, of names: [String], full: String?) {
        guard nodes.allSatisfy(\.isRunning) else { return }
        note(fault)
        let outage = Outage(
            down: names.compactMap(node), full: full.flatMap(node), garbage: inspect(false).garbage)
        for node in outage.down { crash(node, losesPower: true) }
        fillDisk(in: outage, pollsLeft: scenario.fillsLate ? Self.movePollsMax : 0)
    }

    /// Fills the disk once a partition is moving to it, or after `pollsLeft` polls.
    private func fillDisk(in outage: Outage, pollsLeft: Int) {
        if pollsLeft > 0, let full = outage.full, incomingMoveCount(at: full) == 0 {
            return later(Self.movePollMilliseconds) {
                self.fillDisk(in: outage, pollsLeft: pollsLeft - 1)
            }
        }
        outage.full?.fillDisk()
        waitForRepairs(outage, pollsLeft: Self.outagePollsMax)
    }

    /// Partitions that move to the node, by its own map.
    private func incomingMoveCount(at node: SimulatedNode) -> Int {
        guard let process = node.process, let map = process.storage?.map else { return 0 }
        let id = process.identity.node
        return map.partitions.count { $0.next.contains(id) && !$0.nodes.contains(id) }
    }

    private func waitForRepairs(_ outage: Outage, pollsLeft: Int) {
        later(Self.outagePollMilliseconds) { [self] in
            guard let pending = remainingWork(in: outage) else {
                outage.full?.healDisk()
                for node in outage.down { start(node) }
                return
            }
            guard pollsLeft == 0 else { return waitForRepairs(outage, pollsLeft: pollsLeft - 1) }
            failure = "liveness: the outage lasts, and \(pending)"
        }
    }

    /// Describes work that the cluster could do without the nodes that are down; `nil` if there is
    /// none.
    private func remainingWork(in outage: Outage) -> String? {
        guard let state = OperatorClient(nodes: nodes).newestState else {
            return "no gateway knows the map"
        }
        let running = Set(nodes.filter { $0.role == .storage }.compactMap(\.process?.identity.node))
        let full = outage.full?.process?.identity.node
        if let full, state.liveness[full]?.refusesWrites != true {
            return "gateways take the full disk for one that has room"
        }
        let short = state.partitions.count { place in
            let possible = running.count { $0 != full || place.nodes.contains($0) }
            return place.nodes.count(where: running.contains)
                < min(state.replicationFactor, possible)
        }
        if short > 0 { return "\(short) partitions have fewer copies than they could" }
        // A full disk may have no space for tombstones.
        if let full = outage.full {
            return incomingMoveCount(at: full) == 0 ? nil : "partitions still move to the full disk"
        }
        let left = inspect(false).garbage.intersection(outage.garbage)
        return left.isEmpty ? nil : "\(left.count) chunks still wait for removal"
    }
}
