import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import NIOSSL

/// Sends a ``OutboundRequest`` over a connection pool, and reads the response up to its size limit.
package struct HTTPSender: Sendable {
    /// Takes a response body piece by piece. The next piece is read when it returns.
    package typealias Receiver = @Sendable (ByteBuffer) async throws -> Void

    /// The process-wide sender, which starts at its first use. It follows no redirects, does not
    /// decompress, and keeps nothing but connections between requests.
    package static let shared = HTTPSender(.outbound(connectionsPerHost: 4))

    /// `nil`: the system's CAs.
    package var tls: TLSConfiguration?
    private let clients: OutboundClient

    /// The transport must live as long as the process.
    package init(_ configuration: HTTPClient.Configuration, proxies: ProxySettings = .current) {
        clients = OutboundClient(configuration, proxies: proxies)
    }

    /// - Parameters:
    ///   - limit: Until the head of the response has arrived.
    ///   - receive: Takes the body of a 2xx, which is then neither kept nor limited in size.
    ///   - mapError: For the errors of the HTTP client, not those of `receive`.
    package func exchange(
        _ request: OutboundRequest, within limit: Duration, receive: Receiver? = nil,
        mapError: (any Error) -> any Error = { $0 }
    ) async throws -> OutboundResponse {
        var outgoing = HTTPClientRequest(url: "\(request.endpoint)\(request.target)")
        outgoing.method = HTTPMethod(rawValue: request.method)
        // Exactly as it was signed.
        outgoing.headers.add(name: "host", value: request.endpoint.authority)
        for header in request.headers {
            outgoing.headers.add(name: header.name, value: header.value)
        }
        if !request.body.isEmpty { outgoing.body = .bytes(ByteBuffer(bytes: request.body)) }
        outgoing.tlsConfiguration = tls
        var isReceiving = false
        do {
            let response = try await clients.client(for: request.endpoint, tls: tls).execute(
                outgoing, timeout: TimeAmount(limit))
            var reply = OutboundResponse(status: Int(response.status.code))
            for (name, value) in response.headers where reply.headers[name.lowercased()] == nil {
                reply.headers[name.lowercased()] = value
            }
            if let receive, reply.isSuccess {
                for try await piece in response.body {
                    isReceiving = true
                    try await receive(piece)
                    isReceiving = false
                }
            } else {
                reply.body = try await Self.body(of: response, request)
            }
            return reply
        } catch {
            throw isReceiving ? error : mapError(error)
        }
    }

    /// Avoids a second copy of the body, because a page of a list may have megabytes.
    private static func body(
        of response: HTTPClientResponse, _ request: OutboundRequest
    ) async throws -> [UInt8] {
        let bytesMax = request.replyBytesMax
        var body: [UInt8] = []
        if request.method != "HEAD",
            let length = response.headers.first(name: "content-length").flatMap({ Int($0) })
        {
            guard length <= bytesMax else { throw NIOTooManyBytesError(maxBytes: bytesMax) }
            body.reserveCapacity(max(0, length))
        }
        for try await part in response.body {
            guard body.count + part.readableBytes <= bytesMax else {
                throw NIOTooManyBytesError(maxBytes: bytesMax)
            }
            body.append(contentsOf: part.readableBytesView)
        }
        return body
    }

    package static func translated(_ error: any Error, _ request: OutboundRequest) -> TransportError
    {
        let timeouts: [HTTPClientError] = [
            .deadlineExceeded, .readTimeout, .connectTimeout, .getConnectionFromPoolTimeout,
        ]
        return switch error {
        case is CancellationError: .cancelled
        case is NIOTooManyBytesError:
            .tooLong(request.name, bytesMax: request.replyBytesMax)
        case let error as HTTPClientError where timeouts.contains(error): .late(request.name)
        case let error as HTTPClientError where error == .cancelled: .cancelled
        default:
            .unreachable(
                request.endpoint.authority,
                reason: ConnectionFailure.reason(error, reaching: request.endpoint),
                cause: ConnectionFailure.cause(of: error))
        }
    }
}
