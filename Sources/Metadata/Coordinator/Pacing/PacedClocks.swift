import Core
import Synchronization

/// The clocks of a coordinator's background tasks. `tick(every:)` follows the ``Pace/Mode``: it is
/// faster while the cluster forms, and while idle it waits for a change or for `idleMilliseconds`.
/// The time and `sleep` are unchanged.
final class PacedClocks: Clocks {
    /// The longest that an idle task waits, whatever its period.
    static let idleMilliseconds: UInt64 = 10_000
    private static let formingSpeedUp = 25

    private struct State {
        var mode: Pace.Mode
        var wokenAt: UInt64 = 0
        /// At most one for each background task.
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let base: any Clocks
    private let state: Mutex<State>

    init(_ base: any Clocks, mode: Pace.Mode) {
        self.base = base
        state = Mutex(State(mode: mode))
    }

    var wall: WallTime { base.wall }
    var monotonic: MonotonicTime { base.monotonic }
    var mode: Pace.Mode { state.withLock { $0.mode } }
    var waiterCount: Int { state.withLock { $0.waiters.count } }

    func sleep(for duration: Duration) async throws { try await base.sleep(for: duration) }

    func tick(every period: Duration) async throws {
        switch mode {
        case .forming: try await base.tick(every: period / Self.formingSpeedUp)
        case .normal: try await base.tick(every: period)
        case .idle:
            await withTaskCancellationHandler {
                await withCheckedContinuation { add($0) }
            } onCancel: {
                wake()
            }
            try Task.checkCancellation()
        }
    }

    /// To be called at least every second: idle tasks have no timer of their own.
    func update(_ mode: Pace.Mode) {
        let now = monotonic.milliseconds
        let isDue = state.withLock { state in
            state.mode = mode
            if mode == .idle, now < state.wokenAt + Self.idleMilliseconds { return false }
            state.wokenAt = now
            return true
        }
        if isDue { wake() }
    }

    /// Ends the idle mode at once. Cheap otherwise.
    func noteChange() { if mode == .idle { update(.normal) } }

    private func add(_ waiter: CheckedContinuation<Void, Never>) {
        let isAdded = state.withLock { state in
            // Under the lock: either this sees the cancellation, or its handler sees the waiter.
            guard state.mode == .idle, !Task.isCancelled else { return false }
            state.waiters.append(waiter)
            return true
        }
        if !isAdded { waiter.resume() }
    }

    private func wake() {
        for waiter in state.withLock({ exchange(&$0.waiters, with: []) }) { waiter.resume() }
    }
}
