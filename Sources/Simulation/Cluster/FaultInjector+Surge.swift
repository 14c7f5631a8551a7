import Core

/// An instance refresh that starts new coordinators before it stops the old ones.
extension FaultInjector {
    /// For a batch to become ready, and for the voters to settle: far less than REPAIR_DELAY.
    private static let surgeTimeoutMilliseconds: UInt64 = 40_000

    private var coordinators: [SimulatedNode] { nodes.filter { $0.role == .coordinator } }
    private var inService: [SimulatedNode] {
        coordinators.filter { !$0.monitor.lost.contains($0.name) }
    }

    func refresh(_ fault: InjectedFault, _ surge: SurgeRefresh) {
        let old = inService
        let new = coordinators.filter { !$0.isUp && $0.generation == 0 }.prefix(old.count)
        guard !isSurging, new.count == old.count else { return }
        note(fault)
        isSurging = true
        Task {
            await self.replace(old, by: Array(new), surge)
            self.isSurging = false
        }
    }

    private func replace(
        _ old: [SimulatedNode], by new: [SimulatedNode], _ surge: SurgeRefresh
    ) async {
        let clocks = SimulatedClocks(time)
        for first in stride(from: 0, to: old.count, by: surge.batchSize) {
            let batch = first..<min(first + surge.batchSize, old.count)
            guard !isOver else { return }
            for node in new[batch] {
                node.monitor.lost.remove(node.name)
                start(node)
            }
            guard await expect("new coordinators become ready", areReady) else { return }
            for node in old[batch] where !isOver {
                shutDown(node, surge.shutdown)
                try? await clocks.sleep(for: .milliseconds(surge.pauseMilliseconds))
            }
        }
        _ = await expect("the new coordinators are the only voters") { await self.areVoters(new) }
    }

    private func shutDown(_ node: SimulatedNode, _ shutdown: SurgeRefresh.Shutdown) {
        note("\(node.name): \(shutdown.rawValue)")
        node.monitor.lost.insert(node.name)
        switch shutdown {
        case .graceful: stop(node) { _ in node.wipe() }
        case .kill: crash(node, losesPower: false)
        case .powerOff: node.wipe()
        }
    }

    private func areReady() async -> Bool { await administrator.areReady(inService) }

    /// By each node's own view of every group.
    private func areVoters(_ nodes: [SimulatedNode]) async -> Bool {
        let identities = Set(nodes.compactMap { $0.process?.identity.node })
        for node in nodes {
            guard let consensus = node.process?.consensus else { return false }
            for range in consensus.ranges {
                let voters = await consensus.state(of: range)?.voters ?? []
                if Set(voters) != identities { return false }
            }
        }
        return true
    }

    /// - Returns: `false` if the fault phase ends first, or the timeout, which fails the run.
    private func expect(_ what: String, _ condition: () async -> Bool) async -> Bool {
        let clocks = SimulatedClocks(time)
        let end = clocks.monotonic.milliseconds + Self.surgeTimeoutMilliseconds
        while !isOver, clocks.monotonic.milliseconds < end {
            if await condition() {
                note(what)
                return true
            }
            try? await clocks.sleep(for: .milliseconds(100))
        }
        if !isOver { failure = "instance refresh: timed out waiting until \(what)" }
        return false
    }
}
