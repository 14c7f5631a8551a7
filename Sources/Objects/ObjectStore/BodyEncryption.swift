import Core
import Foundation
import Messages
import S3

/// How the bodies of one object or upload are encrypted: under the cluster's keys alone (SSE-S3),
/// or also under a customer's key (SSE-C). With SSE-KMS, a key from Vault acts as the customer's
/// key. Does no I/O.
///
/// With a customer's key, every stored value that depends on the plaintext also depends on that
/// key, so the metadata reveals nothing without it. Each value is derived from the key with
/// HKDF-SHA256, under a separate purpose:
///
/// | value            | salt                       | bound to                |
/// |------------------|----------------------------|-------------------------|
/// | key check        | the object's, random       |                         |
/// | data key         | the body's wrapped secret  |                         |
/// | ETag             | the object's               | the MD5 of the bytes    |
/// | checksum pad     | the object's               | the ETag, the algorithm |
package struct BodyEncryption: Sendable {
    /// The stored salt and digest that verify the customer's key; `nil` with SSE-S3.
    private var check: ProtoCustomerKeyCheck?
    /// The customer's key, verified against `check`. Also `nil` in operations that do not need it.
    private var key: CustomerKey?
    /// Set for a new object or upload with SSE-KMS.
    private var parameters: ProtoKMSParameters?

    package static let standard = BodyEncryption()
    static let saltBytes = 16
    static let digestBytes = 32

    // MARK: Keys

    /// The encryption of a new object or upload: SSE-C with a key, else SSE-S3.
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

    /// For bodies that are already encrypted with a key that is not available.
    static func withoutKey(_ check: ProtoCustomerKeyCheck) -> BodyEncryption {
        BodyEncryption(check: check)
    }

    /// The encryption of an existing object or upload. The key is verified before anything is
    /// decrypted, so that a wrong key is not mistaken for corruption.
    ///
    /// - Parameter needsKey: If `false`, a request without a key is accepted but sees no checksums.
    ///   That is always the case with SSE-KMS.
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

    /// The encryption of an existing SSE-KMS object or upload, given the key that Vault decrypted.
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

    /// Throws if the customer's key is needed but missing. Call it before writing plaintext.
    package func requireKey() throws(ObjectStoreError) {
        if check != nil, key == nil { throw Self.keyMissing }
    }

    private static let keyMissing = ObjectStoreError.invalidRequest(
        "The object was stored using a form of Server Side Encryption. The correct parameters must "
            + "be provided to retrieve the object.")

    /// Returns the data key for a new body, and the wrapped secret to store for recovering it.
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

    /// Returns the ETag for a body. With a customer's key it is not the MD5: listings show ETags
    /// without the key, and an MD5 would confirm a guess of the content. It is deterministic, so a
    /// resent part gets the same ETag.
    func etag(md5: [UInt8]) -> String {
        guard let check, let key else { return Hex.encode(md5) }
        return Hex.encode(
            Self.derive(key, salt: Array(check.salt), "etag " + Hex.encode(md5), byteCount: 16))
    }

    /// Returns the head in its stored form, with the checksum encrypted. Its ETag must be final.
    package func encrypt(_ head: ProtoObjectHead) -> ProtoObjectHead {
        guard let check else { return head }
        // The pad is an XOR, so encrypting and decrypting are the same operation.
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

    /// Encrypts or decrypts a checksum by XOR with a derived pad. Without the key, the result is
    /// empty. The pad depends on the ETag, which identifies the content, so no pad is used for two
    /// different values.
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
