import NIOCore

/// Splits a connection's incoming bytes into frames. A DATA payload is passed on in pieces as it
/// arrives, without reassembly.
///
/// Payloads are copied unless the caller asks for slices, and the decoder retains no input. The TLS
/// handler reuses one read buffer, which grows to the largest burst. Retaining even a small slice
/// of it would make the next read copy the whole buffer (copy-on-write).
struct FrameDecoder {
    enum Event: Equatable {
        case frame(FrameHeader, ByteBuffer)
        /// A piece of a DATA frame. `isEnd` is set on the last piece of the stream's last frame.
        case data(stream: UInt32, ByteBuffer, isEnd: Bool)
    }

    /// The largest payload accepted for frames other than DATA.
    var lengthMax = WireLimits.helloBytesMax
    /// Whether the input's memory is never reused, so that DATA payloads need no copy.
    var ownsInput = false
    private var expectsPreface = true
    /// The input that has not been decoded yet.
    private var input = ByteBuffer()
    /// The start of a preface, header or payload that has not fully arrived.
    private var partial = ByteBuffer()
    /// The header of the frame in `partial`, once it is complete.
    private var partialHeader: FrameHeader?
    /// The DATA frame in progress. Its `length` counts the bytes that are still to come.
    private var data: FrameHeader?

    mutating func feed(_ bytes: ByteBuffer) {
        if input.readableBytes == 0 {
            input = bytes
        } else {
            var bytes = bytes
            input.writeBuffer(&bytes)
        }
    }

    /// - Parameter lends: Whether DATA of this stream is returned as a slice of the input.
    /// - Returns: `nil` if more input is needed.
    mutating func next(lends: (UInt32) -> Bool = { _ in false }) throws(FrameError) -> Event? {
        if let event = try nextEvent(lends) { return event }
        input = ByteBuffer()
        return nil
    }

    /// - Returns: `nil` when all of the input is used up.
    private mutating func nextEvent(_ lends: (UInt32) -> Bool) throws(FrameError) -> Event? {
        if expectsPreface {
            guard var preface = take(Preface.byteCount) else { return nil }
            try Preface.check(&preface)
            expectsPreface = false
        }
        if data == nil {
            guard let header = try nextHeader() else { return nil }
            if header.type != .data {
                guard let payload = takePayload(header.length) else { return nil }
                partialHeader = nil
                return .frame(header, payload)
            }
            partialHeader = nil
            data = header
        }
        return nextData(lends)
    }

    private mutating func nextHeader() throws(FrameError) -> FrameHeader? {
        if let partialHeader { return partialHeader }
        guard var bytes = take(WireLimits.frameHeaderBytes) else { return nil }
        // The type is checked by `read`; DATA is bounded by the windows, not by the length.
        let isData = bytes.getInteger(at: bytes.readerIndex + 4) == FrameType.data.rawValue
        let header = try FrameHeader.read(
            from: &bytes, lengthMax: isData ? Int(UInt32.max) : lengthMax)
        partialHeader = header
        return header
    }

    private mutating func nextData(_ lends: (UInt32) -> Bool) -> Event? {
        guard var header = data else { return nil }
        let count = min(header.length, input.readableBytes)
        guard count > 0 || header.length == 0 else { return nil }
        guard let bytes = input.readSlice(length: count) else { return nil }
        header.length -= count
        data = header.length == 0 ? nil : header
        return .data(
            stream: header.stream,
            ownsInput || lends(header.stream) ? bytes : ByteBuffer(buffer: bytes),
            isEnd: header.isEnd && header.length == 0)
    }

    private mutating func takePayload(_ count: Int) -> ByteBuffer? {
        if partial.readableBytes == 0, let bytes = input.readSlice(length: count) {
            return ByteBuffer(buffer: bytes)
        }
        return take(count)
    }

    /// Returns exactly `count` bytes. If fewer are available, saves them in `partial` and returns
    /// `nil`.
    private mutating func take(_ count: Int) -> ByteBuffer? {
        if partial.readableBytes == 0, input.readableBytes >= count {
            return input.readSlice(length: count)
        }
        let missing = count - partial.readableBytes
        if var piece = input.readSlice(length: min(missing, input.readableBytes)) {
            partial.writeBuffer(&piece)
        }
        guard partial.readableBytes == count else { return nil }
        defer { partial = ByteBuffer() }
        return partial
    }
}
