import Access
import Core
import HTTPTypes
import HummingbirdCore
import NIOCore
import NIOHTTPTypes
import ObjectStore
import S3
import Synchronization

/// One request and its answer on a connection.
///
/// Its state is confined to the connection's task, which awaits every call made with it: a handler
/// and the source of the request's body never run at the same time. That is why it may be
/// unchecked. Only ``waitingSince`` is read by others; and ``breakingSilence(every:failingBy:_:)``
/// writes from another task while this one is busy elsewhere.
package final class Exchange: @unchecked Sendable {
    package let head: S3RequestHead
    package let id: String
    package let channel: any Channel
    /// For the access log.
    package private(set) var receivedBytes = 0
    package private(set) var sentBytes = 0
    /// `false`: there is no body, or all of it was read.
    private(set) var hasUnreadBody: Bool
    private var expectsContinue: Bool
    /// Whether the decoder reads nothing more behind this request (RFC 9110, 7.8 and 9.3.6).
    private let isLast: Bool
    /// The head of a 200 has gone out, before the answer was known.
    private var hasBegun = false
    private var lateFailure = LateFailure.document
    private var writer: ResponseWriter?
    private var body: RequestBody.AsyncIterator
    /// Milliseconds of the monotonic clock since which the client is to send or to take bytes; 0
    /// while it is not its turn.
    let waitingSince = Atomic<UInt64>(0)
    /// What the client had still to take when ``isStuck()`` was asked last; -1 before.
    private let bytesLeft = Atomic<Int>(-1)
    private let clocks: any Clocks
    /// Covers the request's document or the response's, until the response is sent.
    package var reservation: MemoryBudget.Reservation?
    /// Set once the authorization of an S3 request begins.
    package var grant: AccessGrant?
    /// `nil` unless the request counts for an account with a rate or bandwidth limit.
    package var throttle: (any RequestThrottle)?
    /// Of ``receivedBytes``.
    private var pacedBytes = 0
    /// Which limit of which account has refused the request.
    package var exceededLimit: String?
    /// The `Access-Control-…` headers of the response, whatever its status.
    package var corsHeaders: S3Headers?
    /// The bucket has CORS rules, so a cache must not give this response to another origin.
    package var variesByOrigin = false
    /// The peer's IP address, or the one that a trusted proxy reports.
    package var clientAddress: String { peer.clientAddress(head.headers) }
    package var clientIP: IPAddress? { peer.clientIP(head.headers) }
    /// Whether the client used HTTPS: to this gateway, or to a trusted proxy.
    package var isSecure: Bool { peer.isSecure(head.headers) }
    private let peer: HTTPPeer
    private let requiresTLS: Bool

    init(
        _ request: Request, writer: consuming ResponseWriter, channel: any Channel, id: String,
        peer: HTTPPeer, requiresTLS: Bool, clocks: any Clocks
    ) {
        self.peer = peer
        self.requiresTLS = requiresTLS
        head = S3RequestHead(request.head)
        self.id = id
        self.channel = channel
        self.writer = consume writer
        self.clocks = clocks
        body = request.body.makeAsyncIterator()
        let length = head.headers["content-length"]
        hasUnreadBody =
            head.headers.has("transfer-encoding") || length != nil && length != "0"
        expectsContinue = head.headers["expect"]?.lowercased() == "100-continue"
        isLast = head.headers.has("upgrade") || head.method == "CONNECT"
    }

    /// The URL that the client used, without its query.
    package var location: String {
        isSecure ? "https://\(head.headers["host"] ?? "")\(head.path)" : head.location
    }

    /// `nil` without TLS, and behind a proxy, whose TLS is not the client's.
    package func tlsVersion() async -> String? { await peer.tlsVersion?.of(channel) }

    /// Enforces `TLS_REQUIRED`.
    package func checkTLS() throws(S3Error) {
        guard requiresTLS, !isSecure else { return }
        throw S3Error(.accessDenied, "This gateway requires HTTPS. Use an https:// endpoint.")
    }

    /// The next piece of the body, as it came. The first call tells a client that waits for it to
    /// send the body: so nobody sends one in vain whose request is refused by its head.
    package func nextPiece() async throws -> ByteBuffer? {
        guard hasUnreadBody else { return nil }
        if expectsContinue {
            expectsContinue = false
            try await writer?.writeInformationalHead(HTTPResponse(status: .continue))
        }
        if let throttle, throttle.isPaced {
            // This includes what a form has sent before its account was known.
            try await throttle.pace(receivedBytes - pacedBytes)
            pacedBytes = receivedBytes
        }
        startWaiting()
        defer { stopWaiting() }
        guard let piece = try await body.next() else {
            hasUnreadBody = false
            await stopReadingIfLast()
            return nil
        }
        receivedBytes += piece.readableBytes
        return piece
    }

    /// Does `work`, which leaves the exchange alone and is answered with a document.
    ///
    /// Clients and load balancers give up where nothing comes for a minute. So after the first
    /// `pause` the head of a 200 goes out, and after each further one a space: XML lets them stand
    /// before the root. ``send(_:)`` then sends the document. S3 does the same.
    ///
    /// - Parameter lateFailure: What becomes of an error that is known only then.
    package func breakingSilence<Value: Sendable>(
        every pause: Duration, failingBy lateFailure: LateFailure,
        _ work: () async throws -> Value
    ) async throws -> Value {
        self.lateFailure = lateFailure
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while true {
                    try await self.clocks.sleep(for: pause)
                    self.breakSilence()
                }
            }
            let value = try await work()
            group.cancelAll()
            return value
        }
    }

    private func breakSilence() {
        var text = " "
        if !hasBegun {
            hasBegun = true
            let head = responseHead(200, [.contentType: "application/xml"])
            channel.write(HTTPResponsePart.head(head), promise: nil)
            text = XMLWriter.declaration
        }
        sentBytes += text.utf8.count
        channel.writeAndFlush(HTTPResponsePart.body(ByteBuffer(string: text)), promise: nil)
    }

    /// Sends the answer. To be called once.
    ///
    /// - Throws: When the connection broke, the object's bytes could not be read to the end, or an
    ///   answer was begun in vain (``AnswerBegunInVain``): the connection is to be closed.
    package func send(_ reply: Reply) async throws {
        guard let writer = writer.take() else { preconditionFailure("a request has one answer") }
        defer { reservation = nil }
        await stopReadingIfLast()
        if hasBegun {
            if reply.status >= 300, lateFailure == .brokenConnection { throw AnswerBegunInVain() }
            return try await sendRest(of: reply.body)
        }
        if expectsContinue, !hasUnreadBody, reply.status < 300 {
            // botocore expects it for an empty body too: it takes a final answer for a refusal, and
            // then misreads the next one on the connection.
            expectsContinue = false
            try await writer.writeInformationalHead(HTTPResponse(status: .continue))
        }
        var head = responseHead(reply.status, reply.fields)
        if let length = reply.contentLength {
            head.headerFields.append(HTTPField(name: .contentLength, value: String(length)))
        }
        startWaiting()
        defer { stopWaiting() }
        switch reply.body {
        case .none, .omitted: try await writer.writeResponse(head)
        case .bytes(let bytes): try await send(head, bytes, by: writer)
        case .stream(let produce): try await stream(head, produce)
        case .object(let body):
            // It holds the memory that its bytes were given.
            defer { withExtendedLifetime(body) {} }
            if let whole = body.whole, throttle?.isPaced != true {
                try await send(head, whole, by: writer)
            } else {
                let target = try await writer.writeHead(head)
                try await stream(body, to: target)
            }
        }
    }

    private func responseHead(_ status: Int, _ fields: HTTPFields) -> HTTPResponse {
        var head = HTTPResponse(status: HTTPResponse.Status(code: status), headerFields: fields)
        head.headerFields.append(HTTPField(name: .requestID, value: id))
        head.headerFields.append(HTTPField(name: .date, value: HTTPDate.format(clocks.wall)))
        if variesByOrigin {
            head.headerFields.append(HTTPField(name: .vary, value: CORSRequest.vary))
        }
        for (name, value) in corsHeaders ?? S3Headers() {
            guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is a token") }
            head.headerFields.append(HTTPField(name: name, value: value))
        }
        if closesAfterAnswer || self.head.headers["connection"]?.lowercased() == "close" {
            head.headerFields.append(HTTPField(name: .connection, value: "close"))
        }
        return head
    }

    private func sendRest(of body: Reply.Body) async throws {
        guard case .bytes(var rest) = body else { preconditionFailure("a document was begun") }
        rest.moveReaderIndex(forwardBy: XMLWriter.declaration.utf8.count)
        startWaiting()
        defer { stopWaiting() }
        sentBytes += rest.readableBytes
        try await channel.writeAndFlush(HTTPResponsePart.body(rest))
        channel.writeAndFlush(HTTPResponsePart.end(nil), promise: nil)
    }

    /// Sends an answer whose body is all there. Behind the end of an answer, a connection that is
    /// told to stop or idle closes at once, and drops what its client has not taken yet: so what
    /// may be more than the kernel holds is waited for.
    private func send(
        _ head: HTTPResponse, _ body: ByteBuffer, by writer: consuming ResponseWriter
    ) async throws {
        if body.readableBytes <= HTTPLimits.unawaitedBytesMax {
            try await writer.write(response: head, body: ResponseBody(byteBuffer: body))
        } else {
            channel.write(HTTPResponsePart.head(head), promise: nil)
            try await channel.writeAndFlush(HTTPResponsePart.body(body))
            channel.writeAndFlush(HTTPResponsePart.end(nil), promise: nil)
        }
        sentBytes = body.readableBytes
    }

    private func stream(
        _ body: ObjectBody, to target: consuming some ResponseBodyWriter
    ) async throws {
        var iterator = body.makeAsyncIterator()
        var rest = ByteBuffer()
        while true {
            stopWaiting()
            if rest.readableBytes == 0 {
                guard let next = try await iterator.next() else { break }
                rest = next
            }
            var piece = ByteBuffer()
            if let throttle, throttle.isPaced {
                let length = min(rest.readableBytes, HTTPLimits.pacedPieceBytes)
                try await throttle.pace(length)
                piece = rest.readSlice(length: length) ?? piece
            } else {
                swap(&piece, &rest)
            }
            try await grant?.check()
            startWaiting()
            sentBytes += piece.readableBytes
            try await target.write(piece)
        }
        // Nothing, behind all that was written: done when the client has taken it.
        startWaiting()
        try await channel.writeAndFlush(HTTPResponsePart.body(ByteBuffer()))
        try await target.finish(nil)
    }

    private func stream(
        _ head: HTTPResponse, _ produce: (@escaping Reply.Write) async throws -> Void
    ) async throws {
        try await channel.writeAndFlush(HTTPResponsePart.head(head))
        stopWaiting()
        try await produce { [self] pieces in
            startWaiting()
            defer { stopWaiting() }
            for piece in pieces {
                sentBytes += piece.readableBytes
                channel.write(HTTPResponsePart.body(piece), promise: nil)
            }
            try await channel.writeAndFlush(HTTPResponsePart.body(ByteBuffer()))
        }
        channel.writeAndFlush(HTTPResponsePart.end(nil), promise: nil)
    }

    private func startWaiting() {
        bytesLeft.store(-1, ordering: .relaxed)
        waitingSince.store(clocks.monotonic.milliseconds, ordering: .relaxed)
    }

    /// To be asked once its client has been waited for long enough: whether nothing has moved since
    /// it was asked last. Where something has, and the first time, the client gets as long again.
    func isStuck() async -> Bool {
        let since = waitingSince.load(ordering: .relaxed)
        let unsent = channel.eventLoop.submit { [channel] in
            // With HTTPS, most of it waits in the pipeline.
            try (channel.syncOptions?.getOption(.bufferedWritableBytes) ?? 0)
                + channel.pipeline.syncOperations.outboundBufferedBytes()
        }
        guard let left = try? await unsent.get() else { return true }
        let isSame = bytesLeft.exchange(left, ordering: .relaxed) == left
        if isSame { return waitingSince.load(ordering: .relaxed) == since }
        _ = waitingSince.compareExchange(
            expected: since, desired: clocks.monotonic.milliseconds, ordering: .relaxed)
        return false
    }

    private func stopWaiting() { waitingSince.store(0, ordering: .relaxed) }

    /// The client may still be sending a body that nobody wants, or waits to send it; or nothing
    /// that comes after this request is read as HTTP.
    var closesAfterAnswer: Bool { hasUnreadBody || expectsContinue || isLast }

    /// After a request that offers another protocol the decoder keeps what comes, unread and
    /// without limit: so nothing is taken from the connection any more.
    func stopReadingIfLast() async {
        guard isLast, !hasUnreadBody else { return }
        try? await channel.setOption(.autoRead, value: false).get()
    }

    /// Discards the rest of the body, because closing with unread bytes resets the connection, and
    /// a client that reads only after it has sent everything would lose the response. Closes the
    /// connection of a client that is too slow, or takes too long in all.
    func drain() async {
        guard hasUnreadBody else { return }
        // A client may send its body without waiting for 100 Continue.
        expectsContinue = false
        let progress = DrainProgress()
        let interval = TimeAmount.milliseconds(Int64(HTTPLimits.drainMilliseconds))
        let timer = channel.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval)
        {
            [channel] _ in
            if !progress.endInterval() { channel.close(promise: nil) }
        }
        defer { timer.cancel() }
        // An error ends the connection, as the end of the body does.
        while let piece = try? await nextPiece() { progress.add(piece.readableBytes) }
    }
}

/// How a client hears that what it was sent the head of a 200 for has failed.
package enum LateFailure {
    /// By an `Error` in the place of the result, as S3 does it: where clients look for one.
    case document
    /// By the end of the connection, amid the answer. Some clients take any document for success:
    /// minio-go does so after a copy, and `mc mv` then deletes the source.
    case brokenConnection
}

/// See ``LateFailure/brokenConnection``.
package struct AnswerBegunInVain: Error, CustomStringConvertible {
    package var description: String {
        "the response had begun, so the connection was closed to signal the failure"
    }
}

extension S3RequestHead {
    init(_ request: HTTPRequest) {
        var headers = S3Headers()
        headers.reserveCapacity(request.headerFields.count + 1)
        if let authority = request.authority { headers.append("host", authority) }
        for field in request.headerFields {
            headers.append(field.name.canonicalName, field.value)
        }
        self.init(
            method: request.method.rawValue, target: request.path ?? "/", headers: headers)
    }
}
