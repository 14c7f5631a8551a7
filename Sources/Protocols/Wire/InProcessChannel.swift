import NIOCore
import Synchronization

/// One end of a connection between two nodes of one process. Buffers are passed by reference.
///
/// Both ends are on one event loop, and flushed buffers arrive in its next task. Nothing can
/// accumulate, so the channel is always writable.
///
/// `@unchecked Sendable`: all mutable state but `isOpen` is confined to `eventLoop`.
final class InProcessChannel: Channel, @unchecked Sendable {
    let eventLoop: any EventLoop
    let allocator: ByteBufferAllocator = ByteBufferAllocator()
    private let isOpen: Atomic<Bool> = Atomic(true)
    private let closePromise: EventLoopPromise<Void>
    private var ownPipeline: ChannelPipeline?
    private var peer: InProcessChannel?
    private var unflushed: [ByteBuffer] = []

    private init(on loop: any EventLoop) {
        eventLoop = loop
        closePromise = loop.makePromise()
        ownPipeline = ChannelPipeline(channel: self)
    }

    static func pair(on loop: any EventLoop) -> (InProcessChannel, InProcessChannel) {
        let first = InProcessChannel(on: loop)
        let second = InProcessChannel(on: loop)
        first.peer = second
        second.peer = first
        return (first, second)
    }

    var pipeline: ChannelPipeline {
        guard let ownPipeline else { preconditionFailure("the initializer sets the pipeline") }
        return ownPipeline
    }

    var isActive: Bool { isOpen.load(ordering: .relaxed) }
    var isWritable: Bool { true }
    var closeFuture: EventLoopFuture<Void> { closePromise.futureResult }
    var localAddress: SocketAddress? { nil }
    var remoteAddress: SocketAddress? { nil }
    var parent: (any Channel)? { nil }
    var _channelCore: any ChannelCore { self }

    func setOption<Option: ChannelOption>(_: Option, value: Option.Value) -> EventLoopFuture<Void> {
        eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
    }

    func getOption<Option: ChannelOption>(_: Option) -> EventLoopFuture<Option.Value> {
        eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
    }

    private func receive(_ buffers: [ByteBuffer]) {
        let operations = pipeline.syncOperations
        for buffer in buffers where isActive { operations.fireChannelRead(NIOAny(buffer)) }
        if isActive { operations.fireChannelReadComplete() }
    }
}

extension InProcessChannel: ChannelCore {
    func write0(_ data: NIOAny, promise: EventLoopPromise<Void>?) {
        if isActive {
            unflushed.append(unwrapData(data, as: ByteBuffer.self))
            promise?.succeed()
        } else {
            promise?.fail(ChannelError.ioOnClosedChannel)
        }
    }

    func flush0() {
        guard let peer, !unflushed.isEmpty else { return }
        let buffers = exchange(&unflushed, with: [])
        eventLoop.execute { peer.receive(buffers) }
    }

    func close0(error: any Error, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard let peer = peer.take() else {
            promise?.fail(ChannelError.alreadyClosed)
            return
        }
        isOpen.store(false, ordering: .relaxed)
        unflushed = []
        promise?.succeed()
        pipeline.fireChannelInactive()
        // Close the other end only after it has received the buffers that were already flushed.
        eventLoop.execute { [self] in
            peer.close0(error: ChannelError.eof, mode: .all, promise: nil)
            removeHandlers(pipeline: pipeline)
            closePromise.succeed()
        }
    }

    func read0() {}
    func channelRead0(_: NIOAny) {}
    func errorCaught0(error: any Error) { close0(error: error, mode: .all, promise: nil) }
    func register0(promise: EventLoopPromise<Void>?) { promise?.succeed() }
    func localAddress0() throws -> SocketAddress { throw ChannelError.operationUnsupported }
    func remoteAddress0() throws -> SocketAddress { throw ChannelError.operationUnsupported }

    func bind0(to: SocketAddress, promise: EventLoopPromise<Void>?) {
        promise?.fail(ChannelError.operationUnsupported)
    }

    func connect0(to: SocketAddress, promise: EventLoopPromise<Void>?) {
        promise?.fail(ChannelError.operationUnsupported)
    }

    func triggerUserOutboundEvent0(_: Any, promise: EventLoopPromise<Void>?) {
        promise?.fail(ChannelError.operationUnsupported)
    }
}
