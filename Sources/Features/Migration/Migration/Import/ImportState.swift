import Core
import ObjectStore
import Synchronization

/// What a gateway keeps for imports between operations.
final class ImportState: Sendable {
    let directory = Mutex<(any ImportDirectory)?>(nil)
    let reads = Mutex(ReadThroughState())
    let background = BackgroundCopies()
    /// The parts of the gateway's memory that passes and background copies may hold. They are
    /// separate, so that no request waits behind a throttled pass.
    let passShare: MemoryBudget
    let backgroundShare: MemoryBudget

    init(memoryBytesMax: Int, clocks: any Clocks) {
        passShare = MemoryBudget(bytesMax: max(1, memoryBytesMax / 2), clocks: clocks)
        backgroundShare = MemoryBudget(bytesMax: max(1, memoryBytesMax / 4), clocks: clocks)
    }
}

extension ImportService {
    /// Its first use makes it the service's `ReadThrough`.
    var importState: ImportState {
        objects.shared.readThrough.withLock { attached in
            if let state = attached as? ImportState { return state }
            let state = ImportState(memoryBytesMax: objects.budget.bytesMax, clocks: objects.clocks)
            attached = state
            return state
        }
    }
}
