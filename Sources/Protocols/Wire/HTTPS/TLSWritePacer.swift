import DequeModule
import NIOCore

/// Passes plaintext to the TLS handler in slices, and only while the socket is writable.
///
/// NIOSSL encrypts a whole flush into one buffer and keeps that capacity for the life of the
/// connection. Without pacing, a slow reader would hold a second copy of its response, outside the
/// gateway's memory budget, and an idle connection a buffer as large as its largest response.
final class TLSWritePacer: ChannelDuplexHandler, NIOOutboundByteBufferingChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// With the overhead of its records, a slice fits a buffer of 64 KiB.
    static let sliceBytes = 60 << 10
    static let waterMark = ChannelOptions.Types.WriteBufferWaterMark(low: 32 << 10, high: 64 << 10)

    /// Plaintext that has not been passed on yet. Backpressure bounds it, because the channel is
    /// not writable while flushed bytes wait here.
    private var writes: Deque<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)> = []
    private(set) var outboundBufferedBytes = 0
    private var isDraining = false
    private var hasWritabilityChanged = false
    /// A half-close that waits for `writes`.
    private var outputClose: EventLoopPromise<Void>?

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard context.channel.isActive, outputClose == nil else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        let bytes = unwrapOutboundIn(data)
        outboundBufferedBytes += bytes.readableBytes
        writes.append((bytes, promise))
    }

    func flush(context: ChannelHandlerContext) { drain(context) }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        hasWritabilityChanged = true
        drain(context)
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode == .output, !writes.isEmpty else {
            return context.close(mode: mode, promise: promise)
        }
        let close = outputClose ?? context.eventLoop.makePromise()
        close.futureResult.cascade(to: promise)
        outputClose = close
        drain(context)
    }

    func channelInactive(context: ChannelHandlerContext) {
        outboundBufferedBytes = 0
        while let write = writes.popFirst() { write.promise?.fail(ChannelError.ioOnClosedChannel) }
        outputClose.take()?.fail(ChannelError.ioOnClosedChannel)
        context.fireChannelInactive()
    }

    /// Sends slices while the socket is writable. A change of writability is reported only
    /// afterwards: if notified between two slices, writers would add a whole buffer for each slice
    /// sent.
    private func drain(_ context: ChannelHandlerContext) {
        guard !isDraining else { return }
        isDraining = true
        while !writes.isEmpty, context.channel.isWritable { sendSlice(context) }
        isDraining = false
        if writes.isEmpty, let close = outputClose.take() {
            context.close(mode: .output, promise: close)
        }
        if hasWritabilityChanged {
            hasWritabilityChanged = false
            context.fireChannelWritabilityChanged()
        }
    }

    private func sendSlice(_ context: ChannelHandlerContext) {
        var space = Self.sliceBytes
        while space > 0, var write = writes.popFirst() {
            if write.bytes.readableBytes > space, let slice = write.bytes.readSlice(length: space) {
                writes.prepend(write)
                write = (slice, nil)
            }
            space -= write.bytes.readableBytes
            outboundBufferedBytes -= write.bytes.readableBytes
            context.write(wrapOutboundOut(write.bytes), promise: write.promise)
        }
        context.flush()
    }
}
