import Metrics
import Synchronization

/// Counts requests by operation and code, and records their durations.
///
/// swift-metrics looks up a counter by its labels each time one is created, so they are cached
/// here.
package final class RequestMetrics: Sendable {
    private struct Key: Hashable {
        let operation: String
        let status: Int
        let code: String
    }

    /// Whose fault an error response is.
    package enum ErrorKind: String, CaseIterable {
        case client, server, throttled

        /// `nil` for a success.
        ///
        /// - Parameter isOverLimit: Whether an account exceeded its limit, which is not an
        ///   overload.
        package init?(status: Int, code: String, isOverLimit: Bool = false) {
            switch status {
            case ..<400: return nil
            // 501 is a request for a feature that does not exist: nothing for an operator to fix.
            case 400..<500, 501: self = .client
            case _ where isOverLimit: self = .client
            default: self = code == "SlowDown" ? .throttled : .server
            }
        }
    }

    private struct State {
        var series: [Key: (Counter, Timer)] = [:]
        var timers: [String: Timer] = [:]
        var inFlight = 0
    }

    private let state = Mutex(State())
    private let factory: any MetricsFactory
    private let received: Counter
    private let sent: Counter
    private let inFlight: Gauge
    /// Created at start-up, so that a rate over them includes the first error.
    private let errors: [ErrorKind: Counter]

    /// - Parameter factory: The node's, not the process's: several nodes may share a process.
    package init(factory: any MetricsFactory = MetricsSystem.factory) {
        self.factory = factory
        received = Counter(label: "dst_s3_received_bytes", factory: factory)
        sent = Counter(label: "dst_s3_sent_bytes", factory: factory)
        inFlight = Gauge(label: "dst_s3_requests_in_flight", factory: factory)
        errors = Dictionary(
            uniqueKeysWithValues: ErrorKind.allCases.map { kind in
                let labels = [("kind", kind.rawValue)]
                return (kind, Counter(label: "dst_s3_errors", dimensions: labels, factory: factory))
            })
    }

    /// Operations and codes are few and fixed, so the tables stay small.
    package func record(
        operation: String, status: Int, code: String, nanoseconds: Int64, received: Int, sent: Int,
        isOverLimit: Bool = false
    ) {
        let key = Key(operation: operation, status: status, code: code)
        let (counter, timer) = state.withLock { state -> (Counter, Timer) in
            if let known = state.series[key] { return known }
            let counter = makeCounter(key)
            let timer =
                state.timers[operation]
                ?? Timer(
                    label: "dst_s3_request_duration_seconds",
                    dimensions: [("operation", operation)], factory: factory)
            state.series[key] = (counter, timer)
            state.timers[operation] = timer
            return (counter, timer)
        }
        counter.increment()
        if let kind = ErrorKind(status: status, code: code, isOverLimit: isOverLimit) {
            errors[kind]?.increment()
        }
        timer.recordNanoseconds(nanoseconds)
        if received > 0 { self.received.increment(by: received) }
        if sent > 0 { self.sent.increment(by: sent) }
    }

    /// The gauge is set under the lock, so that its last value is the last count.
    ///
    /// - Returns: Requests in flight after the change.
    @discardableResult
    package func addInFlight(_ change: Int) -> Int {
        state.withLock { state in
            state.inFlight += change
            inFlight.record(state.inFlight)
            return state.inFlight
        }
    }

    private func makeCounter(_ key: Key) -> Counter {
        Counter(
            label: "dst_s3_requests",
            dimensions: [
                ("operation", key.operation), ("status", "\(key.status)"), ("code", key.code),
            ], factory: factory)
    }
}
