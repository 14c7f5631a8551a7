import Core
import NIOCore
import Synchronization

/// An async condition variable on which long polls wait for a change. The number of waiters is
/// bounded: beyond `CoordinatorLimits.watchesMax`, a wait returns immediately.
final class ChangeSignal: Sendable {
    private struct State {
        var generation: UInt64 = 0
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var nextWaiter: UInt64 = 0
    }

    private let state = Mutex(State())

    /// Read this before examining the state that may change, then pass it to `wait`, so that no
    /// change is missed.
    var generation: UInt64 { state.withLock { $0.generation } }

    func raise() {
        let waiters = state.withLock { state in
            state.generation += 1
            let waiters = state.waiters
            state.waiters = [:]
            return waiters
        }
        for waiter in waiters.values { waiter.resume() }
    }

    /// Waits for a change after `generation`, or for `timeout`.
    func wait(past generation: UInt64, atMost timeout: TimeAmount, on loop: any EventLoop) async {
        let id = state.withLock {
            $0.nextWaiter += 1
            return $0.nextWaiter
        }
        var timer: Scheduled<Void>?
        await withCheckedContinuation { continuation in
            let mayWait = state.withLock { state in
                guard state.generation == generation,
                    state.waiters.count < CoordinatorLimits.watchesMax
                else { return false }
                state.waiters[id] = continuation
                return true
            }
            guard mayWait else { return continuation.resume() }
            // Start the timer after registering: if it fired earlier, it would find no waiter to
            // release.
            timer = loop.scheduleTask(in: timeout) { self.release(id) }
        }
        timer?.cancel()
    }

    private func release(_ id: UInt64) {
        state.withLock { $0.waiters.removeValue(forKey: id) }?.resume()
    }
}
