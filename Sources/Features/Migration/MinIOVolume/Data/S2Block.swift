/// The block format of Snappy, and of S2, which adds copies that repeat the last distance.
struct S2Block {
    private let input: UnsafeRawBufferPointer
    private let output: UnsafeMutableRawBufferPointer
    private var consumed = 0
    private var produced = 0
    private var distance = 0

    private static var damage: VolumeFault { .invalid("compressed block") }

    static func decode(_ bytes: ArraySlice<UInt8>) throws -> [UInt8] {
        var cursor = ByteCursor(bytes)
        let length = try cursor.varint()
        guard length <= VolumeLimits.compressedBlockBytes else { throw damage }
        var output = [UInt8](repeating: 0, count: length)
        try cursor.rest.withUnsafeBytes { input in
            try output.withUnsafeMutableBytes { output in
                var block = S2Block(input: input, output: output)
                while block.consumed < input.count { try block.decodeElement() }
                guard block.produced == length else { throw damage }
            }
        }
        return output
    }

    private mutating func decodeElement() throws {
        let tag = try number(1)
        let code = tag >> 2
        switch tag & 3 {
        case 0:
            let length = (code < 60 ? code : try number(code - 59)) + 1
            guard length <= input.count - consumed else { throw Self.damage }
            try append(.init(rebasing: input[consumed..<consumed + length]))
            consumed += length
        case 1:
            let stated = try (tag >> 5) << 8 | number(1)
            var length = code & 7
            if stated != 0 {
                distance = stated
            } else if length > 4 {
                length = try number(length - 4) + max(4, 1 << (8 * (length - 5)))
            }
            try copy(length + 4)
        default:
            distance = try number(tag & 3 == 2 ? 2 : 4)
            try copy(code + 1)
        }
    }

    @inline(__always) private mutating func number(_ width: Int) throws -> Int {
        guard width <= input.count - consumed else { throw Self.damage }
        var value = 0
        for index in 0..<width { value |= Int(input[consumed + index]) &<< (8 * index) }
        consumed += width
        return value
    }

    /// A copy that overlaps its source repeats a pattern, which doubles with each step.
    private mutating func copy(_ length: Int) throws {
        guard distance > 0, distance <= produced else { throw Self.damage }
        let (start, end) = (produced - distance, produced + length)
        while produced < end {
            try append(.init(rebasing: output[start..<min(produced, start + end - produced)]))
        }
    }

    @inline(__always) private mutating func append(_ bytes: UnsafeRawBufferPointer) throws {
        guard bytes.count <= output.count - produced else { throw Self.damage }
        UnsafeMutableRawBufferPointer(rebasing: output[produced...]).copyMemory(from: bytes)
        produced += bytes.count
    }
}
