import Catalogue
import Core
import Synchronization

/// Runs the checkpoints of one large store on a separate thread, one at a time, so that its
/// ``ApplyLane`` can keep applying. A checkpoint makes the applied state durable.
final class Checkpointer: Sendable {
    private let store: SQLiteStore
    private let thread: DiskThread
    private let isBusy: Atomic<Bool> = Atomic(false)

    init(_ store: SQLiteStore, of range: RangeID) {
        self.store = store
        thread = DiskThread(name: "checkpoint-\(range.rawValue)", jobCountMax: 4)
    }

    /// `false` for a small store, whose checkpoints are short enough for the apply thread.
    var isNeeded: Bool { store.delegatesCheckpoints }

    /// Calls `done` with the durable index. Does nothing if a checkpoint is already running,
    /// because that one has yet to report its result.
    func start(_ done: @escaping @Sendable (Result<UInt64, CatalogueError>) -> Void) {
        guard !isBusy.exchange(true, ordering: .sequentiallyConsistent) else { return }
        // Refused only after `end`.
        _ = thread.offer { [self] in
            let result = Result(catching: store.checkpoint)
            isBusy.store(false, ordering: .sequentiallyConsistent)
            done(result)
        }
    }

    /// Returns when the last checkpoint has ended. No other starts afterwards.
    func end() async {
        if isBusy.exchange(true, ordering: .sequentiallyConsistent) { try? await thread.run {} }
        thread.stop()
    }
}
