import NIOCore

/// The frame types of the node protocol. Their numbers are sent on the wire and are never reused.
enum FrameType: UInt8 {
    case hello = 1
    case request = 2
    case reply = 3
    case data = 4
    case failure = 5
    case cancel = 6
    case window = 7
    case ping = 8
    case pong = 9
    case message = 10
    case goAway = 11
}

/// The header of every frame; numbers are little-endian.
///
/// | offset | bytes | field  |                                                        |
/// |-------:|------:|--------|--------------------------------------------------------|
/// |      0 |     4 | length | payload bytes after the header                         |
/// |      4 |     1 | type   | ``FrameType``                                          |
/// |      5 |     1 | flags  | bit 0: the sender's last frame on the stream; others 0 |
/// |      6 |     2 | –      | 0                                                      |
/// |      8 |     4 | stream | 0: the connection itself                               |
struct FrameHeader: Equatable {
    static let endFlag: UInt8 = 1

    var length: Int
    var type: FrameType
    var isEnd: Bool
    var stream: UInt32

    func write(into buffer: inout ByteBuffer) {
        // Pack the fields, because each buffer write has a fixed cost whatever its size.
        let flags = isEnd ? Self.endFlag : 0
        let front = UInt64(UInt32(length)) | UInt64(type.rawValue) << 32 | UInt64(flags) << 40
        buffer.writeMultipleIntegers(front, stream, endianness: .little)
    }

    /// Reads a header. `buffer` must hold at least its 12 bytes.
    static func read(
        from buffer: inout ByteBuffer, lengthMax: Int
    ) throws(FrameError) -> FrameHeader {
        guard
            let (length, type, flags, zero, stream) = buffer.readMultipleIntegers(
                endianness: .little, as: (UInt32, UInt8, UInt8, UInt16, UInt32).self)
        else { preconditionFailure("the caller has twelve bytes") }
        guard let type = FrameType(rawValue: type) else { throw .unknownType(type) }
        guard flags & ~Self.endFlag == 0, zero == 0 else { throw .reservedBits }
        guard Int(length) <= lengthMax else { throw .tooLong(Int(length), max: lengthMax) }
        return FrameHeader(
            length: Int(length), type: type, isEnd: flags & Self.endFlag != 0, stream: stream)
    }
}

/// A protocol violation by the peer, which closes the connection.
enum FrameError: Error, Equatable {
    case badPreface
    case unknownPrefaceVersion(UInt16)
    case unknownType(UInt8)
    case reservedBits
    case tooLong(Int, max: Int)
    case malformed(FrameType)
    case unexpected(FrameType)
    /// The peer sent more than the flow-control window allowed.
    case windowExceeded
    case badStream(UInt32)
}

extension FrameError: CustomStringConvertible {
    var description: String {
        switch self {
        case .badPreface: "invalid connection preface"
        case .unknownPrefaceVersion(let version): "unsupported framing version \(version)"
        case .unknownType(let type): "unknown frame type \(type)"
        case .reservedBits: "reserved bits are set in a frame header"
        case .tooLong(let bytes, let max): "a frame of \(bytes) bytes exceeds the limit of \(max)"
        case .malformed(let type): "malformed frame of type \(type.rawValue)"
        case .unexpected(let type): "unexpected frame of type \(type.rawValue)"
        case .windowExceeded: "flow-control window exceeded"
        case .badStream(let stream): "invalid stream id \(stream)"
        }
    }
}

/// The eight bytes that both sides send first: `DSTW`, the version of the framing, two zero bytes.
enum Preface {
    static let version: UInt16 = 1
    static let byteCount = 8
    private static let magic: [UInt8] = Array("DSTW".utf8)

    static func write(into buffer: inout ByteBuffer) {
        buffer.writeBytes(magic)
        buffer.writeMultipleIntegers(version, UInt16(0), endianness: .little)
    }

    static func check(_ buffer: inout ByteBuffer) throws(FrameError) {
        guard let bytes = buffer.readBytes(length: magic.count), bytes == magic,
            let (version, zero) = buffer.readMultipleIntegers(
                endianness: .little, as: (UInt16, UInt16).self)
        else { throw .badPreface }
        guard version == Self.version else { throw .unknownPrefaceVersion(version) }
        guard zero == 0 else { throw .badPreface }
    }
}
