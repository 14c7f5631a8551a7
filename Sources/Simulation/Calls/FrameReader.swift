import NIOCore

/// Parses the frames in one direction of a connection. It follows the format on Wire's module page
/// and shares no code with Wire. Stream data is skipped, not kept.
struct FrameReader {
    /// The frame types that concern calls. All others are skipped.
    enum Kind: UInt8 {
        case request = 2
        case reply = 3
        case data = 4
        case failure = 5
        case cancel = 6
        case message = 10
    }

    struct Frame: Equatable {
        var kind: Kind
        var stream: UInt32
        /// Whether it is the sender's last frame on the stream.
        var isEnd: Bool
        /// Empty for a `data` frame, which is reported as soon as its header is read.
        var payload: ByteBuffer
    }

    private static let prefaceBytes = 8
    private static let headerBytes = 12

    /// The start of an incomplete frame.
    private var rest = ByteBuffer()
    private var bytesToSkip = prefaceBytes

    mutating func read(_ piece: ByteBuffer, _ found: (Frame) -> Void) {
        if rest.readableBytes == 0 { rest = piece } else { rest.writeImmutableBuffer(piece) }
        while true {
            let skipped = min(bytesToSkip, rest.readableBytes)
            rest.moveReaderIndex(forwardBy: skipped)
            bytesToSkip -= skipped
            guard let stream: UInt32 = field(at: 8), let length: UInt32 = field(at: 0),
                let type: UInt8 = field(at: 4), let flags: UInt8 = field(at: 5)
            else { return }
            if let kind = Kind(rawValue: type) {
                let start = rest.readerIndex + Self.headerBytes
                let kept = kind == .data ? 0 : Int(length)
                guard let payload = rest.getSlice(at: start, length: kept) else { return }
                found(Frame(kind: kind, stream: stream, isEnd: flags & 1 == 1, payload: payload))
            }
            bytesToSkip = Self.headerBytes + Int(length)
        }
    }

    private func field<Value: FixedWidthInteger>(at offset: Int) -> Value? {
        rest.getInteger(at: rest.readerIndex + offset, endianness: .little)
    }
}
