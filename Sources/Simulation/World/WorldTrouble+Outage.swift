import ClusterView
import Core

/// Faults that last until the cluster has repaired all that it can. All other faults are eventually
/// healed, so there a cluster that merely waits would pass.
extension WorldTrouble {
    /// Storage nodes that are down, and one whose disk is full.
    private struct Outage {
        var away: [SimulatedNode]
        var full: SimulatedNode?
        /// The chunks that were queued for removal when the outage began.
        var garbage: Set<ChunkID>
    }

    private static let outageLookMilliseconds: UInt64 = 5_000
    /// Covers the repair delay, and moves that must first fail for a minute.
    private static let outageLooksMax = 30
    /// The interval is shorter than copying a chunk takes. All polls together outlast the repair
    /// delay.
    private static let moveLookMilliseconds: UInt64 = 2
    private static let moveLooksMax = 30_000

    func outage(_ disaster: Disaster, of names: [String], full: String?) {
        guard nodes.allSatisfy(\.isAtWork) else { return }
        note(disaster)
        let outage = Outage(
            away: names.compactMap(node), full: full.flatMap(node), garbage: inspect(false).garbage)
        for node in outage.away { crash(node, losesPower: true) }
        fill(in: outage, looks: scenario.fillsLate ? Self.moveLooksMax : 0)
    }

    /// Fills the disk once a partition is moving to it, or after `looks` polls.
    private func fill(in outage: Outage, looks: Int) {
        if looks > 0, let full = outage.full, arrivalCount(at: full) == 0 {
            return later(Self.moveLookMilliseconds) { self.fill(in: outage, looks: looks - 1) }
        }
        outage.full?.fillDisk()
        endure(outage, looks: Self.outageLooksMax)
    }

    /// Partitions that move to the node, by its own map.
    private func arrivalCount(at node: SimulatedNode) -> Int {
        guard let process = node.process, let map = process.storage?.map else { return 0 }
        let id = process.identity.node
        return map.partitions.count { $0.next.contains(id) && !$0.nodes.contains(id) }
    }

    private func endure(_ outage: Outage, looks: Int) {
        later(Self.outageLookMilliseconds) { [self] in
            guard let undone = undone(in: outage) else {
                outage.full?.healDisk()
                for node in outage.away { start(node) }
                return
            }
            guard looks == 0 else { return endure(outage, looks: looks - 1) }
            failure = "liveness: the outage lasts, and \(undone)"
        }
    }

    /// Describes work that the cluster could do without the nodes that are down; `nil` if there is
    /// none.
    private func undone(in outage: Outage) -> String? {
        guard let state = OperatorDoor(nodes: nodes).newestState else {
            return "no gateway knows the map"
        }
        let there = Set(nodes.filter { $0.role == .storage }.compactMap(\.process?.identity.node))
        let full = outage.full?.process?.identity.node
        if let full, state.liveness[full]?.refusesWrites != true {
            return "gateways take the full disk for one that has room"
        }
        let short = state.partitions.count { place in
            let possible = there.count { $0 != full || place.nodes.contains($0) }
            return place.nodes.count(where: there.contains) < min(state.replicationFactor, possible)
        }
        if short > 0 { return "\(short) partitions have fewer copies than they could" }
        // A full disk may have no space for tombstones.
        if let full = outage.full {
            return arrivalCount(at: full) == 0 ? nil : "partitions still move to the full disk"
        }
        let left = inspect(false).garbage.intersection(outage.garbage)
        return left.isEmpty ? nil : "\(left.count) chunks still wait for removal"
    }
}
