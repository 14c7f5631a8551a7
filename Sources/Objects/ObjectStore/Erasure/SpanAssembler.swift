import Core
import NIOCore
import Synchronization

/// Assembles a span (a run of a chunk's blocks) from erasure-coded fragments. Blocks arrive in any
/// order, and each is decrypted and verified directly into its position in one buffer. Thread-safe,
/// provided that only one thread at a time adds a given block.
final class SpanAssembler: Sendable {
    let span: BlockSpan
    private let key: [UInt8]?
    private let keepsCiphertext: Bool
    private let isPresent: Mutex<[Bool]>
    /// Filled through `memory`, beyond its writer index. That lets several fragments be decrypted
    /// concurrently, and nothing is readable before all blocks are verified.
    private let buffer: ByteBuffer
    private nonisolated(unsafe) let memory: UnsafeMutableRawBufferPointer

    /// - Parameter key: `nil` to keep the ciphertext without verifying it.
    init(_ span: BlockSpan, key: [UInt8]?, keepsCiphertext: Bool) {
        precondition(key != nil || keepsCiphertext)
        self.span = span
        self.key = key
        self.keepsCiphertext = keepsCiphertext
        let plainBytes = span.blocks.reduce(0) { $0 + span.plainBytes(ofBlock: $1) }
        let length = keepsCiphertext ? Limits.encryptedBytes(ofPlain: plainBytes) : plainBytes
        var buffer = ByteBufferAllocator().buffer(capacity: length)
        memory = buffer.withUnsafeMutableWritableBytes { .init(rebasing: $0[..<length]) }
        self.buffer = buffer
        isPresent = Mutex(span.blocks.map { _ in false })
    }

    /// Whether it checks the blocks' tags.
    var verifies: Bool { key != nil }

    var missingBlocks: [Int] {
        isPresent.withLock { zip(span.blocks, $0).filter { !$1 }.map(\.0) }
    }

    /// The span's whole blocks; `nil` while one is missing.
    var output: ByteBuffer? {
        guard !isPresent.withLock({ $0.contains(false) }) else { return nil }
        var output = buffer
        output.moveWriterIndex(to: memory.count)
        return output
    }

    func makeStream() -> BlockStream { BlockStream(key: key, keepsCiphertext: keepsCiphertext) }

    func lacks(_ block: Int) -> Bool {
        span.blocks.contains(block) && !isPresent.withLock { $0[block - span.blocks.lowerBound] }
    }

    /// Consumes `input` up to the end of a block that it ``lacks(_:)``.
    ///
    /// - Returns: Whether the block is authentic; `nil` while it is incomplete.
    func add(
        _ block: Int, from input: inout UnsafeRawBufferPointer, by stream: inout BlockStream
    ) -> Bool? {
        let index = block - span.blocks.lowerBound
        let start = index * stream.outputBytes(ofPlain: Limits.blockBytes)
        let end = start + stream.outputBytes(ofPlain: span.plainBytes(ofBlock: block))
        let isAuthentic = stream.consume(
            &input, block: block, of: span, into: .init(rebasing: memory[start..<end]))
        if isAuthentic == true { isPresent.withLock { $0[index] = true } }
        return isAuthentic
    }

    /// Adds the consecutive blocks that the pieces make up, and ignores those that are present or
    /// outside the span.
    ///
    /// - Returns: `false` if one fails verification.
    func add(from first: Int, _ pieces: [ByteBuffer], by stream: inout BlockStream) -> Bool {
        var block = first
        var skipped = 0
        for var piece in pieces {
            while piece.readableBytes > 0, block < span.blocks.upperBound {
                guard lacks(block) else {
                    let count = min(piece.readableBytes, Limits.encryptedBlockBytes - skipped)
                    piece.moveReaderIndex(forwardBy: count)
                    skipped = (skipped + count) % Limits.encryptedBlockBytes
                    if skipped == 0 { block += 1 }
                    continue
                }
                var isAuthentic: Bool?
                piece.readWithUnsafeReadableBytes { bytes in
                    var rest = bytes
                    isAuthentic = add(block, from: &rest, by: &stream)
                    return bytes.count - rest.count
                }
                if isAuthentic == false { return false }
                if isAuthentic == true { block += 1 }
            }
        }
        return true
    }
}
