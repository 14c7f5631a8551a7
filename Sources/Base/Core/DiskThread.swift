import CCore
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// One thread for blocking calls (system calls on files, SQLite), with a bounded queue.
///
/// Jobs run one after another in the order in which they were offered. The thread takes all queued
/// jobs in one wake-up, so a caller that keeps its own list of pending work can batch it (group
/// commit).
package final class DiskThread: Sendable {
    package typealias Job = @Sendable () -> Void

    private struct State {
        var jobs: [Job] = []
        /// In a simulation, the number of jobs that are queued in the simulator.
        var simulatedCount = 0
        var isStopped = false
        var isStarted = false
    }

    // pthread's own objects: shared by design, allocated in `init`, freed in `deinit`.
    private nonisolated(unsafe) let lock: UnsafeMutablePointer<pthread_mutex_t>
    private nonisolated(unsafe) let wakeUp: UnsafeMutablePointer<pthread_cond_t>
    private let state = Mutex(State())
    private let unfinishedCount = Atomic<Int>(0)
    private let stepCount = Atomic<UInt64>(0)
    private let jobCountMax: Int
    /// In a simulation, runs the jobs in place of a real thread.
    private let simulated: (@Sendable (@escaping Job) -> Void)?
    package let name: String

    /// - Parameters:
    ///   - name: Shown by `top -H`; the first 15 bytes count.
    ///   - jobCountMax: Jobs that may wait; more are refused.
    package init(name: String, jobCountMax: Int) {
        precondition(jobCountMax > 0)
        self.name = name
        self.jobCountMax = jobCountMax
        simulated = ProcessOverrides.replacement?.disk(name)
        lock = .allocate(capacity: 1)
        wakeUp = .allocate(capacity: 1)
        pthread_mutex_init(lock, nil)
        pthread_cond_init(wakeUp, nil)
    }

    deinit {
        pthread_cond_destroy(wakeUp)
        pthread_mutex_destroy(lock)
        wakeUp.deallocate()
        lock.deallocate()
    }

    /// Queues `job`.
    ///
    /// - Returns: `false` when the queue is full or the thread was stopped; the caller sheds the
    ///   work (`SlowDown`).
    package func offer(_ job: @escaping Job) -> Bool {
        if let simulated { return offer(job, to: simulated) }
        enum Outcome { case refused, queued, first, start }
        let outcome = state.withLock { state -> Outcome in
            if state.isStopped || state.jobs.count >= jobCountMax { return .refused }
            state.jobs.append(job)
            unfinishedCount.add(1, ordering: .relaxed)
            if !state.isStarted {
                state.isStarted = true
                return .start
            }
            return state.jobs.count == 1 ? .first : .queued
        }
        switch outcome {
        case .refused: return false
        case .queued: return true
        case .first: signal()
        case .start: start()
        }
        return true
    }

    private func offer(
        _ job: @escaping Job, to simulated: @Sendable (@escaping Job) -> Void
    ) -> Bool {
        let isAccepted = state.withLock { state in
            if state.isStopped || state.simulatedCount >= jobCountMax { return false }
            state.simulatedCount += 1
            return true
        }
        guard isAccepted else { return false }
        simulated {
            self.state.withLock { $0.simulatedCount -= 1 }
            job()
        }
        return true
    }

    /// Runs `body` on the thread and returns its result.
    ///
    /// - Throws: ``DiskThreadError/overloaded`` when the queue is full, or what `body` throws.
    package func run<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let isQueued = offer { continuation.resume(with: Result { try body() }) }
            if !isQueued { continuation.resume(throwing: DiskThreadError.overloaded) }
        }
    }

    /// A number that changes with each finished job; `nil` while the thread has no work.
    package var progress: UInt64? {
        unfinishedCount.load(ordering: .relaxed) > 0 ? stepCount.load(ordering: .relaxed) : nil
    }

    /// Changes ``progress``, for a job that runs for as long as more work arrives.
    package func noteProgress() { stepCount.wrappingAdd(1, ordering: .relaxed) }

    /// Refuses new jobs. Queued jobs still run, then the thread exits.
    package func stop() {
        state.withLock { $0.isStopped = true }
        signal()
    }

    private func signal() {
        pthread_mutex_lock(lock)
        pthread_cond_signal(wakeUp)
        pthread_mutex_unlock(lock)
    }

    private func start() {
        let context = Unmanaged.passRetained(self).toOpaque()
        #if canImport(Darwin)
            var thread: pthread_t?
        #else
            var thread = pthread_t()
        #endif
        let result = pthread_create(
            &thread, nil,
            { context in
                #if canImport(Darwin)
                    let raw: UnsafeMutableRawPointer = context
                #else
                    let raw: UnsafeMutableRawPointer = context!
                #endif
                Unmanaged<DiskThread>.fromOpaque(raw).takeRetainedValue().loop()
                return nil
            }, context)
        precondition(result == 0, "no thread for \(name): the process is out of threads")
        #if canImport(Darwin)
            if let thread { pthread_detach(thread) }
        #else
            pthread_detach(thread)
        #endif
    }

    private func loop() {
        dst_name_thread(name)
        while let jobs = next() {
            for job in jobs {
                job()
                noteProgress()
                unfinishedCount.subtract(1, ordering: .relaxed)
            }
        }
    }

    /// All waiting jobs; `nil` once stopped and empty.
    private func next() -> [Job]? {
        pthread_mutex_lock(lock)
        defer { pthread_mutex_unlock(lock) }
        while true {
            let (jobs, isStopped) = state.withLock { state in
                let jobs = state.jobs
                state.jobs = []
                return (jobs, state.isStopped)
            }
            if !jobs.isEmpty { return jobs }
            if isStopped { return nil }
            pthread_cond_wait(wakeUp, lock)
        }
    }
}

/// Why a disk thread did not run a job.
package enum DiskThreadError: Error, Equatable, CustomStringConvertible {
    /// The queue is full or the thread is stopping. The caller responds with `SlowDown`.
    case overloaded

    package var description: String { "the disk queue is full or shutting down" }
}
