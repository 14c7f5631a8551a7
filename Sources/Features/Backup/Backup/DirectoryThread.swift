import Core
import Synchronization

/// Runs the blocking calls of one directory target, whose file system may hang.
///
/// A system call cannot be interrupted, so its caller abandons it after a timeout. Until that call
/// returns, further ones fail at once. A hung target therefore holds one thread, and no late write
/// overtakes a newer call.
final class DirectoryThread: Sendable {
    private struct State {
        var lastCall: UInt64 = 0
        var waiting: Set<UInt64> = []
        var abandoned: Set<UInt64> = []
    }

    private let path: String
    private let timeout: Duration
    private let thread = DiskThread(name: "backup-target", jobCountMax: 64)
    private let state = Mutex(State())

    init(path: String, timeout: Duration) {
        self.path = path
        self.timeout = timeout
    }

    deinit { thread.stop() }

    /// Queues a call that nothing waits for.
    func offer(_ job: @escaping DiskThread.Job) -> Bool { thread.offer(job) }

    func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value
    {
        let call = try begin()
        let cancellation = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation {
                (caller: CheckedContinuation<Value, any Error>) in
                let timer = Task {
                    let error = try await self.expiry(cancellation: cancellation.stream)
                    if self.abandon(call) { caller.resume(throwing: error) }
                }
                let finish: @Sendable (Result<Value, any Error>) -> Void = { result in
                    if self.end(call) { caller.resume(with: result) }
                    timer.cancel()
                }
                if !thread.offer({ finish(Result { try body() }) }) {
                    finish(
                        .failure(BackupError.refused(location: path, reason: "it is overloaded")))
                }
            }
        } onCancel: {
            cancellation.continuation.finish()
        }
    }

    /// Waits until a call is to be abandoned.
    ///
    /// - Returns: The error for its caller.
    private func expiry(cancellation: AsyncStream<Void>) async throws -> any Error {
        try await withThrowingTaskGroup(of: (any Error).self) { group in
            group.addTask {
                try await Task.sleep(for: self.timeout)
                return self.unreachable(
                    "its file system has not responded for \(DurationText.format(self.timeout))")
            }
            group.addTask {
                for await _ in cancellation {}
                try await Task.sleep(for: BackupLimits.cancelledFileCallTimeout)
                return CancellationError()
            }
            defer { group.cancelAll() }
            return try await group.next() ?? CancellationError()
        }
    }

    private func begin() throws -> UInt64 {
        try state.withLock { state in
            guard state.abandoned.isEmpty else {
                throw unreachable("its file system has not responded to an earlier operation")
            }
            state.lastCall += 1
            state.waiting.insert(state.lastCall)
            return state.lastCall
        }
    }

    /// - Returns: Whether its caller was still waiting, here and below.
    private func abandon(_ call: UInt64) -> Bool {
        state.withLock { $0.waiting.remove(call) != nil && $0.abandoned.insert(call).inserted }
    }

    private func end(_ call: UInt64) -> Bool {
        state.withLock { state in
            state.abandoned.remove(call)
            return state.waiting.remove(call) != nil
        }
    }

    private func unreachable(_ reason: String) -> BackupError {
        .unreachable(location: path, reason: reason + "; check the mount")
    }
}
