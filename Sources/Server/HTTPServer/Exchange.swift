import Access
import Core
import HTTPTypes
import NIOCore
import ObjectStore
import S3
import Synchronization

/// One HTTP request and its response. A handler reads the body and sends its ``Reply`` through it.
///
/// `@unchecked Sendable`: its state is confined to the connection's task, which awaits every call
/// made with it, so a handler and the source of the request's body never run at the same time.
/// There are two exceptions: other tasks read ``waitingSince``, and
/// ``sendingKeepAlives(every:failingBy:_:)`` writes from a child task while the connection's task
/// does other work.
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
    /// Whether the decoder parses nothing after this request (RFC 9110, 7.8 and 9.3.6).
    private let isLast: Bool
    /// Whether the head of a 200 was sent before the outcome was known.
    private var hasSentEarlyHead = false
    private var lateFailure = LateFailure.document
    private var hasResponded = false
    private let connection: HTTPConnection
    /// When the server began to wait for the client to send or read, in monotonic milliseconds; 0
    /// while it is not waiting.
    let waitingSince = Atomic<UInt64>(0)
    /// The unsent bytes at the last call of ``isStalled()``; -1 before the first call.
    private let lastUnsentBytes = Atomic<Int>(-1)
    private let clocks: any Clocks
    /// Memory reserved for the request's or the response's document, until the response is sent.
    package var reservation: MemoryBudget.Reservation?
    /// Whether the request holds one of the slots that a gateway reserves for administrators.
    package var hasReservedSlot: Bool = false
    /// Set once the authorization of an S3 request begins.
    package var grant: AccessGrant?
    /// `nil` unless the request counts for an account with a rate or bandwidth limit.
    package var throttle: (any RequestThrottle)?
    /// How many of ``receivedBytes`` have been charged to the bandwidth limit.
    private var pacedBytes = 0
    /// Describes the account limit that refused the request, if any.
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

    /// While a request is admitted, its connection is not closed in favor of a new one.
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

    /// The next piece of the body, undecoded; `nil` at its end. The first call sends `100 Continue`
    /// if the client expects it, so a request that is refused by its head uploads no body.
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

    /// Runs `work`, and keeps the connection alive meanwhile. `work` must not use the exchange, and
    /// the response must be an XML document.
    ///
    /// Clients and load balancers time out after a minute without data. So, as in S3, the head of a
    /// 200 is sent after the first `pause`, and a space after each further one: XML allows spaces
    /// before the root element. ``send(_:)`` then sends the document.
    ///
    /// - Parameter lateFailure: How to report an error that occurs after the head was sent.
    package func sendingKeepAlives<Value: Sendable>(
        every pause: Duration, failingBy lateFailure: LateFailure,
        _ work: () async throws -> Value
    ) async throws -> Value {
        self.lateFailure = lateFailure
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while true {
                    try await self.clocks.sleep(for: pause)
                    self.sendKeepAlive()
                }
            }
            let value = try await work()
            group.cancelAll()
            return value
        }
    }

    private func sendKeepAlive() {
        var text = " "
        if !hasSentEarlyHead {
            hasSentEarlyHead = true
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

    /// Sends the response. Call it once.
    ///
    /// - Throws: If the connection broke, the object's bytes could not be read to the end, or the
    ///   operation failed after its 200 began (``FailedAfterResponseBegan``). The caller must then
    ///   close the connection.
    package func send(_ reply: Reply) async throws {
        precondition(!hasResponded, "a request has one answer")
        hasResponded = true
        defer { reservation = nil }
        stopReadingIfLast()
        guard channel.isActive else { throw ChannelError.ioOnClosedChannel }
        if hasSentEarlyHead, reply.status >= 300, lateFailure == .brokenConnection {
            throw FailedAfterResponseBegan()
        }
        if expectsContinue, !hasUnreadBody, reply.status < 300, !hasSentEarlyHead {
            // botocore expects `100 Continue` for an empty body too. Without it, it treats the
            // final response as a refusal, and misreads the next response on the connection.
            expectsContinue = false
            channel.write(ResponseHead.continuation, promise: nil)
        }
        startWaiting()
        defer { stopWaiting() }
        if hasSentEarlyHead {
            try await sendRest(of: reply.body)
        } else if let body = wholeBody(of: reply) {
            if let sent = sendWhole(reply, body) { try await sent.get() }
            sentBytes = body.readableBytes
            // An object's body holds the memory reservation for its bytes.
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
        case .object(let body): throttle?.isPaced == true ? nil : body.buffered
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
        if closesAfterResponse || asksToClose { head.append("Connection", trusted: "close") }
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

    /// Writes a response whose body is in memory. A connection that is idle or shutting down closes
    /// right after a response, and drops what is still queued in the channel. So the caller must
    /// wait for the write if the kernel's buffer may not hold all of it.
    ///
    /// - Returns: The write to wait for, if any.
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
        // The body holds the memory reservation for its bytes.
        defer { withExtendedLifetime(body) {} }
        var iterator = body.makeAsyncIterator()
        var rest = ByteBuffer()
        var sent = head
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
        lastUnsentBytes.store(-1, ordering: .relaxed)
        waitingSince.store(clocks.monotonic.milliseconds, ordering: .relaxed)
    }

    /// Whether the count of unsent bytes is unchanged since the last call. Call it once the stall
    /// timeout has passed. The first call, and a call that finds progress, restart that timeout.
    func isStalled() async -> Bool {
        let since = waitingSince.load(ordering: .relaxed)
        let unsent = channel.eventLoop.submit { [channel] in
            // With HTTPS, most of it waits in the pipeline.
            try (channel.syncOptions?.getOption(.bufferedWritableBytes) ?? 0)
                + channel.pipeline.syncOperations.outboundBufferedBytes()
        }
        guard let left = try? await unsent.get() else { return true }
        let isSame = lastUnsentBytes.exchange(left, ordering: .relaxed) == left
        if isSame { return waitingSince.load(ordering: .relaxed) == since }
        _ = waitingSince.compareExchange(
            expected: since, desired: clocks.monotonic.milliseconds, ordering: .relaxed)
        return false
    }

    private func stopWaiting() { waitingSince.store(0, ordering: .relaxed) }

    /// True if the client may still send a body that will not be read, or if the bytes after this
    /// request are not parsed as HTTP.
    var closesAfterResponse: Bool { hasUnreadBody || expectsContinue || isLast }

    /// After a request that offers a protocol upgrade, the decoder buffers all further bytes
    /// without limit. So this stops reading from the connection.
    func stopReadingIfLast() {
        guard isLast, !hasUnreadBody else { return }
        // It fails only for a connection that has closed.
        _ = channel.setOption(.autoRead, value: false)
    }

    /// Discards the rest of the body, because closing with unread bytes resets the connection, and
    /// a client that reads only after it has sent everything would lose the response. Closes the
    /// connection of a client that is too slow, or takes too long in total.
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

/// How a client learns that an operation failed after the head of a 200 was sent.
package enum LateFailure {
    /// An `Error` document replaces the result, as in S3. For operations whose clients check for
    /// one.
    case document
    /// The connection is closed in the middle of the response. Some clients treat any document as
    /// success: minio-go does so after a copy, and `mc mv` then deletes the source.
    case brokenConnection
}

/// An operation failed after its 200 began; see ``LateFailure/brokenConnection``.
package struct FailedAfterResponseBegan: Error, CustomStringConvertible {
    package var description: String {
        "the response had begun, so the connection was closed to signal the failure"
    }
}
