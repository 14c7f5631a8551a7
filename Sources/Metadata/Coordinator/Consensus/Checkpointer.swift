import Catalogue
import Core
import Synchronization

/// Runs the checkpoints of one large store on a thread of their own, one at a time.
final class Checkpointer: Sendable {
    private let store: SQLiteStore
    private let thread: DiskThread
    private let isBusy: Atomic<Bool> = Atomic(false)

    init(_ store: SQLiteStore, of range: RangeID) {
        self.store = store
        thread = DiskThread(name: "checkpoint-\(range.rawValue)", jobCountMax: 4)
    }

    /// Otherwise the store is small, and its checkpoints are short.
    var isNeeded: Bool { store.delegatesCheckpoints }

    /// Does nothing while one is running: its result follows this call too.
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
