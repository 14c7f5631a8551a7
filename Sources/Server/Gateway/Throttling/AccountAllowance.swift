import Core
import HTTPServer

/// The limit that refused a request; also the label of the metric.
enum AccountLimit: String, CaseIterable {
    case storage, requests, bandwidth, concurrency
}

/// One account's rate, bandwidth and concurrency limits on this gateway, and its use of them. Pure.
struct AccountAllowance {
    struct Consumption: Equatable {
        var requests = 0
        var bytes = 0
    }

    let requestsInFlightMax: Int
    private(set) var requests: SharedRate?
    private(set) var bandwidth: SharedRate?
    private var gateways = 1
    private var requestsInFlight = 0
    private var transfersInFlight = 0
    private var unreported = Consumption()

    init(gatewayRequestsMax: Int) {
        requestsInFlightMax = max(2, gatewayRequestsMax / ThrottleLimits.gatewayShare)
    }

    var hasUnreported: Bool { unreported != Consumption() }

    /// A rate that changes starts without debt.
    mutating func configure(requestRate: Int?, bytesPerSecond: Int?, gateways: Int) {
        if requestRate != requests?.perSecond { requests = requestRate.map(SharedRate.init) }
        if bytesPerSecond != bandwidth?.perSecond {
            bandwidth = bytesPerSecond.map(SharedRate.init)
        }
        self.gateways = gateways
    }

    /// - Parameter isPaced: Whether the request is a transfer under the bandwidth limit.
    func refusal(isPaced: Bool, at now: MonotonicTime) -> AccountLimit? {
        if let requests, requests.delay(for: 1, at: now) > 0 { return .requests }
        if isPaced, let bandwidth,
            transfersInFlight >= requestsInFlightMax / 2
                || bandwidth.backlog(for: 0, at: now) > ThrottleLimits.backlogMillisecondsMax
        {
            return .bandwidth
        }
        return requestsInFlight < requestsInFlightMax ? nil : .concurrency
    }

    /// A refused request uses nothing.
    mutating func begin(isPaced: Bool, at now: MonotonicTime) -> AccountLimit? {
        if let limit = refusal(isPaced: isPaced, at: now) { return limit }
        requests?.take(1, gateways: gateways, at: now)
        if requests != nil, gateways > 1 { unreported.requests += 1 }
        requestsInFlight += 1
        if isPaced { transfersInFlight += 1 }
        return nil
    }

    mutating func end(isPaced: Bool) {
        requestsInFlight -= 1
        if isPaced { transfersInFlight -= 1 }
    }

    /// Bytes that the minimum rate lets through early become debt, which refuses new transfers.
    ///
    /// - Returns: The milliseconds to wait before moving the bytes.
    mutating func pace(_ bytes: Int, at now: MonotonicTime) -> Int {
        guard let delay = bandwidth?.take(bytes, gateways: gateways, at: now) else { return 0 }
        if gateways > 1 { unreported.bytes += bytes }
        return min(Int(delay), bytes * 1_000 / HTTPLimits.pacedBytesPerSecondMin)
    }

    mutating func takeUnreported() -> Consumption {
        defer { unreported = Consumption() }
        return unreported
    }

    mutating func chargeRemote(_ consumption: Consumption, at now: MonotonicTime) {
        requests?.chargeRemote(consumption.requests, at: now)
        bandwidth?.chargeRemote(consumption.bytes, at: now)
    }
}
