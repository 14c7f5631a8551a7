import Core
import Foundation
import Messages
import S3

/// How the bodies of one object or upload are encrypted: under the cluster's keys alone, or also
/// under a customer's key (SSE-C). With SSE-KMS, a key from Vault takes that key's place. Pure.
///
/// With a customer's key, everything that depends on the plaintext depends on that key too. Each
/// value is HKDF-SHA256 of the key, for a purpose of its own:
///
/// | value            | salt                       | bound to                |
/// |------------------|----------------------------|-------------------------|
/// | key check        | the object's, random       |                         |
/// | data key         | the body's wrapped secret  |                         |
/// | ETag             | the object's               | the MD5 of the bytes    |
/// | checksum pad     | the object's               | the ETag, the algorithm |
package struct BodyEncryption: Sendable {
    /// `nil` with SSE-S3.
    private var check: ProtoCustomerKeyCheck?
    /// It has passed `check`. `nil` also in the operations that may do without it.
    private var key: CustomerKey?
    /// Of a new object or upload with SSE-KMS.
    private var parameters: ProtoKMSParameters?

    package static let standard = BodyEncryption()
    static let saltBytes = 16
    static let digestBytes = 32

    // MARK: Keys

    /// Of a new object or upload.
    static func new(_ key: CustomerKey?, random: Randomness) -> BodyEncryption {
        guard let key else { return .standard }
        var check = ProtoCustomerKeyCheck()
        check.salt = Data(random.bytes(saltBytes))
        check.digest = Data(digest(of: key, salt: check.salt))
        return BodyEncryption(check: check, key: key)
    }

    static func new(_ key: KMSDataKey, _ options: KMSOptions, random: Randomness) -> BodyEncryption
    {
        var encryption = new(key.plaintext, random: random)
        encryption.check?.kms = key.encrypted
        encryption.parameters = .with {
            if let id = options.keyID, id.name != nil, id.text != id.name { $0.keyID = id.text }
            $0.context = options.context?.text ?? ""
            $0.isBucketKeyEnabled = options.isBucketKeyEnabled
        }
        return encryption
    }

    /// For bodies that are already encrypted with a key that is not at hand.
    static func withoutKey(_ check: ProtoCustomerKeyCheck) -> BodyEncryption {
        BodyEncryption(check: check)
    }

    /// Of an object or upload that exists. The key is checked before anything is decrypted, so that
    /// a wrong one is not taken for corruption.
    ///
    /// - Parameter needsKey: If `false`, a request without a key passes, and sees no checksums.
    ///   That is always so with SSE-KMS.
    static func of(
        _ head: ProtoObjectHead, key: CustomerKey?, needsKey: Bool = true
    ) throws(ObjectStoreError) -> BodyEncryption {
        guard head.hasCustomerKey, !head.customerKey.hasKms else {
            guard key == nil else {
                throw .invalidRequest(
                    "The encryption parameters are not applicable to this object.")
            }
            return head.hasCustomerKey ? withoutKey(head.customerKey) : .standard
        }
        let check = head.customerKey
        guard let key else {
            guard needsKey else { return withoutKey(check) }
            throw keyMissing
        }
        guard passes(key, check) else {
            throw .invalidArgument(
                "Requests specifying Server Side Encryption with Customer provided keys must "
                    + "provide the correct secret key.")
        }
        return BodyEncryption(check: check, key: key)
    }

    /// The same with SSE-KMS.
    static func of(
        _ head: ProtoObjectHead, decrypted key: KMSDataKey
    ) throws(ObjectStoreError) -> BodyEncryption {
        guard passes(key.plaintext, head.customerKey) else {
            throw .kms(
                S3Error(
                    .kmsInvalidState,
                    "Vault's key \(key.encrypted.name) is not the one that encrypted the object."))
        }
        return BodyEncryption(check: head.customerKey, key: key.plaintext)
    }

    private static func passes(_ key: CustomerKey, _ check: ProtoCustomerKeyCheck) -> Bool {
        isEqualInConstantTime(digest(of: key, salt: check.salt), Array(check.digest))
    }

    /// Before plaintext is written.
    package func requireKey() throws(ObjectStoreError) {
        if check != nil, key == nil { throw Self.keyMissing }
    }

    private static let keyMissing = ObjectStoreError.invalidRequest(
        "The object was stored using a form of Server Side Encryption. The correct parameters must "
            + "be provided to retrieve the object.")

    /// The key for a new body, and what is stored to get it again.
    func newDataKey(
        _ ring: KeyRing, random: Randomness
    ) -> (key: [UInt8], wrapped: ProtoWrappedKey) {
        let secret = random.bytes(BlockCipher.keyBytes)
        var wrapped = ring.wrap(secret, random: random)
        guard let check else { return (secret, wrapped) }
        guard let key else { preconditionFailure("plaintext is written only with its key") }
        wrapped.customerKey = check
        return (Self.dataKey(key, secret: secret), wrapped)
    }

    func dataKey(
        _ wrapped: ProtoWrappedKey, _ ring: KeyRing
    ) throws(ObjectStoreError) -> [UInt8] {
        let secret = try ring.unwrap(wrapped)
        guard (wrapped.hasCustomerKey ? wrapped.customerKey : nil) == check else {
            throw .damaged("a body and its object disagree about the customer's key")
        }
        guard check != nil else { return secret }
        guard let key else { throw Self.keyMissing }
        return Self.dataKey(key, secret: secret)
    }

    private static func digest(of key: CustomerKey, salt: Data) -> [UInt8] {
        derive(key, salt: Array(salt), "key check", byteCount: digestBytes)
    }

    private static func dataKey(_ key: CustomerKey, secret: [UInt8]) -> [UInt8] {
        derive(key, salt: secret, "data key", byteCount: BlockCipher.keyBytes)
    }

    private static func derive(
        _ key: CustomerKey, salt: [UInt8], _ purpose: String, byteCount: Int
    ) -> [UInt8] {
        HMACSHA256.derive(
            from: key.bytes, salt: salt, info: "dstorage sse-c v1 " + purpose, byteCount: byteCount)
    }

    // MARK: ETags and checksums

    /// A listing shows ETags without the key, so an MD5 would confirm a guess of the content. A
    /// part that is sent again gets the same ETag again.
    func etag(md5: [UInt8]) -> String {
        guard let check, let key else { return Hex.encode(md5) }
        return Hex.encode(
            Self.derive(key, salt: Array(check.salt), "etag " + Hex.encode(md5), byteCount: 16))
    }

    /// The head as it is stored. Its ETag must be final.
    package func encrypt(_ head: ProtoObjectHead) -> ProtoObjectHead {
        guard let check else { return head }
        var head = decrypt(head)
        head.customerKey = check
        if let parameters { head.kms = parameters }
        return head
    }

    func decrypt(_ head: ProtoObjectHead) -> ProtoObjectHead {
        guard check != nil, head.hasChecksum else { return head }
        var head = head
        head.checksum.value = pad(head.checksum.value, head.checksum.algorithm, etag: head.etag)
        return head
    }

    func decrypt(_ info: ObjectInfo) -> ObjectInfo {
        guard check != nil else { return info }
        var info = info
        info.head = decrypt(info.head)
        return info
    }

    func encrypt(_ part: ProtoPart) -> ProtoPart { decrypt(part) }

    func decrypt(_ part: ProtoPart) -> ProtoPart {
        guard check != nil else { return part }
        var part = part
        if part.hasChecksum {
            part.checksum.value = pad(part.checksum.value, part.checksum.algorithm, etag: part.etag)
        }
        part.defaultCrc = pad(part.defaultCrc, .crc64Nvme, etag: part.etag)
        return part
    }

    /// Encrypts or decrypts the value of a checksum; without the key, the result is empty. The ETag
    /// identifies the content, so no pad is used for two different values.
    func pad(_ value: Data, _ algorithm: ProtoChecksumAlgorithm, etag: String) -> Data {
        guard let check, !value.isEmpty else { return value }
        let bytesMax = ObjectChecksum.Algorithm.sha512.byteCount
        guard let key, value.count <= bytesMax else { return Data() }
        let pad = Self.derive(
            key, salt: Array(check.salt), "checksum \(algorithm.rawValue) \(etag)",
            byteCount: value.count)
        return Data(zip(value, pad).map { $0 ^ $1 })
    }
}
