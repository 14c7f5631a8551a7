import Core
import Foundation
import HTTPTransport
import Synchronization

/// Sends requests to Vault through a circuit breaker: during an outage one request at a time tries
/// the server, and the others fail at once.
final class VaultConnection: Sendable {
    private struct State {
        var inFlight = 0
        var outage: VaultError?
        var retryAt: UInt64 = 0
    }

    private static let http = HTTPSender(.outbound(connectionsPerHost: VaultLimits.connectionsMax))

    private let settings: VaultSettings
    private let transport: any S3Transport
    private let clocks: any Clocks
    private let state = Mutex(State())

    init(_ settings: VaultSettings, transport: (any S3Transport)?, clocks: any Clocks) throws {
        self.settings = settings
        self.clocks = clocks
        self.transport =
            try transport
            ?? TimedTransport(
                limit: VaultLimits.requestTime,
                tls: settings.caCertificates.map(ClientTLS.init(trusting:)),
                http: Self.http)
    }

    var outage: VaultError? { state.withLock { $0.outage } }

    func error(_ kind: VaultError.Kind, _ reason: String) -> VaultError {
        VaultError(kind, server: settings.endpoint.description, reason: reason)
    }

    /// - Parameters:
    ///   - body: `nil` for a GET.
    ///   - secret: One that `body` holds.
    func send(
        _ path: String, token: String?, body: [String: String]? = nil, secret: String? = nil
    ) async throws(VaultError) -> VaultReply {
        if let refusal = admit() { throw refusal }
        defer { state.withLock { $0.inFlight -= 1 } }
        let response: OutboundResponse
        do {
            response = try await exchange(try request(path, token: token, body: body))
        } catch {
            let failure = self.error(.unavailable, Self.reason(error))
            if !Task.isCancelled { record(failure) }
            throw failure
        }
        let reply = VaultReply(
            http: response, server: settings.endpoint.description, path: path,
            secrets: [token, secret].compactMap { $0 })
        let outage = reply.outage
        record(outage)
        if let outage { throw outage }
        return reply
    }

    private func admit() -> VaultError? {
        let now = clocks.monotonic.milliseconds
        return state.withLock { state in
            if let outage = state.outage, now < state.retryAt || state.inFlight > 0 {
                return outage
            }
            guard state.inFlight < VaultLimits.requestsInFlightMax else {
                return error(.busy, "has \(state.inFlight) requests of this gateway in flight")
            }
            state.inFlight += 1
            return nil
        }
    }

    private func record(_ outage: VaultError?) {
        let retryAt = clocks.monotonic.milliseconds + VaultLimits.retryPause.wholeMilliseconds
        state.withLock { ($0.outage, $0.retryAt) = (outage, retryAt) }
    }

    private func request(
        _ path: String, token: String?, body: [String: String]?
    ) throws -> OutboundRequest {
        var headers = [("x-vault-request", "true"), ("content-type", "application/json")]
        if let token { headers.append(("x-vault-token", token)) }
        if let namespace = settings.namespace { headers.append(("x-vault-namespace", namespace)) }
        return OutboundRequest(
            body == nil ? "GET" : "POST", settings.endpoint, "/v1/" + path, headers: headers,
            body: try body.map { Array(try JSONEncoder().encode($0)) } ?? [],
            replyBytesMax: VaultLimits.replyBytesMax)
    }

    /// Tries twice, because the server may just have closed an idle connection.
    private func exchange(_ request: OutboundRequest) async throws -> OutboundResponse {
        do {
            return try await transport.send(request, receive: nil)
        } catch TransportError.unreachable {
            return try await transport.send(request, receive: nil)
        }
    }

    private static func reason(_ error: any Error) -> String {
        switch error {
        case TransportError.unreachable(_, let reason, _): "cannot be reached (\(reason))"
        case TransportError.late: "did not respond in time"
        case TransportError.tooLong: "returned too long a response: check KMS_VAULT_URL"
        default: "did not respond (\(error))"
        }
    }
}
