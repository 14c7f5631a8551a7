import Synchronization

/// A semaphore that limits the concurrent transfers of a migration or replication; a *lane* is one
/// permit. Each object key that is being copied holds one lane, and borrows idle ones for its
/// versions and parts, so nested work can neither deadlock nor exceed the limit.
package final class TransferLanes: Sendable {
    private struct State {
        var idle: Int
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let state: Mutex<State>

    package init(idle: Int) { state = Mutex(State(idle: idle)) }

    /// Waits for a lane. Only the one task that starts keys may call it. The wait is not
    /// cancellable: cancelling that task also cancels the tasks that hold the lanes, which then
    /// release them.
    package func acquire() async {
        await withCheckedContinuation { continuation in
            let isAcquired = state.withLock { state in
                precondition(state.waiter == nil, "one task acquires lanes")
                if state.idle > 0 { state.idle -= 1 } else { state.waiter = continuation }
                return state.waiter == nil
            }
            if isAcquired { continuation.resume() }
        }
    }

    package func release() {
        let waiter = state.withLock { state in
            if state.waiter == nil { state.idle += 1 }
            return state.waiter.take()
        }
        waiter?.resume()
    }

    private func borrow() -> Bool {
        state.withLock { state in
            guard state.idle > 0 else { return false }
            state.idle -= 1
            return true
        }
    }

    /// Maps `items` concurrently, on the caller's lane and on idle ones, and keeps their order. The
    /// first error cancels the rest.
    package func map<Item: Sendable, Value: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) async throws -> Value
    ) async throws -> [Value] {
        guard items.count > 1 else { return items.isEmpty ? [] : [try await body(items[0])] }
        return try await withThrowingTaskGroup(of: (Int, Value).self) { group in
            var values = [Value?](repeating: nil, count: items.count)
            var onOwnLane: Int?
            for (index, item) in items.enumerated() {
                try Task.checkCancellation()
                while onOwnLane != nil, !borrow(), let (done, value) = try await group.next() {
                    values[done] = .some(value)
                    if done == onOwnLane { onOwnLane = nil }
                }
                let isBorrowed = onOwnLane != nil
                if !isBorrowed { onOwnLane = index }
                group.addTask {
                    defer { if isBorrowed { self.release() } }
                    return (index, try await body(item))
                }
            }
            for try await (done, value) in group { values[done] = .some(value) }
            return values.compactMap { $0 }
        }
    }
}
