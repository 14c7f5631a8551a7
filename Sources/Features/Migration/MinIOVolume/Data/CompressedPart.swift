import Core

/// The content of an S2 or Snappy stream: frames of a type, a 24-bit length, a CRC and a block.
final class CompressedPart: ByteRanges {
    static let schemes = ["klauspost/compress/s2", "golang/snappy/LZ77"]

    /// The start of a frame.
    private struct Position {
        var stored = 0
        var content = 0
    }

    let count: Int
    private let stored: any ByteRanges
    private let index: [UInt8]
    private var next = Position()
    /// The content that ends at ``next``.
    private var block: ArraySlice<UInt8> = []

    /// - Parameter index: S2's seek table without its framing. Only large parts have one.
    init(_ stored: any ByteRanges, count: Int, index: [UInt8]) {
        (self.stored, self.count, self.index) = (stored, count, index)
    }

    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8> {
        let offset = range.lowerBound
        if offset < next.content - block.count || offset > next.content {
            (next, block) = (try frame(before: offset), [])
        }
        while next.content <= offset { try readFrame() }
        return block.suffix(next.content - offset).prefix(range.count)
    }

    private func readFrame() throws {
        block = []
        var header = ByteCursor(try stored.read(4, at: next.stored))
        let (type, length) = (try header.byte(), try header.littleEndian(3))
        // The other types are the stream's signature, padding and indexes.
        if type < 0x80 {
            guard type <= 1 else { throw VolumeFault.invalid("compressed frame") }
            var frame = ByteCursor(try stored.read(length, at: next.stored + 4))
            let expected = try frame.littleEndian(4)
            let content = type == 0 ? try S2Block.decode(frame.rest)[...] : frame.rest
            let crc = content.withUnsafeBytes { CRC32C.of($0) }
            let masked: UInt32 = (crc >> 15 | crc << 17) &+ 0xA282_EAD8
            guard masked == expected, next.content + content.count <= count else {
                throw VolumeFault.invalid("compressed frame")
            }
            block = content
        }
        next = Position(stored: next.stored + 4 + length, content: next.content + block.count)
    }

    /// The table has the frames' content offsets, and then their stored ones, each as its
    /// difference from a prediction.
    private func frame(before offset: Int) throws -> Position {
        var table = ByteCursor(index[...])
        // Some releases gave a small part the table of another part.
        guard !index.isEmpty, try table.zigzag() == count else { return Position() }
        _ = try table.zigzag()
        let (blockSize, entries) = (try table.zigzag(), try table.zigzag())
        let isIrregular = try table.byte() != 0
        guard (0...1 << 16).contains(entries) else { throw VolumeFault.invalid("seek table") }
        var starts: [Int] = []
        for _ in 0..<entries {
            let predicted = starts.last.map { $0 + blockSize } ?? 0
            let start = predicted + (isIrregular ? try table.zigzag() : 0)
            guard (0...count).contains(start) else { throw VolumeFault.invalid("seek table") }
            starts.append(start)
        }
        var (found, step) = (Position(), 0)
        for (entry, start) in starts.prefix(while: { $0 <= offset }).enumerated() {
            let error = try table.zigzag()
            found = Position(stored: found.stored + step + error, content: start)
            step = entry == 0 ? blockSize / 2 : step + error / 2
            guard (0...stored.count).contains(found.stored) else {
                throw VolumeFault.invalid("seek table")
            }
        }
        return found
    }
}
