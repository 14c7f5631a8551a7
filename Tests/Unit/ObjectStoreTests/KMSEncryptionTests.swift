import Core
import Foundation
import Messages
import S3
import Testing

@testable import ObjectStore

struct KMSEncryptionTests {
    private struct OneKey: KMSKeySource {
        let key: KMSDataKey

        /// With the longest name and ciphertext.
        init(_ byte: UInt8) throws {
            key = try #require(
                KMSDataKey(
                    Array(repeating: byte, count: 32),
                    name: String(repeating: "n", count: KMSKeyID.nameBytesMax),
                    ciphertext: String(repeating: "c", count: KMSDataKey.ciphertextBytesMax)))
        }

        func generate(_: KMSOptions, for _: ObjectAddress) -> KMSDataKey { key }
        func decrypt(_: KMSInfo, of _: ObjectAddress, isWrite _: Bool) -> KMSDataKey { key }
    }

    private let fixture = StoreFixture()

    @Test func `only Vault's key reads an object, and another key is not corruption`() async throws
    {
        try await fixture.makeBucket()
        let (right, wrong, bytes) = (try OneKey(1), try OneKey(2), pattern(100))
        try await fixture.put("k", bytes) { ($0.kms, $0.kmsKeys) = (KMSOptions(keyID: nil), right) }
        #expect(try await fixture.get("k") { $0.kmsKeys = right } == bytes)
        let address = try fixture.address("k")
        let inline = try await fixture.service.find(
            address, try await fixture.service.resolve(address.reference), withBody: true
        ).body.inline
        for half in [try fixture.keys.unwrap(inline.key), right.key.plaintext.bytes] {
            var cipher = BlockCipher(key: half)
            let plain = cipher.decrypt(Array(inline.ciphertext), nonce: blockNonce(0))
            #expect(plain == nil)
        }
        do {
            _ = try await fixture.get("k") { $0.kmsKeys = wrong }
            Issue.record("another key has read the object")
        } catch ObjectStoreError.kms(let error) {
            #expect(error.code == .kmsInvalidState)
        }
        await #expect(throws: ObjectStoreError.self) {
            try await fixture.get("k") { $0.customerKey = right.key.plaintext }
        }
    }

    @Test func `the largest owner record keeps the encrypted key`() throws {
        let random = StoreFixture.seeded(1)
        let encryption = BodyEncryption.new(try OneKey(1).key, .init(keyID: nil), random: random)
        var record = OwnerRecord(
            bucket: BucketID(rawValue: 1),
            key: try ObjectKey([UInt8](repeating: 97, count: Limits.objectKeyBytesMax)),
            write: random.identifier(), bodyBytes: 1, written: WallTime(milliseconds: 1),
            wrappedKey: encryption.newDataKey(fixture.keys, random: random).wrapped)
        record.bucketName = String(repeating: "b", count: OwnerRecord.textBytesMax)
        record.contentType = record.bucketName
        let stored = record.encrypted(by: fixture.keys, random: random)
        #expect(stored.count == OwnerRecord.bytesMax && stored[0] == 4)
        #expect(try OwnerRecord(decrypting: stored, by: fixture.keys) == record)
    }
}
