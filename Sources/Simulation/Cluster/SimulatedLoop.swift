import Core
import Dispatch
import NIOCore

/// The event loop of one simulated node. Its time is the node's own, drift included.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
package final class SimulatedLoop: EventLoop, @unchecked Sendable {
    let time: SimulatedTime
    private let clocks: SimulatedClocks
    /// True only while the loop runs its own work, as on a real loop, so that other callers must
    /// schedule theirs.
    package private(set) var inEventLoop = false
    /// The callbacks that are neither due nor cancelled, by id.
    private var callbacks: [UInt64: any NIOScheduledCallbackHandler & Sendable] = [:]
    private var nextCallback: UInt64 = 0

    package init(_ time: SimulatedTime, clocks: SimulatedClocks) {
        self.time = time
        self.clocks = clocks
    }

    package var now: NIODeadline { .uptimeNanoseconds(clocks.nanoseconds) }

    /// Whether its process is paused.
    var isPaused: Bool { clocks.processor?.isPaused ?? false }

    /// Runs `body` on the loop, as soon as its process is not paused.
    func runInLoop(_ body: @escaping @Sendable () -> Void) {
        if let processor = clocks.processor, processor.isPaused {
            return processor.run { self.work(body) }
        }
        time.run(on: clocks.processor) { work(body) }
    }

    private func work(_ body: () -> Void) {
        let outer = inEventLoop
        inEventLoop = true
        defer { inEventLoop = outer }
        body()
    }

    package func execute(_ task: @escaping @Sendable () -> Void) {
        time.after(time.randomDelay(upTo: 2_000), on: self, task)
    }

    package func scheduleTask<Value>(
        deadline: NIODeadline, _ task: @escaping @Sendable () throws -> Value
    ) -> Scheduled<Value> {
        let promise = makePromise(of: Value.self)
        let state = TimerState()
        time.after(delay(until: deadline)) {
            guard !state.isCancelled else { return }
            self.runInLoop {
                do {
                    promise.assumeIsolated().succeed(try task())
                } catch {
                    promise.fail(error)
                }
            }
        }
        return Scheduled(promise: promise, cancellationTask: { state.isCancelled = true })
    }

    package func scheduleTask<Value>(
        in delay: TimeAmount, _ task: @escaping @Sendable () throws -> Value
    ) -> Scheduled<Value> {
        scheduleTask(deadline: now + delay, task)
    }

    package func scheduleCallback(
        at deadline: NIODeadline, handler: some NIOScheduledCallbackHandler & Sendable
    ) -> NIOScheduledCallback {
        let id = nextCallback
        nextCallback += 1
        callbacks[id] = handler
        time.after(delay(until: deadline)) {
            guard let handler = self.callbacks.removeValue(forKey: id) else { return }
            self.runInLoop { handler.handleScheduledCallback(eventLoop: self) }
        }
        return NIOScheduledCallback(self, id: id)
    }

    package func scheduleCallback(
        in delay: TimeAmount, handler: some NIOScheduledCallbackHandler & Sendable
    ) -> NIOScheduledCallback {
        scheduleCallback(at: now + delay, handler: handler)
    }

    package func cancelScheduledCallback(_ callback: NIOScheduledCallback) {
        guard let id = callback.customCallbackID else { preconditionFailure("of another loop") }
        callbacks.removeValue(forKey: id)?.didCancelScheduledCallback(eventLoop: self)
    }

    /// In nanoseconds of true time, without this node's drift.
    private func delay(until deadline: NIODeadline) -> UInt64 {
        let own = clocks.nanoseconds
        return clocks.trueDuration(max(deadline.uptimeNanoseconds, own) - own)
    }

    package func shutdownGracefully(
        queue: DispatchQueue, _ callback: @escaping @Sendable ((any Error)?) -> Void
    ) {
        callback(nil)
    }

    package func syncShutdownGracefully() throws {}

    /// `@unchecked Sendable`: confined to the simulation's thread.
    private final class TimerState: @unchecked Sendable { var isCancelled = false }
}

extension SimulatedLoop: EventLoopGroup {
    package func next() -> any EventLoop { self }
    package func any() -> any EventLoop { self }
    package func makeIterator() -> EventLoopIterator { EventLoopIterator([self]) }
}
