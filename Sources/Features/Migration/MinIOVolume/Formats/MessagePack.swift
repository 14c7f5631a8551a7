/// One MessagePack value, decoded on demand. Go writes empty strings and collections as nil.
struct MessagePack {
    /// The start of a value. The count is that of the bytes, elements or pairs that follow.
    enum Token {
        case null
        /// Also a boolean.
        case integer(Int)
        case bytes(Int)
        case array(Int)
        case map(Int)
        /// A float, or an extension with its type byte.
        case opaque(Int)
    }

    /// A map with string keys. An absent field reads as nil.
    struct Fields {
        let pairs: [(name: ArraySlice<UInt8>, value: MessagePack)]

        subscript(name: String) -> MessagePack {
            let name = name.utf8
            return pairs.first { $0.name.count == name.count && $0.name.elementsEqual(name) }?.value
                ?? MessagePack([0xC0])
        }
    }

    private let start: ByteCursor

    init(_ bytes: ArraySlice<UInt8>) { start = ByteCursor(bytes) }

    /// With their positions in the array that they were read from.
    var encoded: ArraySlice<UInt8> { start.rest }
    var isNull: Bool { start.rest.first == 0xC0 }
    var isTrue: Bool { start.rest.first == 0xC3 }

    func integer(in range: ClosedRange<Int> = .min ... .max) throws -> Int {
        var cursor = start
        guard case .integer(let value) = try cursor.token(), range.contains(value) else {
            throw VolumeFault.invalid("number")
        }
        return value
    }

    func bytes() throws -> ArraySlice<UInt8> {
        var cursor = start
        return isNull ? [] : try cursor.take(cursor.byteCount())
    }

    func elements() throws -> [MessagePack] {
        if isNull { return [] }
        var cursor = start
        guard case .array(let count) = try cursor.token(), count <= VolumeLimits.elements else {
            throw VolumeFault.invalid("array")
        }
        return try (0..<count).map { _ in try cursor.value() }
    }

    func fields() throws -> Fields {
        if isNull { return Fields(pairs: []) }
        var cursor = start
        let count = try cursor.pairCount()
        return Fields(
            pairs: try (0..<count).map { _ in
                (try cursor.take(cursor.byteCount()), try cursor.value())
            })
    }

    /// Extension 5 of Go's msgp, as nanoseconds since 1970. 0 if it is out of range.
    func time() throws -> Int {
        var cursor = start
        guard case .opaque(13) = try cursor.token(), try cursor.byte() == 5 else {
            throw VolumeFault.invalid("time")
        }
        let (seconds, nanoseconds) = (try cursor.bigEndian(8), try cursor.bigEndian(4))
        return (0..<1 << 33).contains(seconds) ? seconds * 1_000_000_000 + nanoseconds : 0
    }
}

extension ByteCursor {
    /// Skips the next value without recursion, and returns it.
    mutating func value() throws -> MessagePack {
        let start = rest
        var pending = 1
        while pending > 0 {
            pending -= 1
            switch try token() {
            case .null, .integer: break
            case .bytes(let count), .opaque(let count): _ = try take(count)
            case .array(let count): pending += count
            case .map(let count): pending += 2 * count
            }
        }
        return MessagePack(start[..<offset])
    }

    /// Consumes the header of a string or binary value.
    mutating func byteCount() throws -> Int {
        guard case .bytes(let count) = try token() else { throw VolumeFault.invalid("string") }
        return count
    }

    /// Consumes the header of a map.
    mutating func pairCount() throws -> Int {
        guard case .map(let count) = try token(), count <= VolumeLimits.elements else {
            throw VolumeFault.invalid("map")
        }
        return count
    }

    fileprivate mutating func token() throws -> MessagePack.Token {
        let tag = Int(try byte())
        switch tag {
        case 0x00...0x7F: return .integer(tag)
        case 0x80...0x8F: return .map(tag - 0x80)
        case 0x90...0x9F: return .array(tag - 0x90)
        case 0xA0...0xBF: return .bytes(tag - 0xA0)
        case 0xC0: return .null
        case 0xC2...0xC3: return .integer(tag - 0xC2)
        case 0xC4...0xC6: return .bytes(try bigEndian(1 << (tag - 0xC4)))
        case 0xC7...0xC9: return .opaque(try bigEndian(1 << (tag - 0xC7)) + 1)
        case 0xCA...0xCB: return .opaque(4 << (tag - 0xCA))
        case 0xCC...0xCF: return .integer(try bigEndian(1 << (tag - 0xCC)))
        case 0xD0...0xD3:
            let width = 1 << (tag - 0xD0)
            return .integer((try bigEndian(width) << (64 - 8 * width)) >> (64 - 8 * width))
        case 0xD4...0xD8: return .opaque(1 << (tag - 0xD4) + 1)
        case 0xD9...0xDB: return .bytes(try bigEndian(1 << (tag - 0xD9)))
        case 0xDC...0xDD: return .array(try bigEndian(2 << (tag - 0xDC)))
        case 0xDE...0xDF: return .map(try bigEndian(2 << (tag - 0xDE)))
        case 0xE0...0xFF: return .integer(tag - 0x100)
        default: throw VolumeFault.invalid("MessagePack tag")
        }
    }
}
