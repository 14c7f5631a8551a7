import Core
import Foundation
import NIOCore

/// Generates bytes that depend on a call's id and their offset, so that a lost, repeated or swapped
/// piece is detected.
enum WireContent {
    /// Its length is prime, so that no piece size divides it.
    private static let pattern: [UInt8] = {
        var random = SeededRandom(seed: 1)
        return (0..<65_521).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }()

    static func bytes(of id: UInt64, _ range: Range<Int>) -> ByteBuffer {
        var bytes = ByteBuffer()
        bytes.reserveCapacity(range.count)
        forPieces(of: id, range) { _, piece in bytes.writeBytes(piece) }
        return bytes
    }

    /// Whether these are the bytes from `start` on.
    static func matches(_ bytes: ByteBuffer, of id: UInt64, from start: Int) -> Bool {
        bytes.withUnsafeReadableBytes { raw in
            guard let base = raw.baseAddress else { return true }
            var isSame = true
            forPieces(of: id, start..<start + raw.count) { offset, piece in
                guard let wanted = piece.baseAddress else { return }
                isSame = isSame && memcmp(base + offset - start, wanted, piece.count) == 0
            }
            return isSame
        }
    }

    private static func forPieces(
        of id: UInt64, _ range: Range<Int>,
        _ body: (_ offset: Int, UnsafeRawBufferPointer) -> Void
    ) {
        let first = Int(id % UInt64(pattern.count)) * 31
        pattern.withUnsafeBytes { pattern in
            var offset = range.lowerBound
            while offset < range.upperBound {
                let place = (first + offset) % pattern.count
                let count = min(range.upperBound - offset, pattern.count - place)
                body(offset, UnsafeRawBufferPointer(rebasing: pattern[place..<place + count]))
                offset += count
            }
        }
    }
}
