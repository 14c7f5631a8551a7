import HTTPServer
import NIOCore
import S3
import Synchronization

extension GatewayContext {
    private var unauthenticatedReadsMax: Int {
        max(1, configuration.requestsInFlightMax / GatewayLimits.unauthenticatedShare)
    }

    /// Whether ``beforeAuthentication(_:read:)`` may refuse this request, if it is one to IAM.
    func isUnsignedShareFull(for head: S3RequestHead) -> Bool {
        unauthenticatedReads.load(ordering: .relaxed) >= unauthenticatedReadsMax * 3 / 4
            && head.path == "/"
    }

    /// Runs `read`, which reads the start of a body because the signature is in it or covers it.
    ///
    /// Anyone can send such a request and then stall. So these reads have a deadline, and only a
    /// share of the gateway's requests in flight: the others are served meanwhile.
    func beforeAuthentication<Value>(
        _ exchange: Exchange, read: () async throws -> Value
    ) async throws -> Value {
        let count = unauthenticatedReads.add(1, ordering: .relaxed).newValue
        defer { unauthenticatedReads.subtract(1, ordering: .relaxed) }
        guard count <= unauthenticatedReadsMax || exchange.hasReservedSlot else {
            throw S3Error(.slowDown)
        }
        let channel = exchange.channel
        let deadline = channel.eventLoop.scheduleTask(in: GatewayLimits.unauthenticatedReadTimeout)
        {
            channel.close(promise: nil)
        }
        defer { deadline.cancel() }
        let value = try await read()
        // Contact may have been lost meanwhile, and a revocation missed.
        try requireContact()
        return value
    }
}
