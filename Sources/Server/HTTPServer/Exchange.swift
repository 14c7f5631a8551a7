import Access
import Core
import HTTPTypes
import NIOCore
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
    package var channel: any Channel { connection.channel }
    private let asksToClose: Bool
    /// For the access log.
    package private(set) var receivedBytes = 0
    package private(set) var sentBytes = 0
    /// `false`: there is no body, or all of it was read.
    package private(set) var hasUnreadBody: Bool
    private var peekedBody: ByteBuffer?
    private var expectsContinue: Bool
    /// Whether the decoder reads nothing more behind this request (RFC 9110, 7.8 and 9.3.6).
    private let isLast: Bool
    /// The head of a 200 has gone out, before the answer was known.
    private var hasBegun = false
    private var lateFailure = LateFailure.document
    private var isAnswered = false
    private let connection: HTTPConnection
    /// Milliseconds of the monotonic clock since which the client is to send or to take bytes; 0
    /// while it is not its turn.
    let waitingSince = Atomic<UInt64>(0)
    /// What the client had still to take when ``isStuck()`` was asked last; -1 before.
    private let bytesLeft = Atomic<Int>(-1)
    private let clocks: any Clocks
    /// Covers the request's document or the response's, until the response is sent.
    package var reservation: MemoryBudget.Reservation?
    /// It has one of the places that an overloaded gateway keeps for administrators.
    package var hasReservedPlace: Bool = false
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
        _ head: S3RequestHead, asksToClose: Bool, on connection: HTTPConnection, id: String,
        peer: HTTPPeer, requiresTLS: Bool, clocks: any Clocks
    ) {
        self.peer = peer
        self.requiresTLS = requiresTLS
        self.head = head
        self.id = id
        self.connection = connection
        self.clocks = clocks
        self.asksToClose = asksToClose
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

    /// While it is set, the connection is not closed in favor of a new one.
    package func setAdmitted(_ isAdmitted: Bool) {
        connection.lastUse.store(
            isAdmitted ? .max : clocks.monotonic.milliseconds, ordering: .relaxed)
    }

    /// Reads a short body, which ``nextPiece()`` then returns again.
    ///
    /// - Returns: `nil` if the request declares no length up to `bytesMax`.
    package func peekBody(bytesMax: Int) async throws -> [UInt8]? {
        guard let length = head.headers["content-length"].flatMap({ Int($0) }), length <= bytesMax
        else { return nil }
        var body: ByteBuffer = ByteBuffer()
        while let piece = try await nextPiece() { body.writeImmutableBuffer(piece) }
        peekedBody = body.readableBytes > 0 ? body : nil
        return Array(body.readableBytesView)
    }

    /// Enforces `TLS_REQUIRED`.
    package func checkTLS() throws(S3Error) {
        guard requiresTLS, !isSecure else { return }
        throw S3Error(.accessDenied, "This gateway requires HTTPS. Use an https:// endpoint.")
    }

    /// The next piece of the body, as it came. The first call tells a client that waits for it to
    /// send the body: so nobody sends one in vain whose request is refused by its head.
    package func nextPiece() async throws -> ByteBuffer? {
        guard hasUnreadBody else { return peekedBody.take() }
        if expectsContinue {
            expectsContinue = false
            channel.writeAndFlush(ResponseHead.continuation, promise: nil)
        }
        if let throttle, throttle.isPaced {
            // This includes what a form has sent before its account was known.
            try await throttle.pace(receivedBytes - pacedBytes)
            pacedBytes = receivedBytes
        }
        startWaiting()
        defer { stopWaiting() }
        guard let piece = try await connection.nextPiece() else {
            hasUnreadBody = false
            stopReadingIfLast()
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
            let fields: HTTPFields = [.contentType: "application/xml"]
            channel.write(responseHead(200, fields, length: nil), promise: nil)
            text = XMLWriter.declaration
        }
        writeChunk(ByteBuffer(string: text))
        channel.flush()
    }

    private func writeChunk(_ piece: ByteBuffer) {
        sentBytes += piece.readableBytes
        for bytes in ResponseHead.chunk(piece) { channel.write(bytes, promise: nil) }
    }

    /// Sends the answer. To be called once.
    ///
    /// - Throws: When the connection broke, the object's bytes could not be read to the end, or an
    ///   answer was begun in vain (``AnswerBegunInVain``): the connection is to be closed.
    package func send(_ reply: Reply) async throws {
        precondition(!isAnswered, "a request has one answer")
        isAnswered = true
        defer { reservation = nil }
        stopReadingIfLast()
        guard channel.isActive else { throw ChannelError.ioOnClosedChannel }
        if hasBegun, reply.status >= 300, lateFailure == .brokenConnection {
            throw AnswerBegunInVain()
        }
        if expectsContinue, !hasUnreadBody, reply.status < 300, !hasBegun {
            // botocore expects it for an empty body too: it takes a final answer for a refusal, and
            // then misreads the next one on the connection.
            expectsContinue = false
            channel.write(ResponseHead.continuation, promise: nil)
        }
        startWaiting()
        defer { stopWaiting() }
        if hasBegun {
            try await sendRest(of: reply.body)
        } else if let body = wholeBody(of: reply) {
            if let sent = sendWhole(reply, body) { try await sent.get() }
            sentBytes = body.readableBytes
            // An object's body holds the memory that its bytes were given.
            withExtendedLifetime(reply) {}
        } else {
            try await stream(reply)
        }
        connection.noteResponseEnded()
    }

    private func wholeBody(of reply: Reply) -> ByteBuffer? {
        switch reply.body {
        case .none, .omitted: ByteBuffer()
        case .bytes(let bytes): bytes
        case .object(let body): throttle?.isPaced == true ? nil : body.whole
        case .stream: nil
        }
    }

    /// - Parameter length: `nil` for a chunked body.
    private func responseHead(
        _ status: Int, _ fields: HTTPFields, length: Int?, extraBytes: Int = 0
    ) -> ByteBuffer {
        var head = ResponseHead(status: status, fields, extraBytes: extraBytes)
        head.append("x-amz-request-id", trusted: id)
        head.append("Date", trusted: HTTPDate.format(clocks.wall))
        if variesByOrigin { head.append("Vary", trusted: CORSRequest.vary) }
        for (name, value) in corsHeaders?.fields ?? [] {
            guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is a token") }
            head.append(HTTPField(name: name, value: value))
        }
        if closesAfterAnswer || asksToClose { head.append("Connection", trusted: "close") }
        if status != 204, status != 304 {
            let name = length == nil ? "Transfer-Encoding" : "Content-Length"
            head.append(name, trusted: length.map(String.init) ?? "chunked")
        }
        return head.finish()
    }

    private func sendRest(of body: Reply.Body) async throws {
        guard case .bytes(var rest) = body else { preconditionFailure("a document was begun") }
        rest.moveReaderIndex(forwardBy: XMLWriter.declaration.utf8.count)
        writeChunk(rest)
        try await channel.writeAndFlush(ResponseHead.lastChunk).get()
    }

    /// After a response, a connection that is told to stop or idle closes at once, and drops what
    /// its client has not taken yet. So the caller waits if the kernel may not hold it all.
    ///
    /// - Returns: What to wait for, if anything.
    private func sendWhole(_ reply: Reply, _ body: ByteBuffer) -> EventLoopFuture<Void>? {
        let isSmall = body.readableBytes <= HTTPLimits.unawaitedBytesMax
        var bytes = responseHead(
            reply.status, reply.fields, length: reply.contentLength,
            extraBytes: isSmall ? body.readableBytes : 0)
        guard isSmall else {
            channel.write(bytes, promise: nil)
            return channel.writeAndFlush(body)
        }
        if body.readableBytes > 0 { bytes.writeImmutableBuffer(body) }
        // A client that pipelines requests and reads nothing must not fill our memory.
        connection.unawaitedBytes += bytes.readableBytes
        guard connection.unawaitedBytes <= 2 * HTTPLimits.unawaitedBytesMax else {
            connection.unawaitedBytes = 0
            return channel.writeAndFlush(bytes)
        }
        channel.writeAndFlush(bytes, promise: nil)
        return nil
    }

    private func stream(_ reply: Reply) async throws {
        let head = responseHead(reply.status, reply.fields, length: reply.contentLength)
        switch reply.body {
        case .object(let body): try await stream(body, after: channel.writeAndFlush(head))
        case .stream(let produce):
            try await channel.writeAndFlush(head).get()
            stopWaiting()
            try await produce { [self] pieces in
                startWaiting()
                defer { stopWaiting() }
                for piece in pieces { writeChunk(piece) }
                try await channel.writeAndFlush(ByteBuffer()).get()
            }
            channel.writeAndFlush(ResponseHead.lastChunk, promise: nil)
        case .none, .bytes, .omitted: preconditionFailure("a whole body is not streamed")
        }
    }

    /// One piece waits for the socket while the next is read.
    private func stream(_ body: ObjectBody, after head: EventLoopFuture<Void>) async throws {
        // It holds the memory that its bytes were given.
        defer { withExtendedLifetime(body) {} }
        var (iterator, rest, sent) = (body.makeAsyncIterator(), ByteBuffer(), head)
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
            startWaiting()
            try await sent.get()
            try await grant?.check()
            sentBytes += piece.readableBytes
            sent = channel.writeAndFlush(piece)
        }
        startWaiting()
        try await sent.get()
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
    func stopReadingIfLast() {
        guard isLast, !hasUnreadBody else { return }
        // It fails only for a connection that has closed.
        _ = channel.setOption(.autoRead, value: false)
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
