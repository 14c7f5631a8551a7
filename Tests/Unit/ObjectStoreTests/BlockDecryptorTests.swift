import Core
import Messages
import NIOCore
import Testing

@testable import ObjectStore

@Suite struct BlockDecryptorTests {
    private let key = [UInt8](repeating: 9, count: BlockCipher.keyBytes)
    private let plain = pattern(2 * Limits.blockBytes + 100)
    private let span: BlockSpan
    private var encrypted: [UInt8] = []

    init() throws {
        span = BlockSpan(
            chunk: try #require(ChunkID(bytes: [UInt8](repeating: 0, count: 16))),
            chunkBytes: plain.count, key: ProtoWrappedKey(), firstBlock: 128, blocks: 0..<3,
            skippedBytes: 0, takenBytes: plain.count)
        var cipher = BlockCipher(key: key)
        for block in span.blocks {
            let bytes = plain.dropFirst(block * Limits.blockBytes).prefix(Limits.blockBytes)
            encrypted += cipher.encrypt(Array(bytes), nonce: blockNonce(128 + block))
        }
    }

    private func feed(_ bytes: [UInt8], by count: Int, to decryptor: BlockDecryptor) {
        for start in stride(from: 0, to: bytes.count, by: count) {
            decryptor.receive(ByteBuffer(bytes: bytes[start..<min(start + count, bytes.count)]))
        }
    }

    @Test(arguments: [1000, 65_551, 65_552, 65_553, 1 << 20], [true, false])
    func `the output is the same wherever the input is cut`(count: Int, hasKey: Bool) {
        let decryptor = BlockDecryptor(span.blocks, of: span, key: hasKey ? key : nil)
        feed(encrypted + [1, 2, 3], by: count, to: decryptor)
        #expect(decryptor.endInput() == (3, false))
        #expect(decryptor.output == ByteBuffer(bytes: hasKey ? plain : encrypted))
    }

    @Test(arguments: [1000, 1 << 20], [true, false])
    func `another copy continues after a corrupt or truncated block`(count: Int, isCorrupt: Bool) {
        let decryptor = BlockDecryptor(span.blocks, of: span, key: key)
        var bad = encrypted
        if isCorrupt { bad[Limits.encryptedBlockBytes + 5] ^= 1 } else { bad.removeLast(2000) }
        feed(bad, by: count, to: decryptor)
        #expect(decryptor.endInput() == (1, isCorrupt))
        #expect(decryptor.output == ByteBuffer(bytes: plain[..<Limits.blockBytes]))
        feed(Array(encrypted[Limits.encryptedBlockBytes...]), by: count, to: decryptor)
        #expect(decryptor.endInput() == (3, false))
        #expect(decryptor.output == ByteBuffer(bytes: plain))
    }
}
