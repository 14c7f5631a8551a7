import DequeModule
import NIOCore
import NIOHTTP1
import S3
import Synchronization

/// The last handler of a client's connection. It queues what NIO has parsed for the connection's
/// task, stops reading while that task is behind, and closes the connection when it is idle.
///
/// `@unchecked Sendable`: all mutable state but `inbox` is confined to the event loop.
final class HTTPConnection: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = ByteBuffer

    private enum Part: Sendable {
        case head(S3RequestHead, asksToClose: Bool)
        case body(ByteBuffer)
        case end
    }

    private struct Inbox {
        var parts: Deque<Part> = []
        /// Thrown once all of `parts` have been taken.
        var failure: (any Error)?
        var waiter: UnsafeContinuation<Void, Never>?
        var isReadPaused = false
    }

    let channel: any Channel
    /// When the connection was opened or last used, in monotonic milliseconds; `.max` while a
    /// request on it holds one of the gateway's request slots.
    let lastUse: Atomic<UInt64> = Atomic(0)
    /// The bytes of responses written since the last awaited write. Only the connection's task uses
    /// it.
    var unawaitedBytes: Int = 0
    private let loop: any EventLoop
    private let inbox = Mutex(Inbox())
    private var context: ChannelHandlerContext?
    private var pendingResponseCount: Int = 0
    private var isReadingRequest = false
    private var closesAfterResponses = false
    /// Whether this read has brought a part. A head that trickles in does not count as activity.
    private var hasProgress = false
    private var lastActivity: NIODeadline
    private var idleTimer: Scheduled<Void>?

    /// Call it on the channel's event loop.
    init(installingOn channel: any Channel) throws {
        self.channel = channel
        loop = channel.eventLoop
        lastActivity = loop.now
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = HTTPLimits.decoderHeaderBytesMax
        limits.maxHeaderListSize = HTTPLimits.decoderHeaderBytesMax
        limits.maxHeaderFieldCount = S3Limits.headerCountMax * 2
        try channel.pipeline.syncOperations.addHandlers([
            ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: limits)),
            UnreadableRequest(), self,
        ])
    }

    // MARK: The connection's task

    /// Waits for the next request's head, and skips what is left of the previous request.
    ///
    /// - Throws: `HTTPParserError` for bytes that are not HTTP; another error when the connection
    ///   ends.
    func nextRequest() async throws -> (head: S3RequestHead, asksToClose: Bool) {
        while true {
            switch try take() {
            case .head(let head, let asksToClose): return (head, asksToClose)
            case .body, .end: continue
            // The task is cancelled only when the connection closes, which ends the wait too.
            case nil: await withUnsafeContinuation(wait)
            }
        }
    }

    /// - Returns: `nil` at the end of the body.
    func nextPiece() async throws(ClientConnectionError) -> ByteBuffer? {
        while true {
            let part: Part?
            do { part = try take() } catch { throw ClientConnectionError(cause: error) }
            switch part {
            case .body(let bytes): return bytes
            case .end: return nil
            case .head: preconditionFailure("a request ends before the next begins")
            case nil:
                await withTaskCancellationHandler {
                    await withUnsafeContinuation(wait)
                } onCancel: {
                    wake()
                }
            }
        }
    }

    /// Call it after the last bytes of a response have been passed to the channel.
    func noteResponseEnded() {
        guard loop.inEventLoop else { return loop.execute { self.noteResponseEnded() } }
        pendingResponseCount -= 1
        lastActivity = loop.now
        if pendingResponseCount <= 0, closesAfterResponses { context?.close(promise: nil) }
    }

    /// Delivers nothing to a cancelled task: a request that no client waits for must not run.
    private func take() throws -> Part? {
        try Task.checkCancellation()
        let (part, resumesReading) = try inbox.withLock { inbox in
            let part = inbox.parts.popFirst()
            if part == nil, let failure = inbox.failure { throw failure }
            let isLow = inbox.parts.count <= HTTPLimits.queuedPartsLow
            return (part, isLow && exchange(&inbox.isReadPaused, with: false))
        }
        if resumesReading { loop.execute { self.context?.read() } }
        return part
    }

    private func wait(_ continuation: UnsafeContinuation<Void, Never>) {
        let isWaiting = inbox.withLock { inbox in
            guard inbox.parts.isEmpty, inbox.failure == nil, !Task.isCancelled else { return false }
            inbox.waiter = continuation
            return true
        }
        if !isWaiting { continuation.resume() }
    }

    private func wake() { inbox.withLock { $0.waiter.take() }?.resume() }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        scheduleIdleCheck(at: lastActivity + HTTPLimits.idleTimeout)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        idleTimer?.cancel()
        fail(ChannelError.eof)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part: Part
        switch unwrapInboundIn(data) {
        case .head where pendingResponseCount >= HTTPLimits.pipelinedRequestsMax:
            // One read can contain hundreds of requests. The client retries those that get no
            // response.
            return fail(ChannelError.eof)
        case .head(let head):
            part = .head(S3RequestHead(head), asksToClose: !head.isKeepAlive)
            pendingResponseCount += 1
            isReadingRequest = true
        case .body(let bytes): part = .body(bytes)
        case .end:
            part = .end
            isReadingRequest = false
        }
        inbox.withLock { if $0.failure == nil { $0.parts.append(part) } }
        hasProgress = true
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        guard exchange(&hasProgress, with: false) else { return }
        lastActivity = loop.now
        wake()
    }

    func read(context: ChannelHandlerContext) {
        let isPaused = inbox.withLock { inbox in
            if inbox.parts.count >= HTTPLimits.queuedPartsHigh { inbox.isReadPaused = true }
            return inbox.isReadPaused
        }
        if !isPaused { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { fail(error) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed = event { return fail(ChannelError.eof) }
        guard event is ChannelShouldQuiesceEvent else { return }
        closesAfterResponses = true
        if pendingResponseCount <= 0 { context.close(promise: nil) }
    }

    private func fail(_ error: any Error) {
        inbox.withLock { if $0.failure == nil { $0.failure = error } }
        wake()
    }

    /// A connection is not idle while a fully received request is being handled.
    private func scheduleIdleCheck(at time: NIODeadline) {
        idleTimer = loop.scheduleTask(deadline: time) { [self] in
            if pendingResponseCount > 0, !isReadingRequest { lastActivity = loop.now }
            let end = lastActivity + HTTPLimits.idleTimeout
            if end > loop.now { scheduleIdleCheck(at: end) } else { context?.close(promise: nil) }
        }
    }
}

extension S3RequestHead {
    fileprivate init(_ request: HTTPRequestHead) {
        var headers = S3Headers()
        headers.reserveCapacity(request.headers.count)
        for (name, value) in request.headers {
            headers.append(name.lowercasedASCII, value.trimmingOptionalWhitespace)
        }
        self.init(method: request.method.rawValue, target: request.uri.originForm, headers: headers)
    }
}

extension String {
    /// A request target without the scheme and host of its absolute form (RFC 9112, 3.2.2).
    fileprivate var originForm: String {
        guard utf8.first != UInt8(ascii: "/"), let scheme = firstRange(of: "://") else {
            return self
        }
        let rest = self[scheme.upperBound...].drop { $0 != "/" && $0 != "?" }
        return rest.first == "/" ? String(rest) : "/" + rest
    }

    fileprivate var lowercasedASCII: String {
        withBytes { bytes in
            String(unsafeUninitializedCapacity: bytes.count) { text in
                for (index, byte) in bytes.enumerated() {
                    text[index] = byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte
                }
                return bytes.count
            }
        }
    }

    /// RFC 9110, section 5.5.
    fileprivate var trimmingOptionalWhitespace: String {
        withBytes { bytes -> String? in
            func isText(_ byte: UInt8) -> Bool { byte != 0x20 && byte != 0x09 }
            guard let first = bytes.firstIndex(where: isText),
                let last = bytes.lastIndex(where: isText)
            else { return "" }
            return first == 0 && last == bytes.count - 1 ? nil : bytes.part(first...last).text
        } ?? self
    }
}

/// A request's body could not be read: the client closed or reset the connection, stalled, or sent
/// bytes that are not valid HTTP or TLS.
package struct ClientConnectionError: Error, CustomStringConvertible {
    let cause: any Error

    package var description: String { "\(cause)" }
}
