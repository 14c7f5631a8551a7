import NIOCore

/// The write path of a connection. It batches frames into one flush, shares the socket among
/// streams round-robin, and returns flow-control credit to the peer in WINDOW frames.
extension WireConnection {
    // MARK: Frames

    /// Queues a frame for the next flush.
    ///
    /// - Parameter head: Writes the fixed fields, `headBytes` in all, that precede the payload.
    func write(
        _ type: FrameType, stream: UInt32 = 0, isEnd: Bool = false, headBytes: Int = 0,
        payload: ByteBuffer = ByteBuffer(), head: (inout ByteBuffer) -> Void = { _ in }
    ) {
        guard state != .closed, let context else { return }
        let length = headBytes + payload.readableBytes
        let isCopied = payload.readableBytes <= WireLimits.coalesceBytesMax
        allocateOutput(bytes: WireLimits.frameHeaderBytes + (isCopied ? length : headBytes))
        FrameHeader(length: length, type: type, isEnd: isEnd, stream: stream).write(into: &out)
        head(&out)
        if isCopied {
            out.writeImmutableBuffer(payload)
        } else {
            writeOut(context)
            context.write(wrapOutboundOut(payload), promise: nil)
        }
        markDirty()
    }

    /// Allocates the buffer in one step. An empty one would grow with each field of the first
    /// frame.
    private func allocateOutput(bytes: Int) {
        if out.capacity == 0 { out = ByteBufferAllocator().buffer(capacity: bytes) }
    }

    private func writeOut(_ context: ChannelHandlerContext) {
        guard out.readableBytes > 0 else { return }
        context.write(wrapOutboundOut(out), promise: nil)
        out = ByteBuffer()
    }

    /// Requests a flush: at the end of the read in progress, or else once in this iteration of the
    /// event loop.
    func markDirty() {
        isDirty = true
        guard !isReading, !isFlushing, !isFlushScheduled else { return }
        isFlushScheduled = true
        eventLoop.execute {
            self.isFlushScheduled = false
            if self.isDirty { self.flush() }
        }
    }

    func flush() {
        guard let context, state != .closed, !isFlushing else { return }
        isFlushing = true
        let hasMore = pump(context)
        isDirty = false
        writeOut(context)
        context.flush()
        isFlushing = false
        if hasMore || isDirty { markDirty() }
    }

    /// Whether more than ``WireLimits/socketBytesMax`` is waiting for the socket, which means that
    /// the peer is not reading.
    var isSocketFull: Bool {
        guard let context, !context.channel.isWritable else { return false }
        let waiting = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
        return waiting ?? 0 > WireLimits.socketBytesMax
    }

    // MARK: Data

    /// Adds the stream to `sendableStreams` if it has data or an END to send.
    func scheduleSend(_ stream: WireStream) {
        guard !stream.isScheduledToSend, stream.isHeadSent, !stream.hasEndSent else { return }
        guard !stream.sendQueue.isEmpty || stream.hasEndQueued else { return }
        stream.isScheduledToSend = true
        sendableStreams.append(stream)
        markDirty()
    }

    /// Sends queued data, one frame per stream in turn, as far as the windows and the socket allow.
    ///
    /// - Returns: `true` if it stopped only to yield the event loop, and more may be ready to send.
    private func pump(_ context: ChannelHandlerContext) -> Bool {
        var budget = WireLimits.pumpBytesMax
        while state != .closed, context.channel.isWritable, let stream = sendableStreams.popFirst()
        {
            stream.isScheduledToSend = false
            guard !stream.isOver.load(ordering: .relaxed) else { continue }
            let count = min(stream.sendWindow, sendWindow, WireLimits.dataFrameBytesMax)
            if count <= 0, !stream.sendQueue.isEmpty {
                // A stream that has used up its own window leaves the queue until a WINDOW frame
                // arrives. If the connection's window is used up, it stays first in line.
                if stream.sendWindow <= 0 { continue }
                stream.isScheduledToSend = true
                sendableStreams.prepend(stream)
                return false
            }
            budget -= sendData(of: stream, upTo: count)
            if budget <= 0 { return !sendableStreams.isEmpty }
        }
        return false
    }

    private func sendData(of stream: WireStream, upTo count: Int) -> Int {
        let piece = stream.dequeue(upTo: count)
        let sent = piece.readableBytes
        stream.sendWindow -= sent
        sendWindow -= sent
        stream.hasEndSent = stream.sendQueue.isEmpty && stream.hasEndQueued
        write(.data, stream: stream.id, isEnd: stream.hasEndSent, payload: piece)
        stream.sent(sent)
        if stream.hasEndSent {
            if !isClient { finish(stream, nil) }
        } else {
            scheduleSend(stream)
        }
        return sent
    }

    // MARK: Flow-control credit

    /// Credits bytes that the reader has finished with to the connection's window, and to the
    /// stream's unless the peer needs no more credit for it.
    func consumed(_ bytes: Int, of stream: WireStream) {
        precondition(
            bytes >= 0 && bytes <= stream.unconsumedBytes, "received bytes are consumed only once")
        stream.unconsumedBytes -= bytes
        creditConnection(bytes)
        guard !stream.hasReceivedEnd, stream.bodyBytesMax > settings.streamWindowBytes else {
            return
        }
        stream.pendingCreditBytes += bytes
        if stream.pendingCreditBytes >= settings.streamWindowBytes / 4 {
            writeWindow(stream.pendingCreditBytes, stream: stream.id)
            stream.receiveWindow += stream.pendingCreditBytes
            stream.pendingCreditBytes = 0
        }
    }

    /// Credits the connection's window. Credit is sent in batches of at least a quarter of it.
    func creditConnection(_ bytes: Int) {
        pendingCreditBytes += bytes
        if pendingCreditBytes >= settings.connectionWindowBytes / 4 {
            writeWindow(pendingCreditBytes, stream: 0)
            receiveWindow += pendingCreditBytes
            pendingCreditBytes = 0
        }
    }

    private func writeWindow(_ bytes: Int, stream: UInt32) {
        write(.window, stream: stream, headBytes: 4) {
            $0.writeInteger(UInt32(bytes), endianness: .little)
        }
    }
}
