import Core
import Dispatch
import Synchronization

/// Work on a disk that may never respond. It has its own thread, so the caller can stop waiting.
package final class BlockingCall<Value: Sendable>: Sendable {
    private let result = Mutex<Value?>(nil)
    private let done = DispatchSemaphore(value: 0)

    package init(_ body: @escaping @Sendable () -> Value) {
        let thread = DiskThread(name: "disk-inspect", jobCountMax: 1)
        let isQueued = thread.offer { [self] in
            let value = body()
            result.withLock { $0 = value }
            done.signal()
        }
        precondition(isQueued, "a new thread takes one job")
        thread.stop()
    }

    /// `nil` until the work has finished.
    package var value: Value? { result.withLock { $0 } }

    /// Blocks until all calls have finished, or for `seconds` in total.
    package static func values(of calls: [BlockingCall], within seconds: Double) -> [Value?] {
        let deadline = DispatchTime.now() + seconds
        for call in calls where call.value == nil { _ = call.done.wait(timeout: deadline) }
        return calls.map(\.value)
    }
}
