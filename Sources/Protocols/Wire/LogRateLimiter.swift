import NIOCore
import Synchronization

/// Limits log lines per second, so that unauthenticated connections cannot flood the log.
final class LogRateLimiter: Sendable {
    private struct State {
        var windowEnd = NIODeadline.uptimeNanoseconds(0)
        var count = 0
        var suppressed = 0
    }

    private let linesPerSecondMax: Int
    private let state = Mutex(State())

    init(linesPerSecondMax: Int = WireLimits.refusalLinesPerSecondMax) {
        self.linesPerSecondMax = linesPerSecondMax
    }

    /// - Returns: `nil` if this line must be suppressed. Otherwise, the number of lines suppressed
    ///   since the last one that was logged.
    func admit(now: NIODeadline = .now()) -> Int? {
        state.withLock { state in
            if now >= state.windowEnd {
                state.windowEnd = now + .seconds(1)
                state.count = 0
            }
            guard state.count < linesPerSecondMax else {
                state.suppressed += 1
                return nil
            }
            state.count += 1
            defer { state.suppressed = 0 }
            return state.suppressed
        }
    }
}
