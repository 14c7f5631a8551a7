import AsyncHTTPClient
import HTTPTransport
import NIOCore
import NIOHTTP1
import NIOSSL
import S3Base

/// The response to a GET or HEAD, whose one reader pulls the body. Releasing it ends the request.
///
/// Errors are those of the HTTP client (see `ConnectionFailure`), ``Timeout`` and
/// `CancellationError`.
package final class Download: Sendable {
    package enum Method: String, Sendable {
        case get = "GET"
        case head = "HEAD"
    }

    /// The server sent nothing while the reader waited.
    package struct Timeout: Error {}

    /// Callers limit their own concurrency. This is higher, so that none queues behind another.
    private static let connectionsPerHost = 4096

    private static let clients: OutboundClient = {
        var configuration = HTTPClient.Configuration.outbound(
            connectionsPerHost: connectionsPerHost, connectTimeout: .seconds(10))
        // The library's only way to set a channel option. By default it reads 64 KiB at a time.
        configuration.http1_1ConnectionDebugInitializer = {
            let sizes = AdaptiveRecvByteBufferAllocator(
                minimum: 4 << 10, initial: 16 << 10, maximum: DownloadQueue.bytesMax)
            return $0.setOption(.recvAllocator, value: sizes)
        }
        return OutboundClient(configuration)
    }()

    package let status: Int
    package let headers: S3Headers
    private let queue: DownloadQueue

    /// Returns when the head of the response has arrived.
    ///
    /// - Parameter idleLimit: For each wait. A reader that pauses does not time out.
    package init(
        _ method: Method, _ url: String, headers: S3Headers, tls: TLSConfiguration?,
        idleLimit: Duration
    ) async throws {
        try Task.checkCancellation()
        let request = try HTTPClient.Request(
            url: url, method: method == .get ? .GET : .HEAD,
            headers: HTTPHeaders(headers.map { ($0.name, $0.value) }), tlsConfiguration: tls)
        let client = try Self.clients.client(for: HTTPEndpoint.split(url)?.0)
        let queue = DownloadQueue(idleLimit: idleLimit)
        queue.watch(client.execute(request: request, delegate: queue))
        guard case .head(let head) = try await queue.next() else {
            throw HTTPClientError.remoteConnectionClosed
        }
        self.queue = queue
        status = Int(head.status.code)
        self.headers = S3Headers(head.headers.map { ($0.name, $0.value) })
    }

    deinit { queue.abort(CancellationError()) }

    /// - Returns: `nil` at the end of the body.
    package func next() async throws -> ByteBuffer? {
        guard case .body(let buffer) = try await queue.next() else { return nil }
        return buffer
    }

    /// - Returns: The rest of the body; `nil` if it is longer.
    package func collect(upTo bytesMax: Int, within limit: Duration) async throws -> [UInt8]? {
        let deadline = ContinuousClock.now + limit
        var body: [UInt8] = []
        while let buffer = try await next() {
            guard body.count + buffer.readableBytes <= bytesMax else { return nil }
            guard ContinuousClock.now < deadline else { throw Timeout() }
            buffer.withUnsafeReadableBytes { body.append(contentsOf: $0) }
        }
        return body
    }
}
