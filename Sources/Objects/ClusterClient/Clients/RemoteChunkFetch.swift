import Messages
import NIOCore
import ObjectStore
import Synchronization
import Wire

/// Passes the bytes of one ``ChunkClient/fetch(_:from:onDone:)`` to its receiver, or collects them.
final class RemoteChunkFetch: ChunkFetch {
    private struct State {
        var onDone: (@Sendable (ChunkFetchReply) -> Void)?
        var pieces: [ByteBuffer] = []
        var hasReply = false
        var stream: ClientStream?
        var isCancelled = false
        /// Bytes that came before the stream was attached.
        var unconsumed = 0
        var isUnchecked = false
        /// The direct connection on which the node may send the bytes instead, and whether its
        /// reply announced that.
        var direct: (receiver: DirectReceiver, transfer: UInt64)?
        var isDirect = false
        var hasDirectEnded = false
    }

    private let state: Mutex<State>
    private let receiver: (@Sendable (ByteBuffer) -> Void)?

    init(
        receiver: (@Sendable (ByteBuffer) -> Void)?,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) {
        self.receiver = receiver
        state = Mutex(State(onDone: onDone))
    }

    /// Events may come before this: opening and attaching are two steps.
    func attach(_ stream: ClientStream) {
        let (isCancelled, unconsumed) = state.withLock { state in
            state.stream = state.onDone == nil ? nil : stream
            return (state.isCancelled, state.unconsumed)
        }
        if unconsumed > 0 { stream.consumed(unconsumed) }
        if isCancelled { stream.cancel() }
    }

    /// Before the request is sent.
    func attach(_ receiver: DirectReceiver, transfer: UInt64) {
        state.withLock { $0.direct = (receiver, transfer) }
    }

    func cancel() {
        let (stream, isDirect) = state.withLock { state in
            state.isCancelled = true
            return (state.stream, state.isDirect)
        }
        // The call of a direct read has ended with its reply.
        if isDirect { finish(.unreachable("cancelled")) } else { stream?.cancel() }
    }

    /// These events and those of the call come in any order.
    func handle(_ event: DirectEvent) {
        let isDone = state.withLock { state in
            guard state.onDone != nil else { return false }
            guard case .bytes(let bytes) = event else {
                state.hasDirectEnded = true
                return state.isDirect
            }
            state.isUnchecked = true
            receiver?(bytes)
            return false
        }
        // The reader knows whether bytes are missing.
        if isDone { finish(nil) }
    }

    func handle(_ event: StreamEvent) {
        switch event {
        case .reply(let bytes): handleReply(bytes)
        case .bytes(let bytes): handleBytes(bytes)
        case .end:
            let (hasReply, isDirect) = state.withLock { ($0.hasReply, $0.isDirect) }
            if isDirect { return }
            finish(hasReply ? nil : .unreachable("the node ended the call without an answer"))
        case .failed(let error): finish(.unreachable("\(error)"))
        }
    }

    private func handleReply(_ bytes: ByteBuffer) {
        guard let reply = bytes.decoded(as: ProtoReadChunkReply.self)
        else { return finish(.unreachable("the node's answer could not be read")) }
        switch reply.status {
        case .done: begin(reply)
        case .notFound: finish(.notFound)
        case .deleted: finish(.deleted)
        case .corrupt: finish(.corrupt)
        case .otherSlot: finish(.otherSlot(Int(reply.fragment.slot)))
        default: finish(.unreachable("\(reply.status): \(reply.detail)"))
        }
    }

    private func begin(_ reply: ProtoReadChunkReply) {
        let (direct, isDone) = state.withLock { state in
            state.hasReply = true
            state.isUnchecked = state.isUnchecked || reply.isUnchecked
            state.isDirect = reply.isDirect && state.direct != nil
            return (state.isDirect ? state.direct : nil, state.hasDirectEnded || state.isCancelled)
        }
        guard let direct else { return }
        direct.receiver.markDue(direct.transfer)
        if isDone { finish(nil) }
    }

    private func handleBytes(_ bytes: ByteBuffer) {
        let stream: ClientStream? = state.withLock { state in
            guard state.onDone != nil else { return state.stream }
            // Under the lock, so that no bytes follow the reply.
            if let receiver { receiver(bytes) } else { state.pieces.append(bytes) }
            if state.stream == nil { state.unconsumed += bytes.readableBytes }
            return state.stream
        }
        // The operation has reserved memory for the whole read, so all bytes count as consumed at
        // once.
        stream?.consumed(bytes.readableBytes)
    }

    private func finish(_ failure: ChunkFetchFailure?) {
        let (onDone, reply, direct) = state.withLock { state in
            defer {
                state.pieces = []
                state.stream = nil
            }
            let reply = ChunkFetchReply(
                pieces: state.pieces, failure: failure, isUnchecked: state.isUnchecked)
            return (state.onDone.take(), reply, state.direct.take())
        }
        if let direct { direct.receiver.abandon(direct.transfer) }
        onDone?(reply)
    }
}
