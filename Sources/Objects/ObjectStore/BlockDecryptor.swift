import Core
import NIOCore
import Synchronization

/// Decrypts and verifies consecutive blocks of a replicated chunk for `BodyReader`, as their bytes
/// arrive in pieces of any size. If one copy fails, another can continue from the next block. It
/// neither retains nor copies a piece. Thread-safe.
final class BlockDecryptor: Sendable {
    private struct State: ~Copyable {
        var stream: BlockStream
        var nextBlock: Int
        var isCorrupt = false
        /// The verified blocks. The incomplete `nextBlock` is assembled beyond the writer index.
        var output = ByteBuffer()
    }

    private let span: BlockSpan
    private let blocks: Range<Int>
    private let state: Mutex<State>
    /// Whether it checks the blocks' tags.
    let verifies: Bool

    /// - Parameters:
    ///   - blocks: Block numbers within the span's chunk.
    ///   - key: `nil` to collect whole blocks without decrypting or verifying them.
    ///   - keepsCiphertext: Outputs the ciphertext, and decrypts only to verify it.
    init(_ blocks: Range<Int>, of span: BlockSpan, key: [UInt8]?, keepsCiphertext: Bool = false) {
        self.span = span
        self.blocks = blocks
        verifies = key != nil
        var state = State(
            stream: BlockStream(key: key, keepsCiphertext: keepsCiphertext),
            nextBlock: blocks.lowerBound)
        var length = 0
        for block in blocks {
            length += state.stream.outputBytes(ofPlain: span.plainBytes(ofBlock: block))
        }
        state.output = ByteBufferAllocator().buffer(capacity: length)
        self.state = Mutex(state)
    }

    /// Ignores bytes after the last block, and after a block that fails verification.
    func receive(_ piece: ByteBuffer) {
        state.withLock { state in
            piece.withUnsafeReadableBytes { receive($0, &state) }
        }
    }

    /// Ends the input from one copy. More input must begin with `nextBlock`.
    ///
    /// - Returns: The first block that is missing, and whether it failed verification.
    func endInput() -> (nextBlock: Int, isCorrupt: Bool) {
        state.withLock { state in
            let isCorrupt = state.isCorrupt
            state.isCorrupt = false
            state.stream.offset = 0
            return (state.nextBlock, isCorrupt)
        }
    }

    /// The blocks before `nextBlock`. To be read only after ``endInput()``.
    var output: ByteBuffer { state.withLock { $0.output } }

    private func receive(_ bytes: UnsafeRawBufferPointer, _ state: inout State) {
        var bytes = bytes
        var output = ByteBuffer()
        swap(&output, &state.output)
        defer { swap(&output, &state.output) }
        while !bytes.isEmpty, state.nextBlock < blocks.upperBound, !state.isCorrupt {
            let block = state.nextBlock
            let length = state.stream.outputBytes(ofPlain: span.plainBytes(ofBlock: block))
            let isAuthentic = output.withUnsafeMutableWritableBytes { space in
                state.stream.consume(
                    &bytes, block: block, of: span, into: .init(rebasing: space[..<length]))
            }
            state.isCorrupt = isAuthentic == false
            guard isAuthentic == true else { return }
            output.moveWriterIndex(forwardBy: length)
            state.nextBlock += 1
        }
    }
}
