import Core
import NIOCore
import Synchronization

/// Decrypts consecutive blocks of a chunk as their bytes arrive, in pieces of any size. It retains
/// no piece, and copies only a block that lies across two. Any thread.
final class BlockDecryptor: Sendable {
    private struct State: ~Copyable {
        /// `nil`: blocks are passed on encrypted.
        var cipher: BlockCipher?
        var nextBlock: Int
        var isCorrupt = false
        /// The beginning of `nextBlock`.
        var partial = ByteBuffer()
        var output = ByteBuffer()
    }

    private let span: BlockSpan
    private let blocks: Range<Int>
    private let keepsCiphertext: Bool
    private let state: Mutex<State>

    /// - Parameters:
    ///   - blocks: Of the span's chunk.
    ///   - key: `nil` to collect whole blocks without decrypting or verifying them.
    ///   - keepsCiphertext: Blocks are decrypted only to verify them.
    init(_ blocks: Range<Int>, of span: BlockSpan, key: [UInt8]?, keepsCiphertext: Bool = false) {
        self.keepsCiphertext = keepsCiphertext || key == nil
        self.span = span
        self.blocks = blocks
        var state = State(cipher: nil, nextBlock: blocks.lowerBound)
        if let key { state.cipher = BlockCipher(key: key) }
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
            state.partial = ByteBuffer()
            return (state.nextBlock, isCorrupt)
        }
    }

    /// The blocks before `nextBlock`.
    var output: ByteBuffer { state.withLock { $0.output } }

    private func receive(_ bytes: UnsafeRawBufferPointer, _ state: inout State) {
        var offset = 0
        while offset < bytes.count, state.nextBlock < blocks.upperBound, !state.isCorrupt {
            let sealedBytes = span.plainBytes(ofBlock: state.nextBlock) + BlockCipher.tagBytes
            let count = min(sealedBytes - state.partial.readableBytes, bytes.count - offset)
            let part = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + count])
            offset += count
            if count == sealedBytes {
                append(part, &state)
                continue
            }
            state.partial.reserveCapacity(sealedBytes)
            state.partial.writeBytes(part)
            guard state.partial.readableBytes == sealedBytes else { return }
            do {
                let whole = state.partial
                whole.withUnsafeReadableBytes { append($0, &state) }
            }
            state.partial.clear()
        }
    }

    private func append(_ sealed: UnsafeRawBufferPointer, _ state: inout State) {
        let plainBytes = sealed.count - BlockCipher.tagBytes
        let nonce = blockNonce(span.firstBlock + state.nextBlock)
        var output = ByteBuffer()
        swap(&output, &state.output)
        output.reserveCapacity(
            min(blocks.upperBound * Limits.blockBytes, span.chunkBytes)
                - blocks.lowerBound * Limits.blockBytes)
        var isGenuine: Bool?
        output.writeWithUnsafeMutableBytes(minimumWritableBytes: plainBytes) { space in
            isGenuine = state.cipher?.open(
                sealed, nonce: nonce,
                into: UnsafeMutableRawBufferPointer(rebasing: space[..<plainBytes]))
            if isGenuine == false, Mutation.isOn(.serveUnchecked) { isGenuine = true }
            return isGenuine == true && !keepsCiphertext ? plainBytes : 0
        }
        if keepsCiphertext, isGenuine != false { output.writeBytes(sealed) }
        state.output = output
        if isGenuine == false { state.isCorrupt = true } else { state.nextBlock += 1 }
    }
}
