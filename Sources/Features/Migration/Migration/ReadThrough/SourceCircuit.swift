import Core

/// The circuit breaker for one bucket's source. Pure; a successful call replaces it with a new one.
///
/// Optional and required calls have separate circuits, so retries for one unreadable object do not
/// make other reads stale, and a slow source still serves what has not been copied.
struct SourceCircuit {
    enum Need {
        /// The request can fall back to local data.
        case optional
        case required

        var timeout: UInt64 {
            self == .optional ? ReadThroughLimits.optionalCall : ReadThroughLimits.requiredCall
        }
    }

    private var failures: [Need: Int] = [:]
    private var nextProbe: [Need: UInt64] = [:]

    /// An open circuit admits one call at a time.
    mutating func admit(_ need: Need, now: MonotonicTime) -> Bool {
        guard failures[need, default: 0] >= ReadThroughLimits.failuresToOpen else { return true }
        guard now.milliseconds >= nextProbe[need, default: 0] else { return false }
        nextProbe[need] = now.milliseconds + need.timeout
        return true
    }

    mutating func fail(_ need: Need, started: MonotonicTime, now: MonotonicTime) {
        failures[need, default: 0] += 1
        let elapsed = min(now.milliseconds - started.milliseconds, need.timeout)
        let pause = max(
            ReadThroughLimits.probePauseMin, elapsed * ReadThroughLimits.probePauseFactor)
        nextProbe[need] = now.milliseconds + (need == .optional ? pause : 0)
    }

    /// The call says nothing about the source.
    mutating func cancel(_ need: Need) { nextProbe[need] = nil }
}
