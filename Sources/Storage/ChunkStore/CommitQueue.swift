import Core
import Synchronization

/// Batches writes or deletes for group commit, so that they share one sync. Items that arrive while
/// a group is being committed form the next group. One thread commits the groups in order.
final class CommitQueue<Item: Sendable>: Sendable {
    private struct State {
        var waiting: [Item] = []
        var isScheduled = false
        var isClosed = false
        var commit: (@Sendable ([Item]) -> Void)?
    }

    let thread: DiskThread
    private let state = Mutex(State())

    init(name: String) { thread = DiskThread(name: name, jobCountMax: 4) }

    /// Sets the function that commits each group.
    func start(_ commit: @escaping @Sendable ([Item]) -> Void) {
        state.withLock { $0.commit = commit }
    }

    /// - Returns: `false` if the queue is closed or holds ``ChunkStoreLimits/jobCountMax`` items.
    func offer(_ item: Item) -> Bool {
        let (isAccepted, isFirst) = state.withLock { state -> (Bool, Bool) in
            if state.isClosed || state.waiting.count >= ChunkStoreLimits.jobCountMax {
                return (false, false)
            }
            state.waiting.append(item)
            defer { state.isScheduled = true }
            return (true, !state.isScheduled)
        }
        if isFirst { schedule() }
        return isAccepted
    }

    private func schedule() {
        // The thread refuses only if the queue was closed meanwhile. Accepted items must still run.
        if !thread.offer({ [self] in run() }) { run() }
    }

    private func run() {
        while true {
            let (group, commit) = state.withLock { state in
                let group = state.waiting
                state.waiting = []
                if group.isEmpty { state.isScheduled = false }
                return (group, state.commit)
            }
            if group.isEmpty { return }
            commit?(group)
            thread.noteProgress()
        }
    }

    /// Refuses new items, and waits until the queued ones are committed.
    func close() async {
        state.withLock { $0.isClosed = true }
        await withCheckedContinuation { continuation in
            if !thread.offer({ continuation.resume() }) { continuation.resume() }
        }
        thread.stop()
    }
}
