import Core
import DequeModule
import NIOCore
import Synchronization

/// The state of one call, at either end of a connection: its send queue, flow-control windows and
/// receiver. ``ServerCall`` and ``ClientStream`` are the thread-safe interfaces to it.
///
/// `@unchecked Sendable`: everything but the atomics is confined to `inbox.eventLoop`.
final class WireStream: @unchecked Sendable {
    /// The destination of the stream's incoming events.
    enum Receiver {
        /// No receiver is attached yet. Events are buffered, up to the stream's window.
        case none
        /// The completion handler of an outgoing unary call.
        case unary(@Sendable (Result<ByteBuffer, WireError>) -> Void)
        case events(@Sendable (StreamEvent) -> Void)
        case mailbox(BodyMailbox)
        /// The receiver has been released, and events are discarded.
        case detached
    }

    let method: Method
    let deadline: NIODeadline
    let inbox: LoopInbox
    /// The high-water mark of the send queue, at which writers wait.
    let queuedBytesHigh: Int

    /// Bytes that the writer has queued and the connection has not sent. Thread-safe.
    let queuedBytes = Atomic<Int>(0)
    /// Set once, on the event loop, when the call ends. Any thread may read it.
    let isOver = Atomic<Bool>(false)

    /// Set while the stream is on a connection.
    var connection: WireConnection?
    var id: UInt32 = 0
    /// Client: see ``WirePool/cancelCalls(to:tagged:)``. Set before opening.
    var tag: UInt32?
    /// The request's message. A client holds it until it is sent. A server holds it until the call
    /// ends, and counts it in the connection's `messageBytesInFlight`.
    var message: ByteBuffer

    // Sending.
    var sendQueue = Deque<ByteBuffer>()
    var sendWindow = 0
    var hasEndQueued = false
    var hasEndSent = false
    var isScheduledToSend = false
    /// Whether the client has sent its request, or the server its reply's message.
    var isHeadSent = false
    var writableWaiters: [@Sendable () -> Void] = []

    // Receiving.
    var receiver: Receiver
    /// Whether the receiver gets slices of the connection's receive buffer instead of copies, which
    /// it should not retain. Set before opening.
    var lendsBytes = false
    /// Events that arrived before a receiver was attached.
    var bufferedEvents = Deque<StreamEvent>()
    var receiveWindow = 0
    /// The largest body that the peer is expected to send. Set before opening.
    var bodyBytesMax = Int.max
    /// Bytes that have been delivered or buffered, but not yet consumed.
    var unconsumedBytes = 0
    /// Consumed bytes whose credit has not been returned to the peer in a WINDOW frame yet.
    var pendingCreditBytes = 0
    var hasReceivedEnd = false
    /// Client: whether the reply's message has arrived.
    var hasReply = false
    var cancelHandlers: [@Sendable () -> Void] = []
    /// Client: cancels the deadline timer that runs while the call waits for a connection.
    var cancelConnectTimer: (() -> Void)?
    /// Client: the link whose `activeCount` includes this call.
    var link: PeerLink?
    /// The error that ended the call; `nil` while it is open or if it completed.
    var failure: WireError?

    init(
        method: Method, message: ByteBuffer, deadline: NIODeadline, inbox: LoopInbox,
        receiver: Receiver, queuedBytesHigh: Int
    ) {
        self.method = method
        self.message = message
        self.deadline = deadline
        self.inbox = inbox
        self.receiver = receiver
        self.queuedBytesHigh = queuedBytesHigh
    }

    // MARK: Thread-safe interface

    /// Appends bytes to the send queue. `end` marks them as the last.
    ///
    /// - Returns: `false` if the queue has reached its high-water mark.
    func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool {
        let (_, total) = queuedBytes.add(bytes.readableBytes, ordering: .relaxed)
        inbox.perform { self.queue(bytes, end: end) }
        return total < queuedBytesHigh
    }

    /// Queues bytes, then waits until the queue is below its high-water mark.
    func write(_ bytes: ByteBuffer) async throws(WireError) {
        if enqueue(bytes, end: false), !isOver.load(ordering: .acquiring) { return }
        let (isOver, failure) = await withCheckedContinuation { continuation in
            whenWritable {
                continuation.resume(
                    returning: (self.isOver.load(ordering: .relaxed), self.failure))
            }
        }
        if let failure { throw failure }
        // The call completed before the whole body was sent, so the rest is not needed.
        if isOver { throw .cancelled(mayHaveRun: true) }
    }

    /// Calls `body` on the event loop once the queue is below its high-water mark or the call ends.
    func whenWritable(_ body: @escaping @Sendable () -> Void) {
        inbox.perform {
            if self.isOver.load(ordering: .relaxed) || self.isBelowHighWaterMark {
                body()
            } else {
                self.writableWaiters.append(body)
            }
        }
    }

    func consumed(_ bytes: Int) {
        inbox.perform { self.connection?.consumed(bytes, of: self) }
    }

    // MARK: On the event loop

    private var isBelowHighWaterMark: Bool {
        queuedBytes.load(ordering: .relaxed) < queuedBytesHigh
    }

    private func queue(_ bytes: ByteBuffer, end: Bool) {
        if isOver.load(ordering: .relaxed) || hasEndQueued {
            queuedBytes.subtract(bytes.readableBytes, ordering: .relaxed)
            return
        }
        if bytes.readableBytes > 0 { sendQueue.append(bytes) }
        hasEndQueued = end
        guard queuedBytes.load(ordering: .relaxed) <= WireLimits.queuedBytesMax else {
            connection?.abort(self, .overloaded)
            return
        }
        connection?.scheduleSend(self)
    }

    /// The next piece to send, at most `count` bytes.
    func dequeue(upTo count: Int) -> ByteBuffer {
        guard var head = sendQueue.popFirst() else { return ByteBuffer() }
        guard head.readableBytes > count, let piece = head.readSlice(length: count) else {
            return head
        }
        sendQueue.prepend(head)
        return piece
    }

    func sent(_ bytes: Int) {
        queuedBytes.subtract(bytes, ordering: .relaxed)
        if !writableWaiters.isEmpty, isBelowHighWaterMark { wakeWriters() }
    }

    private func wakeWriters() {
        let waiters = writableWaiters
        writableWaiters = []
        for waiter in waiters { waiter() }
    }

    /// Passes an event to the receiver, or buffers it if none is attached yet.
    func deliver(_ event: StreamEvent) {
        switch receiver {
        case .none:
            bufferedEvents.append(event)
        case .events(let receive):
            receive(event)
        case .mailbox(let mailbox):
            mailbox.put(event)
        case .detached:
            break
        case .unary(let done):
            switch event {
            case .reply(let message):
                receiver = .detached
                done(.success(message))
            case .failed(let error):
                receiver = .detached
                done(.failure(error))
            case .bytes, .end:
                break
            }
        }
    }

    /// Sets the receiver, and delivers the buffered events to it.
    func attach(_ receiver: Receiver) {
        guard case .none = self.receiver else { return }
        self.receiver = receiver
        while let event = bufferedEvents.popFirst() { deliver(event) }
        if isOver.load(ordering: .relaxed) { detach() }
    }

    /// Cancels the call, and notifies the server if the request has been sent.
    func cancel() {
        if let connection {
            connection.abort(self, .cancelled(mayHaveRun: true))
        } else {
            end(.cancelled(mayHaveRun: false))
        }
    }

    /// Ends the call and wakes its writers and its receiver. The stream must not be in a
    /// connection's table any more.
    func end(_ failure: WireError?) {
        guard !isOver.load(ordering: .relaxed) else { return }
        self.failure = failure
        isOver.store(true, ordering: .releasing)
        stopWaitingForConnection()
        link?.activeCount.subtract(1, ordering: .relaxed)
        link = nil
        sendQueue.removeAll()
        let handlers = cancelHandlers
        cancelHandlers = []
        wakeWriters()
        if let failure {
            for handler in handlers { handler() }
            deliver(.failed(failure))
        } else if case .mailbox = receiver, !hasReceivedEnd {
            // The server responded before it had read the whole request body.
            deliver(.failed(.cancelled(mayHaveRun: true)))
        }
        connection = nil
        if case .none = receiver { return }
        detach()
    }

    /// Stops waiting for a connection, whether or not one was established.
    func stopWaitingForConnection() {
        cancelConnectTimer?()
        cancelConnectTimer = nil
    }

    /// Releases the receiver's closures and whatever they capture.
    private func detach() { receiver = .detached }
}
