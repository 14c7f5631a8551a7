import Core
import Synchronization

/// The progress, throttle, pause and stop of one run of a background job. Thread-safe.
package final class JobControl<Progress: Sendable>: Sendable {
    private let clientTermMilliseconds: UInt64?
    private let clocks: any Clocks
    private let blocker: @Sendable () -> String?
    private let observer: @Sendable (Progress) -> Void
    private let state = Mutex(JobState())
    private let current: Mutex<Progress>

    /// - Parameters:
    ///   - clientTermMilliseconds: For a lease that a client's polls renew. Without a call of
    ///     ``renewLease()`` for this long, the job stops at its next check.
    ///   - blocker: Returns a reason once the cluster's state forbids the job.
    ///   - observer: Receives the progress after each change.
    package init(
        _ progress: Progress, clientTermMilliseconds: UInt64? = nil, clocks: any Clocks,
        blocker: @escaping @Sendable () -> String? = { nil },
        observer: @escaping @Sendable (Progress) -> Void = { _ in }
    ) {
        current = Mutex(progress)
        self.clientTermMilliseconds = clientTermMilliseconds
        self.clocks = clocks
        self.blocker = blocker
        self.observer = observer
        renewLease()
    }

    // MARK: For the job's owner

    package var progress: Progress { current.withLock { $0 } }

    /// The job waits at its next ``checkpoint()``, and keeps its lease.
    package func pause() { state.withLock { $0.isPaused = true } }

    package func resume() { state.withLock { $0.isPaused = false } }

    /// - Parameter bytesPerSecond: `nil` removes the limit.
    package func throttle(to bytesPerSecond: Int?) {
        state.withLock { $0.bytesPerSecond = bytesPerSecond }
    }

    /// The job's next ``checkRunning()`` throws this reason.
    package func stop(because reason: String) { state.withLock { $0.stopReason = reason } }

    /// Begins a new term of a client's lease.
    package func renewLease() {
        guard let term = clientTermMilliseconds else { return }
        let expiry = MonotonicTime(milliseconds: clocks.monotonic.milliseconds + term)
        state.withLock { $0.leaseExpiry = expiry }
    }

    // MARK: For the job

    package func update(_ change: (inout Progress) -> Void) {
        let changed = current.withLock {
            change(&$0)
            return $0
        }
        observer(changed)
    }

    /// Counts transferred bytes against the throttle. The next ``checkpoint()`` waits for them.
    package func charge(bytes: Int) {
        state.withLock { $0.charge(bytes: bytes, at: clocks.monotonic) }
    }

    /// Never waits, so it may be called during a transfer that has a deadline.
    package func checkRunning() throws(JobStopped) {
        try state.withLock { $0 }.checkRunning(at: clocks.monotonic)
        if let reason = blocker() { throw JobStopped(description: reason) }
    }

    /// Call between units of work. Waits while the job is paused or over its rate, and throws as
    /// ``checkRunning()`` does, also during the wait.
    package func checkpoint() async throws {
        var recheck = Backoff(from: .milliseconds(25), to: .milliseconds(400))
        while true {
            try checkRunning()
            let delay = state.withLock { $0.delay(at: clocks.monotonic) }
            if delay == 0 { return }
            let step = min(delay, Double(recheck.next().wholeMilliseconds))
            try await clocks.sleep(for: .milliseconds(Int(step.rounded(.up))))
        }
    }
}
