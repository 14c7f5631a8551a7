import Core
import NIOCore

/// The read path of a connection: validates each decoded frame and passes it to its stream. A
/// thrown `FrameError` is a protocol violation, and closes the connection.
extension WireConnection {
    func handle(_ event: FrameDecoder.Event) throws(FrameError) {
        switch event {
        case .data(let id, let bytes, let isEnd):
            guard state != .handshaking else { throw .unexpected(.data) }
            try receiveData(id, bytes, isEnd: isEnd)
        case .frame(let header, var payload):
            if state == .handshaking {
                guard header.type == .hello else { throw .unexpected(header.type) }
                try receiveHello(payload)
                return
            }
            switch header.type {
            case .hello, .data: throw .unexpected(header.type)
            case .request: try receiveRequest(header, &payload)
            case .message: try receiveMessage(&payload)
            case .reply: try receiveReply(header, payload)
            case .failure: try receiveFailure(header, &payload)
            case .cancel: try receiveCancel(header)
            case .window: try receiveWindow(header, &payload)
            case .ping: write(.pong, payload: payload)
            case .pong: receivePong(&payload)
            case .goAway: try receiveGoAway()
            }
        }
    }

    private func receiveData(
        _ id: UInt32, _ bytes: ByteBuffer, isEnd: Bool
    ) throws(FrameError) {
        let count = bytes.readableBytes
        guard count <= receiveWindow else { throw .windowExceeded }
        receiveWindow -= count
        guard let stream = streams[id] else {
            // This side has ended the stream, and the peer sent the data before it learned that.
            guard id > 0, id < nextStream else { throw .badStream(id) }
            creditConnection(count)
            return
        }
        guard count <= stream.receiveWindow else { throw .windowExceeded }
        guard !stream.hasReceivedEnd, !isClient || stream.hasReply else { throw .unexpected(.data) }
        stream.receiveWindow -= count
        stream.unconsumedBytes += count
        stream.hasReceivedEnd = isEnd
        lastUsed = lastReceived
        if count > 0 { stream.deliver(.bytes(bytes)) }
        guard isEnd, !stream.isOver.load(ordering: .relaxed) else { return }
        if isClient {
            complete(stream)
        } else {
            stream.deliver(.end)
        }
    }

    private func receiveReply(_ header: FrameHeader, _ payload: ByteBuffer) throws(FrameError) {
        guard isClient, header.stream > 0, header.stream < nextStream else {
            throw .unexpected(.reply)
        }
        guard let stream = streams[header.stream] else { return }
        guard !stream.hasReply else { throw .unexpected(.reply) }
        stream.hasReply = true
        stream.deliver(.reply(payload))
        guard !stream.isOver.load(ordering: .relaxed) else { return }
        if header.isEnd { complete(stream) }
    }

    /// Client: ends a call whose whole response has arrived.
    private func complete(_ stream: WireStream) {
        stream.hasReceivedEnd = true
        finish(stream, nil)
    }

    private func receiveFailure(
        _ header: FrameHeader, _ payload: inout ByteBuffer
    ) throws(FrameError) {
        guard isClient, header.stream > 0, header.stream < nextStream else {
            throw .unexpected(.failure)
        }
        guard let code = payload.readInteger(endianness: .little, as: UInt16.self) else {
            throw .malformed(.failure)
        }
        guard let stream = streams[header.stream] else { return }
        let failure = WireFailure(
            // A newer peer may know more codes.
            WireFailure.Code(rawValue: code) ?? .internalError,
            String(decoding: payload.readableBytesView, as: UTF8.self))
        finish(stream, .remote(failure))
    }

    private func receiveCancel(_ header: FrameHeader) throws(FrameError) {
        guard !isClient, header.stream > 0, header.stream < nextStream else {
            throw .unexpected(.cancel)
        }
        guard let stream = streams[header.stream] else { return }
        finish(stream, .cancelled(mayHaveRun: true))
    }

    private func receiveWindow(
        _ header: FrameHeader, _ payload: inout ByteBuffer
    ) throws(FrameError) {
        guard let bytes = payload.readInteger(endianness: .little, as: UInt32.self),
            payload.readableBytes == 0
        else { throw .malformed(.window) }
        if header.stream == 0 {
            guard sendWindow + Int(bytes) <= Int(UInt32.max) else { throw .malformed(.window) }
            sendWindow += Int(bytes)
            if !sendableStreams.isEmpty { markDirty() }
            return
        }
        guard header.stream < nextStream else { throw .badStream(header.stream) }
        guard let stream = streams[header.stream] else { return }
        guard stream.sendWindow + Int(bytes) <= Int(UInt32.max) else { throw .malformed(.window) }
        stream.sendWindow += Int(bytes)
        scheduleSend(stream)
    }

    private func receiveGoAway() throws(FrameError) {
        guard case .client(let client) = side else { throw .unexpected(.goAway) }
        guard state == .ready else { return }
        state = .draining
        client.onDraining(self)
        closeIfDrained()
    }

    /// Closes a draining connection once it has no open streams. The client closes first, so that
    /// it has read the last response. The server waits `drainedTimeout` for that, then closes.
    func closeIfDrained() {
        guard state == .draining, streams.isEmpty else { return }
        let reason = WireError.connectionLost("the connection was closed cleanly")
        if isClient {
            close(reason)
        } else if handshakeTimer == nil {
            handshakeTimer = eventLoop.assumeIsolated().scheduleTask(in: settings.drainedTimeout) {
                self.close(reason)
            }
        }
    }
}
