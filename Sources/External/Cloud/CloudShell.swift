import Core
import HTTPTransport
import Synchronization

/// The deadline of a round: all calls of one operation, such as a list with its pages and tokens.
package struct CloudDeadline: Sendable, Equatable {
    package let at: MonotonicTime

    package init(_ limit: Duration, from now: MonotonicTime) {
        at = MonotonicTime(milliseconds: now.milliseconds + limit.wholeMilliseconds)
    }

    /// The remaining time; `nil` once the deadline has passed.
    func remaining(_ now: MonotonicTime) -> Duration? {
        now < at ? .milliseconds(at.milliseconds - now.milliseconds) : nil
    }
}

/// Performs the I/O of the cloud clients: sends requests within their time limits, and retries
/// those to the metadata service. The clients interpret the responses.
package struct CloudShell: Sendable {
    package let endpoints: CloudEndpoints
    package let clocks: any Clocks
    private let transport: any CloudTransport
    private let sleep: @Sendable (Duration) async -> Void
    private let randomFraction: @Sendable () -> Double
    private let calls = Calls()

    private final class Calls: Sendable {
        let count = Atomic<Int>(0)
    }

    /// - Parameters:
    ///   - sleep: Returns early when its task is cancelled.
    ///   - randomFraction: Returns a random number in `0..<1`.
    package init(
        endpoints: CloudEndpoints, transport: any CloudTransport = HTTPSender.shared,
        clocks: any Clocks = SystemClocks(),
        sleep: @escaping @Sendable (Duration) async -> Void = { try? await Task.sleep(for: $0) },
        randomFraction: @escaping @Sendable () -> Double = { Double.random(in: 0..<1) }
    ) {
        self.endpoints = endpoints
        self.transport = transport
        self.clocks = clocks
        self.sleep = sleep
        self.randomFraction = randomFraction
    }

    package func round(_ limit: Duration = CloudLimits.roundTime) -> CloudDeadline {
        CloudDeadline(limit, from: clocks.monotonic)
    }

    /// The number of API calls so far, failed ones included. Calls to the metadata service are
    /// free, and not counted.
    package var callCount: Int { calls.count.load(ordering: .relaxed) }

    /// Makes one API call without retrying, because the caller has its own retry schedule.
    package func once(
        _ request: OutboundRequest, _ deadline: CloudDeadline
    ) async throws(CloudError) -> OutboundResponse {
        calls.count.add(1, ordering: .relaxed)
        return try await send(request, deadline, limit: CloudLimits.callTime)
    }

    /// Makes one call without adding to ``callCount``.
    func send(
        _ request: OutboundRequest, _ deadline: CloudDeadline, limit: Duration
    ) async throws(CloudError) -> OutboundResponse {
        guard let left = deadline.remaining(clocks.monotonic) else { throw .late(request.name) }
        return try await transport.send(request, within: min(left, limit))
    }

    /// Calls the metadata service, and retries after no response, a 429 or a 5xx.
    ///
    /// - Parameter retryStatuses: Further statuses to treat as transient.
    package func metadata(
        _ request: OutboundRequest, _ deadline: CloudDeadline, retryStatuses: Set<Int> = []
    ) async throws(CloudError) -> OutboundResponse {
        var backoff = Backoff(from: CloudLimits.retryPause, to: CloudLimits.roundTime)
        for attempt in 1...CloudLimits.metadataTries {
            let isLast = attempt == CloudLimits.metadataTries
            var retryAfter: Duration?
            do throws(CloudError) {
                let reply = try await send(request, deadline, limit: CloudLimits.metadataTime)
                let isTransient = reply.status == 429 || reply.status >= 500
                guard !isLast, isTransient || retryStatuses.contains(reply.status) else {
                    return reply
                }
                retryAfter = reply.retryAfter
            } catch {
                guard !isLast, error.isTransient, error != .cancelled else { throw error }
            }
            let delay = max(retryAfter ?? .zero, backoff.next() * (0.5 + randomFraction() / 2))
            guard let left = deadline.remaining(clocks.monotonic), delay < left else {
                throw .late(request.name)
            }
            await sleep(delay)
            if Task.isCancelled { throw .cancelled }
        }
        preconditionFailure("the last try returns or throws")
    }
}
