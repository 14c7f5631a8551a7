import SwiftProtobuf
import Synchronization

/// Lets a handler, which must not block the event loop, serve a call with async code.
extension ServerCall {
    /// Runs `body` in a task that is cancelled with the call, and replies with its result. A thrown
    /// ``WireFailure`` is sent unchanged, and any other error as `internalError`. If the server
    /// already runs ``WireLimits/tasksMax`` such tasks, the call fails with `overloaded`.
    package func respond<Reply: SwiftProtobuf.Message>(
        _ body: @escaping @Sendable (ServerCall) async throws -> Reply
    ) {
        run { call in call.reply(try await body(call)) }
    }

    /// Like ``respond(_:)``, but `body` sends the response itself, with `startReply` … `finish`.
    package func run(_ body: @escaping @Sendable (ServerCall) async throws -> Void) {
        guard counters.tasks.add(1, ordering: .relaxed).newValue <= WireLimits.tasksMax else {
            counters.tasks.subtract(1, ordering: .relaxed)
            fail(WireFailure(.overloaded, "too many calls in progress"))
            return
        }
        let task = Task {
            defer { counters.tasks.subtract(1, ordering: .relaxed) }
            do {
                try await body(self)
            } catch let failure as WireFailure {
                self.fail(failure)
            } catch {
                self.fail(WireFailure(.internalError, "\(error)"))
            }
        }
        onCancel { task.cancel() }
    }
}
