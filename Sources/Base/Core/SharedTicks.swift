import Synchronization

/// Wakes periodic tasks together, at multiples of their periods from one origin. All tasks that
/// are due at one instant share one timer, so an idle process wakes once for them.
final class SharedTicks: Sendable {
    private typealias Waiters = [UInt64: CheckedContinuation<Void, any Error>]

    private struct State {
        /// By milliseconds since the origin. Each key has one timer, which removes it.
        var due: [UInt64: Waiters] = [:]
        var lastID: UInt64 = 0
    }

    static let process = SharedTicks()

    private let origin = ContinuousClock.now
    private let state = Mutex(State())

    var waiterCount: Int { state.withLock { $0.due.values.reduce(0) { $0 + $1.count } } }

    /// The first multiple of `period` after `elapsed`.
    static func next(after elapsed: UInt64, period: UInt64) -> UInt64 {
        (elapsed / period + 1) * period
    }

    /// - Throws: `CancellationError`, at once, if the task is cancelled.
    func wait(period: Duration) async throws {
        let due = Self.next(
            after: (ContinuousClock.now - origin).wholeMilliseconds,
            period: max(1, period.wholeMilliseconds))
        let id = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { add($0, as: id, due: due) }
        } onCancel: {
            let waiter = state.withLock { $0.due[due]?.removeValue(forKey: id) }
            waiter?.resume(throwing: CancellationError())
        }
    }

    private func add(_ waiter: CheckedContinuation<Void, any Error>, as id: UInt64, due: UInt64) {
        let (isCancelled, isFirst) = state.withLock { state -> (Bool, Bool) in
            // Under the lock: either this sees the cancellation, or its handler sees the waiter.
            if Task.isCancelled { return (true, false) }
            let isFirst = state.due[due] == nil
            state.due[due, default: [:]][id] = waiter
            return (false, isFirst)
        }
        if isCancelled { waiter.resume(throwing: CancellationError()) }
        guard isFirst else { return }
        Task.detached { [self] in
            // Only cancellation throws, and this task is never cancelled.
            try? await Task.sleep(until: origin + .milliseconds(due), clock: .continuous)
            let waiters = state.withLock { $0.due.removeValue(forKey: due) } ?? [:]
            for waiter in waiters.values { waiter.resume() }
        }
    }
}
