/// Bytes with random access: a file, or a decoded view of other such bytes.
protocol ByteRanges {
    var count: Int { get }

    /// At least one byte from the start of a range that is in bounds and not empty.
    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8>
}

extension ByteRanges {
    func read(_ length: Int, at offset: Int) throws -> ArraySlice<UInt8> {
        let end = offset + length
        guard offset >= 0, length >= 0, end <= count else {
            throw VolumeFault("unexpected end of data")
        }
        var bytes = length == 0 ? [] : try prefix(of: offset..<end)
        while bytes.count < length { bytes += try prefix(of: offset + bytes.count..<end) }
        return bytes
    }

    func cursor(at offset: Int, upTo length: Int) throws -> ByteCursor {
        ByteCursor(try read(Swift.min(length, count - offset), at: offset))
    }
}

extension [UInt8]: ByteRanges {
    func prefix(of range: Range<Int>) -> ArraySlice<UInt8> { self[range] }
}

struct ByteSection: ByteRanges {
    let whole: any ByteRanges
    let start: Int
    let count: Int

    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8> {
        try whole.read(range.count, at: start + range.lowerBound)
    }
}
