import Core
import Foundation
import Messages
import S3
import Testing

@testable import ObjectStore

struct BodyEncryptionTests {
    private let key = CustomerKey(Array(0..<32))
    private let ring = KeyRing(current: pattern(32))

    /// The expected values were computed with Python's `hmac`.
    @Test func `stored values stay readable`() throws {
        var head = ProtoObjectHead()
        head.customerKey.salt = Data(repeating: 1, count: 16)
        head.customerKey.digest = Data(
            try #require(
                Hex.decode("2d347ef4b6f94dc6a82666be3a8661a08a7a5a9deb608d18247de44cbd5a8b6c")))
        let encryption = try BodyEncryption.of(head, key: key)
        var wrapped = ring.wrap([UInt8](repeating: 2, count: 32), random: StoreFixture.seeded(1))
        wrapped.customerKey = head.customerKey
        #expect(
            Hex.encode(try encryption.dataKey(wrapped, ring))
                == "04d44cccb11935301b3312e22889d504b342e4eaec1e90f242c1d91984f6b3b1")
        #expect(encryption.etag(md5: [3]) == "73dece4267311865587c1e3dc57f0f6f")
        #expect(Hex.encode(Array(encryption.pad(Data(count: 4), .crc32, etag: "e"))) == "2d32b722")
    }

    @Test func `the cluster's keys alone reveal nothing`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bytes = pattern(100)
        let info = try await fixture.put("k", bytes) {
            ($0.customerKey, $0.checksum) = (key, .sha256)
        }
        #expect(info.checksum?.value == checksum(bytes, .sha256))
        let address = try fixture.address("k")
        let found = try await fixture.service.find(
            address, try await fixture.service.resolve(address.reference), withBody: true)
        #expect(found.info.head.etag != Hex.encode(Digest.of(bytes, .md5)))
        #expect(Array(found.info.head.checksum.value) != checksum(bytes, .sha256))
        var cipher = BlockCipher(key: try fixture.keys.unwrap(found.body.inline.key))
        let plain = cipher.decrypt(Array(found.body.inline.ciphertext), nonce: blockNonce(0))
        #expect(plain == nil)
        #expect(try await fixture.get("k") { $0.customerKey = key } == bytes)
    }
}
