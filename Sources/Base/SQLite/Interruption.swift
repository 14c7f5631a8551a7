import Core
import Synchronization

/// Stops a long operation on another thread.
package final class Interruption: Sendable {
    private let flag: Atomic<Bool> = Atomic(false)

    package init() {}
    package var isRequested: Bool { flag.load(ordering: .relaxed) }
    package func request() { flag.store(true, ordering: .relaxed) }
}

extension DiskThread {
    /// Runs `body` with an interruption that follows the task's cancellation.
    package func runInterruptibly<Value: Sendable>(
        _ body: @escaping @Sendable (Interruption) throws -> Value
    ) async throws -> Value {
        let interruption = Interruption()
        return try await withTaskCancellationHandler {
            try await run { try body(interruption) }
        } onCancel: {
            interruption.request()
        }
    }
}
