import Core
import NIOCore
import Synchronization

/// Verifies the blocks of a span in any order, and puts each in its place. Any thread.
final class SpanAssembler: Sendable {
    private struct State: ~Copyable {
        var cipher: BlockCipher?
        var isPresent: [Bool]
        /// Filled beyond its writer index, so that nothing is readable before all is verified.
        var output: ByteBuffer
    }

    let span: BlockSpan
    private let keepsCiphertext: Bool
    private let length: Int
    private let state: Mutex<State>

    /// - Parameter key: `nil` to keep the ciphertext without verifying it.
    init(_ span: BlockSpan, key: [UInt8]?, keepsCiphertext: Bool) {
        precondition(key != nil || keepsCiphertext)
        self.span = span
        self.keepsCiphertext = keepsCiphertext
        let plainBytes = span.blocks.reduce(0) { $0 + span.plainBytes(ofBlock: $1) }
        length = keepsCiphertext ? Limits.sealedBytes(ofPlain: plainBytes) : plainBytes
        var state = State(
            cipher: nil, isPresent: span.blocks.map { _ in false },
            output: ByteBufferAllocator().buffer(capacity: length))
        if let key { state.cipher = BlockCipher(key: key) }
        self.state = Mutex(state)
    }

    var missingBlocks: [Int] {
        state.withLock { state in zip(span.blocks, state.isPresent).filter { !$1 }.map(\.0) }
    }

    /// The span's whole blocks; `nil` while one is missing.
    var output: ByteBuffer? {
        state.withLock { state in
            guard !state.isPresent.contains(false) else { return nil }
            var output = state.output
            output.moveWriterIndex(to: length)
            return output
        }
    }

    /// Ignores a block that is present or outside the span.
    ///
    /// - Returns: `false` if it fails verification.
    func add(_ block: Int, _ encrypted: UnsafeRawBufferPointer) -> Bool {
        guard span.blocks.contains(block) else { return true }
        let index = block - span.blocks.lowerBound
        let start = index * (keepsCiphertext ? Limits.sealedBlockBytes : Limits.blockBytes)
        let plainBytes = span.plainBytes(ofBlock: block)
        precondition(encrypted.count == plainBytes + BlockCipher.tagBytes)
        let nonce = blockNonce(span.firstBlock + block)
        return state.withLock { state in
            if state.isPresent[index] { return true }
            var output = ByteBuffer()
            swap(&output, &state.output)
            let isGenuine = output.withUnsafeMutableWritableBytes { space in
                let place = UnsafeMutableRawBufferPointer(rebasing: space[start...])
                let isGenuine = state.cipher?.open(
                    encrypted, nonce: nonce,
                    into: UnsafeMutableRawBufferPointer(rebasing: place[..<plainBytes]))
                if keepsCiphertext { place.copyMemory(from: encrypted) }
                return isGenuine ?? true
            }
            swap(&output, &state.output)
            state.isPresent[index] = isGenuine
            return isGenuine
        }
    }
}
