import Core

/// Incremental AES-GCM decryption of a chunk's blocks. Each block is its ciphertext followed by a
/// tag, and arrives in network pieces of any size. The output is written directly to its final
/// buffer.
struct BlockStream: ~Copyable {
    private var cipher: BlockCipher?
    private let keepsCiphertext: Bool
    private var tag: SIMD16<UInt8> = .zero
    /// Encrypted bytes of the current block that have arrived.
    var offset: Int = 0

    /// - Parameters:
    ///   - key: `nil` to collect the ciphertext without verifying it.
    ///   - keepsCiphertext: Outputs the ciphertext, and decrypts only to verify it.
    init(key: [UInt8]?, keepsCiphertext: Bool) {
        if let key { cipher = BlockCipher(key: key) }
        self.keepsCiphertext = keepsCiphertext || key == nil
    }

    /// Bytes that a block takes in the output.
    func outputBytes(ofPlain plainBytes: Int) -> Int {
        plainBytes + (keepsCiphertext ? BlockCipher.tagBytes : 0)
    }

    /// Consumes `input` up to the end of the block.
    ///
    /// - Parameter place: The block's output, ``outputBytes(ofPlain:)`` long. It must keep its
    ///   content between calls for the same block, and must not be read before the block is
    ///   verified.
    /// - Returns: Whether the block is authentic; `nil` while it is incomplete. Without a key
    ///   nothing is verified, and every complete block yields `true`.
    mutating func consume(
        _ input: inout UnsafeRawBufferPointer, block: Int, of span: BlockSpan,
        into place: UnsafeMutableRawBufferPointer
    ) -> Bool? {
        let plainBytes = span.plainBytes(ofBlock: block)
        let start = offset
        let end = min(offset + input.count, plainBytes + BlockCipher.tagBytes)
        let piece = UnsafeRawBufferPointer(rebasing: input[..<(end - start)])
        input = UnsafeRawBufferPointer(rebasing: input[piece.count...])
        if start == 0 { cipher?.begin(nonce: blockNonce(span.firstBlock + block), encrypts: false) }
        if start < plainBytes {
            let text = start..<min(end, plainBytes)
            cipher?.update(
                UnsafeRawBufferPointer(rebasing: piece[..<text.count]),
                into: UnsafeMutableRawBufferPointer(rebasing: place[text]))
        }
        for index in stride(from: max(start, plainBytes), to: end, by: 1) {
            tag[index - plainBytes] = piece[index - start]
        }
        if keepsCiphertext {
            UnsafeMutableRawBufferPointer(rebasing: place[start..<end]).copyMemory(from: piece)
        }
        offset = end < plainBytes + BlockCipher.tagBytes ? end : 0
        guard end == plainBytes + BlockCipher.tagBytes else { return nil }
        let received = tag
        let isAuthentic = withUnsafeBytes(of: received) { cipher?.endDecryption(tag: $0) }
        // The mutation is a test hook, and is constant `false` in shipped binaries.
        return isAuthentic ?? true || Mutation.isOnForTest(.serveUnchecked)
    }
}
