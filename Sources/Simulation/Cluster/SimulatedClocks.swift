import Core

/// The clocks of one node: they run a little fast or slow, and the wall clock may jump.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
package final class SimulatedClocks: Clocks, @unchecked Sendable {
    /// 2026-01-01, the wall time at which every run starts.
    private static let beginning: Int64 = 1_767_225_600_000

    let time: SimulatedTime
    /// Parts per million by which the clock is fast.
    private let drift: Int64
    /// The monotonic reading at the start of the run, in nanoseconds.
    private let start: UInt64
    package var wallOffset: Int64 = 0
    /// The processor of the process that owns the clocks; `nil` if their owner is never paused.
    let processor: SimulatedProcessor?

    package convenience init(_ time: SimulatedTime) { self.init(time, driftMillionths: 0, on: nil) }

    init(_ time: SimulatedTime, driftMillionths: Int64, on processor: SimulatedProcessor?) {
        self.time = time
        self.processor = processor
        drift = driftMillionths
        start = .random(in: 1_000_000_000...1_000_000_000_000, using: &time.random)
    }

    /// Monotonic, by this node's clock.
    package var nanoseconds: UInt64 {
        start + UInt64(Int64(time.now) + Int64(time.now) / 1_000_000 * drift)
    }

    /// The true time that passes while this clock advances by `duration`.
    package func trueDuration(_ duration: UInt64) -> UInt64 {
        UInt64(max(0, Int64(duration) - Int64(duration) / 1_000_000 * drift))
    }

    package var monotonic: MonotonicTime { MonotonicTime(milliseconds: nanoseconds / 1_000_000) }

    /// The wall time without drift or jumps.
    static func trueWall(at time: SimulatedTime) -> WallTime {
        WallTime(milliseconds: beginning + Int64(time.now) / 1_000_000)
    }

    package var wall: WallTime {
        WallTime(
            milliseconds: Self.beginning + Int64(nanoseconds - start) / 1_000_000 + wallOffset)
    }

    package func sleep(for duration: Duration) async throws {
        try Task.checkCancellation()
        let sleeper = Sleeper(self)
        try await withTaskCancellationHandler {
            try await withUnsafeThrowingContinuation { (continuation: Sleeper.Continuation) in
                if Task.isCancelled { return continuation.resume(throwing: CancellationError()) }
                sleeper.continuation = continuation
                let (seconds, attoseconds) = duration.components
                let nanoseconds =
                    UInt64(max(0, seconds)) * 1_000_000_000
                    + UInt64(max(0, attoseconds)) / 1_000_000_000
                time.after(trueDuration(nanoseconds), sleeper)
            }
        } onCancel: {
            sleeper.continuation.take()?.resume(throwing: CancellationError())
        }
    }

    /// `@unchecked Sendable`: confined to the simulation's thread.
    private final class Sleeper: SimulatedEvent, @unchecked Sendable {
        typealias Continuation = UnsafeContinuation<Void, any Error>

        private let clocks: SimulatedClocks
        /// Set until the sleep ends or is cancelled.
        var continuation: Continuation?

        init(_ clocks: SimulatedClocks) { self.clocks = clocks }

        func fire() {
            if let processor = clocks.processor, processor.isPaused {
                return processor.run { self.fire() }
            }
            clocks.time.run(on: clocks.processor) { continuation.take()?.resume() }
        }
    }
}
