import Core
import Synchronization

/// What a gateway keeps for imports between operations.
final class ImportState: Sendable {
    let attached = Mutex<(directory: any ImportDirectory, kms: (any KMSKeySource)?)?>(nil)
    let background = BackgroundCopies()
    /// The parts of the gateway's memory that passes and background copies may hold. They are
    /// separate, so that no request waits behind a throttled pass.
    let passShare: MemoryBudget
    let backgroundShare: MemoryBudget

    init(memoryBytesMax: Int, clocks: any Clocks) {
        passShare = MemoryBudget(bytesMax: max(1, memoryBytesMax / 2), clocks: clocks)
        backgroundShare = MemoryBudget(bytesMax: max(1, memoryBytesMax / 4), clocks: clocks)
    }

    var kms: (any KMSKeySource)? { attached.withLock { $0?.kms } }
}
