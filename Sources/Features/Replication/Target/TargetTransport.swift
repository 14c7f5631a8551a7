import AsyncHTTPClient
import HTTPTransport
import NIOCore
import NIOHTTP1
import NIOSSL
import ObjectStore
import S3
import Synchronization

/// Makes one attempt at a signed request. A transfer may take any time while it makes progress.
final class TargetTransport: Sendable {
    /// Each target limits its own concurrency. This is higher, so that none waits for another.
    private static let clients = OutboundClient(
        .outbound(
            connectionsPerHost: 4096, connectTimeout: .seconds(10),
            // Below that of the stores, so that a request seldom meets a closing connection.
            idleTimeout: .seconds(15)))

    private let tls: TLSConfiguration?
    private let bandwidth: Mutex<BandwidthLimit>

    init(_ settings: S3TargetSettings) {
        tls = settings.tls
        bandwidth = Mutex(BandwidthLimit(bytesPerSecond: settings.bytesPerSecond))
    }

    /// - Parameter sign: Called once the body is ready, which may have to wait for memory.
    func send(
        _ request: TargetRequest, to endpoint: HTTPEndpoint, sign: () -> S3Headers
    ) async throws -> TargetResponse {
        var outgoing = HTTPClientRequest(url: "\(endpoint)\(request.target)")
        let activity = Activity()
        switch request.body {
        case .bytes(let bytes):
            if !bytes.isEmpty { outgoing.body = .bytes(ByteBuffer(bytes: bytes)) }
        case .stream(let open): outgoing.body = try await paced(request.prefix, open(), activity)
        }
        outgoing.method = HTTPMethod(rawValue: request.method)
        outgoing.headers = HTTPHeaders(sign().map { ($0.name, $0.value) })
        outgoing.tlsConfiguration = tls
        activity.note()
        do {
            return try await Self.exchange(
                outgoing, on: Self.clients.client(for: endpoint), activity,
                idleLimit: request.idleLimit)
        } catch let error as ObjectStoreError {
            throw error
        } catch {
            try Task.checkCancellation()
            throw ReplicationError.failed(
                "the connection to \(endpoint) failed: "
                    + ConnectionFailure.reason(error, reaching: endpoint))
        }
    }

    private static func exchange(
        _ request: HTTPClientRequest, on client: HTTPClient, _ activity: Activity,
        idleLimit: Duration
    ) async throws -> TargetResponse {
        try await withThrowingTaskGroup(of: TargetResponse.self) { group in
            group.addTask {
                let response = try await client.execute(request, deadline: .distantFuture)
                activity.note()
                let body = try await response.body.collect(upTo: ReplicationLimits.responseBytes)
                return TargetResponse(
                    status: Int(response.status.code),
                    headers: S3Headers(response.headers.map { ($0.name, $0.value) }),
                    body: Array(body.readableBytesView), method: request.method.rawValue)
            }
            group.addTask {
                // A cancelled sleep keeps its memory until it would have ended.
                while activity.idle < idleLimit { try await Task.sleep(for: .seconds(1)) }
                throw HTTPClientError.deadlineExceeded
            }
            defer { group.cancelAll() }
            guard let response = try await group.next() else { throw CancellationError() }
            return response
        }
    }

    private func paced(_ prefix: [UInt8], _ body: ObjectBody, _ activity: Activity) async throws
        -> HTTPClientRequest.Body
    {
        let pieceBytes = bandwidth.withLock { $0.pieceBytes }
        let length = prefix.count + body.length
        var first = ByteBuffer(bytes: prefix)
        if let whole = body.buffered, length <= min(pieceBytes, 64 << 10) {
            try await pace(length)
            first.writeImmutableBuffer(whole)
            return .bytes(first)
        }
        let pieces = Pieces(prefix: first, body: body, pieceBytes: pieceBytes) { [self] in
            try await pace($0)
            activity.note()
        }
        return .stream(pieces, length: .known(Int64(length)))
    }

    private func pace(_ bytes: Int) async throws {
        let delay = bandwidth.withLock { $0.reserve(bytes, at: .now) }
        if delay > .zero { try await Task.sleep(for: delay) }
    }
}

/// When a request last made progress.
private final class Activity: Sendable {
    private let last = Mutex(ContinuousClock.now)

    var idle: Duration { last.withLock { .now - $0 } }
    func note() { last.withLock { $0 = .now } }
}

private struct Pieces: AsyncSequence, Sendable {
    let prefix: ByteBuffer
    let body: ObjectBody
    let pieceBytes: Int
    let willSend: @Sendable (Int) async throws -> Void

    struct AsyncIterator: AsyncIteratorProtocol {
        let pieces: Pieces
        var source: ObjectBody.AsyncIterator
        var rest: ByteBuffer

        mutating func next() async throws -> ByteBuffer? {
            if rest.readableBytes == 0 {
                guard let buffer = try await source.next() else { return nil }
                rest = buffer
            }
            let count = Swift.min(rest.readableBytes, pieces.pieceBytes)
            try await pieces.willSend(count)
            return rest.readSlice(length: count)
        }
    }

    func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(pieces: self, source: body.makeAsyncIterator(), rest: prefix)
    }
}
