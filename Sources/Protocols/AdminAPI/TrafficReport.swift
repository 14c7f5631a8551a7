package struct TrafficRoutes: Sendable {
    package let show = AdminRoute<NoBody, TrafficReport>(
        "GET /traffic", .getStatus, "Count the S3 requests of all gateways", .duringOutage)
}

/// The S3 requests of all gateways. Admin and console requests are not counted.
package struct TrafficReport: Codable, Sendable, Equatable {
    /// Totals since the gateway's process started.
    package struct Gateway: Codable, Sendable, Equatable {
        package var id: String
        package var label: String
        /// Differs after a restart, when the counters begin at 0 again.
        package var startedMilliseconds: Int64
        /// By the monotonic clock: the time base for rates.
        package var uptimeMilliseconds: UInt64 = 0
        package var requests = 0
        package var clientErrors = 0
        package var serverErrors = 0
        package var throttled = 0
        package var receivedBytes = 0
        package var sentBytes = 0
        /// The sum over all requests.
        package var latencyMicroseconds: Int64 = 0
        /// Requests by the first bound that they did not exceed, then those above the last.
        package var latencyCounts = [Int](
            repeating: 0, count: TrafficReport.latencyBounds.count + 1)

        package init(id: String, label: String, startedMilliseconds: Int64) {
            self.id = id
            self.label = label
            self.startedMilliseconds = startedMilliseconds
        }
    }

    /// In milliseconds. Gateways of different versions exchange counts, so these never change.
    package static let latencyBounds: [Double] = [
        0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000, 60_000,
    ]

    package var latencyBoundsMilliseconds = TrafficReport.latencyBounds
    package var gateways: [Gateway]
    /// Names of the gateways that are thought to be running and did not report.
    package var missing: [String]

    package init(gateways: [Gateway], missing: [String]) {
        self.gateways = gateways
        self.missing = missing
    }
}
