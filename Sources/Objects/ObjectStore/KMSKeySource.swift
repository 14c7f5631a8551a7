import Core
import Messages
import S3

/// Generates and decrypts SSE-KMS data keys through Vault, limited to the keys that one request is
/// authorized to use.
package protocol KMSKeySource: Sendable {
    /// Returns a key for a new object or upload. Other objects may get the same key.
    func generate(
        _ options: KMSOptions, for address: ObjectAddress
    ) async throws(S3Error) -> KMSDataKey

    /// - Parameter isWrite: The key is needed to add to an upload.
    func decrypt(
        _ stored: KMSInfo, of address: ObjectAddress, isWrite: Bool
    ) async throws(S3Error) -> KMSDataKey

    /// For an object that a migration has not copied yet: rejects a request that would not be
    /// allowed to decrypt the copy.
    ///
    /// - Parameter name: The source's key id; empty for the default key.
    func authorizeRead(ofKeyNamed name: String, at address: ObjectAddress) throws(S3Error)
}

extension KMSKeySource {
    /// For keys that no policy restricts.
    package func authorizeRead(ofKeyNamed name: String, at address: ObjectAddress) throws(S3Error) {
    }
}

/// A data key that Vault has generated, in plaintext and in the encrypted form that is stored.
package struct KMSDataKey: Sendable {
    let plaintext: CustomerKey
    package let encrypted: ProtoKMSDataKey

    /// The space for the ciphertext in an owner record. Vault's symmetric keys need about 90 bytes.
    static let ciphertextBytesMax = 160

    /// - Returns: `nil` if the key is not 32 bytes long, or its name or ciphertext cannot be
    ///   stored.
    package init?(_ plaintext: [UInt8], name: String, ciphertext: String) {
        guard let key = CustomerKey(plaintext), KMSKeyID.isName(name),
            (1...Self.ciphertextBytesMax).contains(ciphertext.utf8.count)
        else { return nil }
        self.plaintext = key
        encrypted = .with {
            $0.name = name
            $0.ciphertext = ciphertext
        }
    }
}

/// The stored SSE-KMS parameters of an object or upload.
package struct KMSInfo: Hashable, Sendable {
    package let key: ProtoKMSDataKey
    package let parameters: ProtoKMSParameters

    /// - Returns: `nil` for another type of encryption.
    init?(_ head: ProtoObjectHead) {
        guard head.hasCustomerKey, head.customerKey.hasKms else { return nil }
        key = head.customerKey.kms
        parameters = head.kms
    }

    /// The key id in the form that the writer used.
    package var keyID: String { parameters.keyID.isEmpty ? key.name : parameters.keyID }
}

/// The keys that a request has for one object.
package struct RequestKeys: Sendable {
    var customer: CustomerKey?
    /// Without it, an SSE-KMS object shows no checksum, and its body cannot be read.
    var kms: (any KMSKeySource)?

    package init(customer: CustomerKey? = nil, kms: (any KMSKeySource)? = nil) {
        self.customer = customer
        self.kms = kms
    }

    /// Returns the encryption for a new object or upload.
    package func newEncryption(
        _ options: KMSOptions?, at address: ObjectAddress, random: Randomness
    ) async throws(ObjectStoreError) -> BodyEncryption {
        guard let options else { return .new(customer, random: random) }
        guard let kms else { throw .kms(.kmsNotConfigured) }
        do {
            return .new(try await kms.generate(options, for: address), options, random: random)
        } catch { throw .kms(error) }
    }

    /// Returns the encryption of an existing object or upload.
    ///
    /// - Parameters:
    ///   - needsKey: Whether SSE-C requires the customer's key.
    ///   - isWrite: The key is needed to add to an upload, not to read.
    package func encryption(
        of head: ProtoObjectHead, at address: ObjectAddress, needsKey: Bool = true,
        isWrite: Bool = false
    ) async throws(ObjectStoreError) -> BodyEncryption {
        guard let stored = KMSInfo(head), customer == nil, let kms else {
            return try .of(head, key: customer, needsKey: needsKey)
        }
        let key: KMSDataKey
        do {
            key = try await kms.decrypt(stored, of: address, isWrite: isWrite)
        } catch { throw .kms(error) }
        return try .of(head, decrypted: key)
    }
}
