import AsyncHTTPClient
import HTTPTransport
import NIOCore
import NIOHTTP1
import NIOSSL

/// HTTP for the CLI. It reports an unreachable endpoint within 5 s, and gives a slow operation a
/// minute: while a response is late, a second request shows whether the server responds at all.
struct EndpointConnection: S3Transport {
    /// The endpoint did not deliver a response.
    struct Unreachable: Error, CustomStringConvertible {
        let endpoint: String
        let reason: String
        var advice = "check that the gateway is running and that the address is right"

        var description: String { "cannot reach \(endpoint): \(reason); \(advice)" }
    }

    /// After this long without any sign of life, an endpoint counts as unreachable.
    static let unreachableAfter = Duration.seconds(4)
    private static let probeDelay = Duration.milliseconds(500)
    /// Shorter than the probe's deadline, so that the more exact reason is reported.
    private static let connectTimeout = Duration.milliseconds(3500)
    private static let requestTimeout = Duration.seconds(60)
    static let responseBytesMax = 64 << 20

    /// Lives as long as the process.
    private static let shared: HTTPSender = {
        var configuration = HTTPClient.Configuration.singletonConfiguration
        configuration.timeout = .init(
            connect: TimeAmount(connectTimeout), read: TimeAmount(requestTimeout))
        configuration.connectionPool.retryConnectionEstablishment = false
        // A proxy for the outside world would not reach the cluster.
        return HTTPSender(configuration, proxies: ProxySettings(environment: [:]))
    }()

    /// `http://host:port` or `https://host:port`, without a slash at the end.
    let endpoint: String
    let address: HTTPEndpoint
    private var http = Self.shared

    /// - Parameter tls: `nil` for plain HTTP.
    init(host name: String, port: Int?, tls: ClientTLS?) {
        let host = name.contains(":") && !name.hasPrefix("[") ? "[\(name)]" : name
        endpoint = "\(tls == nil ? "http" : "https")://\(host)" + (port.map { ":\($0)" } ?? "")
        address = HTTPEndpoint(isSecure: tls != nil, host: host, port: port)
        http.tls = tls?.configuration
    }

    /// One unsigned request, without a probe.
    func get(_ path: String, within limit: Duration) async throws(Unreachable) -> OutboundResponse {
        let request = OutboundRequest("GET", address, path, replyBytesMax: Self.responseBytesMax)
        do {
            return try await http.exchange(request, within: limit)
        } catch {
            throw unreachable(error)
        }
    }

    /// - Throws: ``Unreachable``, or what `receive` throws.
    func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) async throws
        -> OutboundResponse
    {
        guard let receive else { return try await execute(request) }
        return try await http.exchange(request, within: Self.requestTimeout, receive: receive) {
            guard $0 as? HTTPParserError == .invalidEOFState else { return unreachable($0) }
            return Unreachable(endpoint: endpoint, reason: "the server closed the connection")
        }
    }

    private func execute(_ request: OutboundRequest) async throws -> OutboundResponse {
        try await withThrowingTaskGroup(of: OutboundResponse?.self) { group in
            group.addTask {
                try await http.exchange(request, within: Self.requestTimeout, mapError: unreachable)
            }
            group.addTask {
                try await Task.sleep(for: Self.probeDelay)
                try await probe(mayHaveChanged: request.method != "GET")
                return nil
            }
            defer { group.cancelAll() }
            for try await case let response? in group { return response }
            throw CancellationError()
        }
    }

    private func unreachable(_ error: any Error) -> Unreachable {
        var failure = Unreachable(endpoint: endpoint, reason: ConnectionFailure.reason(error))
        if case NIOSSLError.handshakeFailed = error,
            String(describing: error).contains("CERTIFICATE_VERIFY_FAILED")
        {
            failure.advice =
                "check that the certificate has not expired, and name a private CA with "
                + "--tls-ca-file or TLS_CA_FILE"
        } else if error as? NIOSSLExtraError == .failedToValidateHostname {
            failure.advice = "use a host name or address that the certificate lists"
        }
        return failure
    }

    /// Only a probe that times out counts as a failure. A gateway that is shutting down refuses the
    /// probe and still completes the request, and every other failure reaches the request itself.
    private func probe(mayHaveChanged: Bool) async throws {
        do {
            _ = try await http.exchange(
                OutboundRequest("GET", address, "/health"),
                within: Self.unreachableAfter - Self.probeDelay)
        } catch let error as HTTPClientError where error == .deadlineExceeded {
            throw Unreachable(
                endpoint: endpoint,
                reason: "no response within \(Self.unreachableAfter.components.seconds) s"
                    + (mayHaveChanged ? " (the request may still take effect)" : ""))
        } catch {
            return
        }
    }
}
