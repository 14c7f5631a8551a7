import Core

/// Wakes one task's loop. Signals that arrive while it is busy count as one.
struct Wakeup: Sendable {
    /// Ends when the task that waits for it is cancelled.
    let signals: AsyncStream<Void>
    private let continuation: AsyncStream<Void>.Continuation

    init() {
        (signals, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    func signal() { continuation.yield() }
}

extension Clocks {
    var now: UInt64 { monotonic.milliseconds }

    /// - Returns: `false` if the task is cancelled.
    @discardableResult
    func pause(_ milliseconds: UInt64) async -> Bool {
        (try? await sleep(for: .milliseconds(milliseconds))) != nil
    }
}
