/// Consumes bytes from the front, with bounds checks.
struct ByteCursor {
    private(set) var rest: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

    /// The index of the next byte in the underlying array.
    var offset: Int { rest.startIndex }

    mutating func byte() throws -> UInt8 {
        guard let byte = rest.popFirst() else { throw VolumeFault("unexpected end of data") }
        return byte
    }

    mutating func take(_ count: Int) throws -> ArraySlice<UInt8> {
        guard count >= 0, count <= rest.count else { throw VolumeFault("unexpected end of data") }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    mutating func bigEndian(_ count: Int) throws -> Int {
        try take(count).reduce(0) { $0 << 8 | Int($1) }
    }

    mutating func littleEndian(_ count: Int) throws -> Int {
        try take(count).reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    /// LEB128, of up to 49 bits.
    mutating func varint() throws -> Int {
        var value = 0
        for group in 0..<7 {
            let byte = try byte()
            value |= Int(byte & 0x7F) << (7 * group)
            if byte < 0x80 { return value }
        }
        throw VolumeFault.invalid("varint")
    }

    mutating func zigzag() throws -> Int {
        let value = try varint()
        return value >> 1 ^ -(value & 1)
    }
}

extension Collection<UInt8> {
    var text: String { String(decoding: self, as: UTF8.self) }
}
