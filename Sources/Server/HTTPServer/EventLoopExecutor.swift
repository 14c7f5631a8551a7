import NIOCore

/// Runs a connection's task on the connection's event loop, so that a small request is read,
/// authorized and answered without changing threads.
///
/// The loop serves other connections too: wrap work that may block, or that grows with the size of
/// a body or a listing, in ``offEventLoop(if:_:)``.
final class EventLoopExecutor: TaskExecutor {
    private let loop: any EventLoop

    init(_ loop: any EventLoop) { self.loop = loop }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

/// Runs `work` and its child tasks on the global thread pool.
///
/// - Parameter isNeeded: `false` leaves `work` where the task runs.
package func offEventLoop<Value>(
    if isNeeded: Bool = true, _ work: () async throws -> Value
) async rethrows -> Value {
    guard isNeeded else { return try await work() }
    return try await withTaskExecutorPreference(globalConcurrentExecutor) { try await work() }
}
