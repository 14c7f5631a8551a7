import HTTPServer
import AdminAPI
import Core
import Messages
import RequestTrace
import Synchronization

/// This gateway's share of a `TrafficReport`. Thread-safe.
package final class TrafficCounters: Sendable {
    private static let boundsNanoseconds = TrafficReport.latencyBounds.map { Int64($0 * 1e6) }

    /// Records individual requests while a trace is running.
    package let tracer: RequestTracer
    private let totals: Mutex<TrafficReport.Gateway>
    private let started: MonotonicTime
    private let clocks: any Clocks

    package init(node: ProtoNode, clocks: any Clocks) {
        self.clocks = clocks
        tracer = RequestTracer(node: node, clocks: clocks)
        started = clocks.monotonic
        totals = Mutex(
            TrafficReport.Gateway(
                id: NodeID(bytes: node.id).map { "\($0)" } ?? "", label: node.name,
                startedMilliseconds: clocks.wall.milliseconds))
    }

    package func record(
        status: Int, code: String, nanoseconds: Int64, received: Int, sent: Int,
        isOverLimit: Bool = false
    ) {
        let bounds = Self.boundsNanoseconds
        let bucket = bounds.firstIndex { nanoseconds <= $0 } ?? bounds.count
        let error = RequestMetrics.ErrorKind(status: status, code: code, isOverLimit: isOverLimit)
        totals.withLock { totals in
            totals.requests += 1
            totals.receivedBytes += received
            totals.sentBytes += sent
            totals.latencyMicroseconds += nanoseconds / 1000
            totals.latencyCounts[bucket] += 1
            switch error {
            case .client: totals.clientErrors += 1
            case .server: totals.serverErrors += 1
            case .throttled: totals.throttled += 1
            case nil: break
            }
        }
    }

    package var current: TrafficReport.Gateway {
        var current = totals.withLock { $0 }
        current.uptimeMilliseconds = clocks.monotonic.milliseconds - started.milliseconds
        return current
    }
}
