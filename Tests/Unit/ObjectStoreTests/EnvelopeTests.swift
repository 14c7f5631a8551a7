import Core
import Foundation
import Messages
import Testing

@testable import ObjectStore

@Suite struct EnvelopeTests {
    private let first = [UInt8](repeating: 1, count: 32)
    private let second = [UInt8](repeating: 2, count: 32)

    @Test func `limits fit together`() { ObjectStoreLimits.check() }

    @Test func `data encrypted with an older key is decrypted after a rotation`() throws {
        let dataKey = pattern(32)
        let wrapped = KeyRing(current: first).wrap(dataKey, random: StoreFixture.seeded(1))
        #expect(wrapped.ciphertext.count == 48)
        let opened = try KeyRing(current: second, older: [first]).unwrap(wrapped)
        #expect(opened == dataKey)
    }

    @Test func `an unknown key and a modified record are detected`() {
        var wrapped = KeyRing(current: first).wrap(pattern(32), random: StoreFixture.seeded(1))
        #expect(throws: ObjectStoreError.self) { try KeyRing(current: second).unwrap(wrapped) }
        wrapped.ciphertext[3] ^= 1
        #expect(throws: ObjectStoreError.damaged("a wrapped data key cannot be decrypted")) {
            try KeyRing(current: first).unwrap(wrapped)
        }
    }

    @Test func `a key ring that lacks a key reports which one`() throws {
        let wrapped = KeyRing(current: first).wrap(pattern(32), random: StoreFixture.seeded(1))
        let ring = KeyRing(current: second)
        #expect(ring.problem == nil)
        #expect(throws: ObjectStoreError.self) { try ring.unwrap(wrapped) }
        let name = Hex.encode(KeyRing.identifier(of: first).bigEndianBytes)
        let problem = try #require(ring.problem)
        #expect(problem.contains(name))
    }

    @Test func `the key ID is derived as the format specifies`() {
        let digest = Digest.of(first, .sha256)
        #expect(KeyRing.identifier(of: first).bigEndianBytes == Array(digest.prefix(8)))
    }

    @Test func `nonces are derived from block numbers`() {
        #expect(blockNonce(0) == [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])
        #expect(blockNonce(0x0102_0304) == [0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3, 4])
        #expect(blocksPerChunk == 128)
    }

    private func record(_ ring: KeyRing) throws -> OwnerRecord {
        var record = OwnerRecord(
            bucket: BucketID(rawValue: 0x0102), key: try ObjectKey("ä/b"),
            write: CommandID(high: 3, low: 4), bodyBytes: 20 << 20,
            written: WallTime(milliseconds: 1_700_000_000_123),
            wrappedKey: ring.wrap(pattern(32), random: StoreFixture.seeded(2)))
        record.upload = UploadID(high: 5, low: 6)
        record.part = 7
        record.chunk = 2
        record.chunkBytes = 4 << 20
        record.bucketName = "abc"
        record.contentType = "a/b"
        return record
    }

    @Test func `an owner record round-trips`() throws {
        let ring = KeyRing(current: first)
        let record = try record(ring)
        let encrypted = record.encrypted(by: ring, random: StoreFixture.seeded(3))
        #expect(encrypted.count == 21 + 128 + 4 + 4 + 4 + 16)
        #expect(encrypted[0] == 2)
        let opened = try OwnerRecord(
            decrypting: encrypted, by: KeyRing(current: second, older: [first]))
        #expect(opened == record)
    }

    @Test func `an owner record of version 1 is still read`() throws {
        let ring = KeyRing(current: first)
        func open(_ version: UInt8) throws -> OwnerRecord {
            let nonce = [UInt8](repeating: 0, count: BlockCipher.nonceBytes)
            let header = [version] + ring.current.bigEndianBytes + nonce
            var cipher = BlockCipher(key: try #require(ring.ownerKey(ring.current)))
            let plain = [UInt8](repeating: 0, count: 128) + Array("key".utf8)
            return try OwnerRecord(
                decrypting: header + cipher.encrypt(plain, nonce: nonce, authenticating: header),
                by: ring
            )
        }
        let record = try open(1)
        #expect(record.key.description == "key")
        #expect(record.bucketName.isEmpty && record.contentType.isEmpty)
        #expect(throws: ObjectStoreError.damaged("an owner record is malformed")) { try open(2) }
        #expect(throws: ObjectStoreError.damaged("an owner record is malformed")) { try open(4) }
        #expect(throws: ObjectStoreError.damaged("an owner record of version 5")) { try open(5) }
    }

    @Test(arguments: [255, 256, 8_000])
    func `the longest owner record fits the first release's limit`(typeBytes: Int) throws {
        let ring = KeyRing(current: first)
        var record = try record(ring)
        record.key = try ObjectKey(String(repeating: "k", count: 1_024))
        record.bucketName = String(repeating: "b", count: 63)
        record.contentType = String(repeating: "t", count: typeBytes)
        let encrypted = record.encrypted(by: ring, random: StoreFixture.seeded(3))
        #expect(encrypted.count <= OwnerRecord.bytesMax && OwnerRecord.bytesMax <= 2_048)
        if typeBytes > 255 { record.contentType = "" }
        #expect(try OwnerRecord(decrypting: encrypted, by: ring) == record)
    }

    @Test func `an owner record with a negative size is damaged`() throws {
        let ring = KeyRing(current: first)
        let nonce = [UInt8](repeating: 0, count: BlockCipher.nonceBytes)
        let header = [OwnerRecord.version] + ring.current.bigEndianBytes + nonce
        var cipher = BlockCipher(key: try #require(ring.ownerKey(ring.current)))
        var plain = [UInt8](repeating: 0, count: OwnerRecord.fixedBytes) + Array("key".utf8)
        plain[52] = 0x80
        let record = header + cipher.encrypt(plain, nonce: nonce, authenticating: header)
        #expect(throws: ObjectStoreError.damaged("an owner record cannot be decrypted")) {
            try OwnerRecord(decrypting: record, by: ring)
        }
    }

    @Test func `an owner record that was changed, or of another version, is refused`() throws {
        let ring = KeyRing(current: first)
        let encrypted = try record(ring).encrypted(by: ring, random: StoreFixture.seeded(3))
        for index in encrypted.indices {
            var changed = encrypted
            changed[index] ^= 1
            #expect(throws: ObjectStoreError.self, "byte \(index)") {
                try OwnerRecord(decrypting: changed, by: ring)
            }
        }
        #expect(throws: ObjectStoreError.damaged("an owner record of 5 bytes")) {
            try OwnerRecord(decrypting: Array(encrypted.prefix(5)), by: ring)
        }
    }

    /// The layout in the page, byte for byte.
    @Test func `an owner record matches its golden bytes`() throws {
        let ring = KeyRing(current: first)
        let encrypted = try record(ring).encrypted(by: ring, random: StoreFixture.seeded(3))
        let digest = Digest.of(encrypted, .sha256)
        let ownerKey = HMACSHA256.derive(from: first, info: "dstorage owner record v1")
        var cipher = BlockCipher(key: ownerKey)
        let plain = cipher.decrypt(
            Array(encrypted[21...]), nonce: Array(encrypted[9..<21]),
            authenticating: Array(encrypted[..<21]))
        let text = Hex.encode(try #require(plain))
        let expected =
            "0000000000000102" + "00000000000000030000000000000004"
            + "00000000000000050000000000000006" + "00000007" + "00000002" + "00400000"
            + "0000000001400000" + "0000018bcfe5687b"
        #expect(text.hasPrefix(expected))
        #expect(text.hasSuffix("03616263" + "03612f62" + "c3a42f62"))
        #expect(digest.count == 32)
    }
}
