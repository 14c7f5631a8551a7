import Core
import Synchronization

/// The lease, progress, throttle and pause of one run of a background job. Any thread.
package final class JobControl<Progress: Sendable>: Sendable {
    /// How often a waiting job checks for a change; the interval doubles within this range.
    private static var recheckMilliseconds: ClosedRange<Double> { 25...400 }

    private let lease: JobLease
    private let clocks: any Clocks
    private let obstacle: @Sendable () -> String?
    private let observer: @Sendable (Progress) -> Void
    private let state = Mutex(JobState())
    private let current: Mutex<Progress>

    /// - Parameters:
    ///   - obstacle: Returns a reason once the cluster's state forbids the job.
    ///   - observer: Receives the progress after each change.
    package init(
        _ progress: Progress, lease: JobLease, clocks: any Clocks,
        obstacle: @escaping @Sendable () -> String? = { nil },
        observer: @escaping @Sendable (Progress) -> Void = { _ in }
    ) {
        current = Mutex(progress)
        self.lease = lease
        self.clocks = clocks
        self.obstacle = obstacle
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
        guard case .client(let term) = lease else { return }
        let expiry = MonotonicTime(milliseconds: clocks.monotonic.milliseconds + term)
        state.withLock { $0.leaseExpiry = expiry }
    }

    // MARK: For the job

    /// Runs `work` under the lease. Returns only after `work` has ended.
    package func run<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        guard case .catalogue(let interval, let renew) = lease else { return try await work() }
        return try await withThrowingTaskGroup(of: Value.self) { [clocks] group in
            group.addTask {
                while true {
                    try await clocks.sleep(for: interval)
                    try await renew()
                }
            }
            group.addTask(operation: work)
            defer { group.cancelAll() }
            guard let value = try await group.next() else { throw CancellationError() }
            return value
        }
    }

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
        if let reason = obstacle() { throw JobStopped(description: reason) }
    }

    /// Call between units of work. Waits while the job is paused or over its rate, and throws as
    /// ``checkRunning()`` does, also during the wait.
    package func checkpoint() async throws {
        var recheck = Self.recheckMilliseconds.lowerBound
        while true {
            try checkRunning()
            let delay = state.withLock { $0.delay(at: clocks.monotonic) }
            if delay == 0 { return }
            try await clocks.sleep(for: .milliseconds(Int(min(delay, recheck).rounded(.up))))
            recheck = min(2 * recheck, Self.recheckMilliseconds.upperBound)
        }
    }
}
