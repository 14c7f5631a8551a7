import ChunkStore
import Core

/// Looks up some chunks on all disks, for the ``FragmentHistory``: every second, and whenever a
/// repair has written, because a slot that it overwrites may be rebuilt within milliseconds.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class FragmentSampler: @unchecked Sendable {
    private static let intervalMilliseconds: UInt64 = 1_000

    var chunks: [ChunkID] = []
    private unowned let simulation: ClusterSimulation
    private var writtenCounts: [String: UInt64] = [:]

    init(_ simulation: ClusterSimulation) { self.simulation = simulation }

    /// Goes on until the run ends.
    func start() {
        simulation.time.afterDiskJob = { self.sampleAfterRepair() }
        sampleRepeatedly()
    }

    private func sampleAfterRepair() {
        guard let name = simulation.time.processor?.node,
            let storage = simulation.nodes.first(where: { $0.name == name })?.process?.storage,
            storage.copiesInFlight > 0, let count = storage.openStore?.counters.chunksWritten
        else { return }
        if writtenCounts.updateValue(count, forKey: name) != count { sample() }
    }

    private func sampleRepeatedly() {
        sample()
        simulation.time.after(SimulatedTime.milliseconds(Self.intervalMilliseconds)) {
            self.sampleRepeatedly()
        }
    }

    func sample() {
        let storageCount = simulation.scenario.settings.storageCount
        for chunk in chunks {
            let holdings = holdings(of: chunk)
            guard let slot = simulation.monitor.fragments.sample(chunk, holdings),
                holdings.count == storageCount, !simulation.scenario.losesCopies
            else { continue }
            simulation.monitor.failed(
                "the only fragment of slot \(slot) of chunk \(chunk) was removed")
        }
    }

    /// No entry for a node that is down, or whose store has failed.
    func holdings(of chunk: ChunkID) -> [NodeID: FragmentHistory.Holding] {
        var holdings: [NodeID: FragmentHistory.Holding] = [:]
        for node in simulation.nodes where node.isRunning {
            guard let process = node.process, let store = process.storage?.openStore else {
                continue
            }
            holdings[process.identity.node] = SimulatedFiles.withoutReadFaults {
                Self.holding(of: chunk, in: store)
            }
        }
        return holdings
    }

    private static func holding(of chunk: ChunkID, in store: ChunkStore) -> FragmentHistory.Holding?
    {
        do {
            return try store.open(chunk).fragment.map { .slot($0.slot) }
        } catch {
            return switch error {
            case .notFound, .corrupt: .absent
            case .deleted: .tombstone
            default: nil
            }
        }
    }
}
