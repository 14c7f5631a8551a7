import Audit
import AsyncHTTPClient
import HTTPTransport
import NIOCore
import NIOSSL

/// Posts batches of audit records as newline-delimited JSON. Errors never name the URL, which may
/// hold a credential.
package struct HTTPAuditSink: AuditSink {
    private static let timeout = TimeAmount.seconds(10)
    /// These blame the content. Other errors, such as 401 or 404, may be fixed at the endpoint.
    private static let rejections: Set<UInt> = [400, 413, 422]

    package let batchDelay = Duration.milliseconds(250)
    private let url: String
    private let token: String?
    private let clients: OutboundClient

    /// - Parameter authorities: Trusted in addition to the system's.
    package init(url: String, token: String?, authorities: [NIOSSLCertificate] = []) {
        self.url = url
        self.token = token
        var tls = ClientTLS()
        tls.privateCAs = authorities
        var configuration = HTTPClient.Configuration.outbound(
            connectionsPerHost: 8, connectTimeout: Duration(Self.timeout), idleTimeout: .seconds(60)
        )
        configuration.tlsConfiguration = tls.configuration
        configuration.timeout.read = Self.timeout
        configuration.httpVersion = .automatic
        clients = OutboundClient(configuration)
    }

    package func write(_ lines: ArraySlice<UInt8>) async throws(AuditSinkError) -> Int {
        var request = HTTPClientRequest(url: url)
        request.method = .POST
        request.headers.add(name: "content-type", value: "application/x-ndjson")
        if let token { request.headers.add(name: "authorization", value: "Bearer \(token)") }
        request.body = .bytes(ByteBuffer(bytes: lines))
        let response: HTTPClientResponse
        do {
            let client = try clients.client(for: HTTPEndpoint.split(url)?.0)
            response = try await client.execute(request, deadline: .now() + Self.timeout)
        } catch {
            throw AuditSinkError("cannot reach the endpoint: \(ConnectionFailure.reason(error))")
        }
        await response.discardBody()
        let status = response.status.code
        guard (200..<300).contains(status) else {
            throw AuditSinkError(
                "the endpoint responded with status \(status)",
                isRejection: Self.rejections.contains(status))
        }
        return lines.count
    }

    package func close() async throws(AuditSinkError) {
        do { try await clients.shutdown() } catch { throw AuditSinkError("\(error)") }
    }
}
