import Core
import Testing

@testable import ChunkStore

@Suite struct BlockChecksumsTests {
    @Test(arguments: [1, 65_551, 65_552, 65_553, 3 * 65_552, 200_001])
    func `the blocks' checksums combine to that of the payload`(length: Int) {
        let bytes = (0..<length).map { UInt8($0 % 251) }
        var checksums = BlockChecksums()
        for start in stride(from: 0, to: length, by: 70_001) {
            bytes[start...].prefix(70_001).withUnsafeBytes { checksums.update($0) }
        }
        let size = Limits.encryptedBlockBytes
        let blocks = stride(from: 0, to: length, by: size).map { bytes[$0...].prefix(size) }
        #expect(checksums.blocks == blocks.map { CRC32C.of($0) })
        #expect(checksums.whole == CRC32C.of(bytes))
    }
}
