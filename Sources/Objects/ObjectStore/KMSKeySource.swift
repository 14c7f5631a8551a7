import Core
import Messages
import S3

/// The keys of SSE-KMS, as far as one request may use them.
package protocol KMSKeySource: Sendable {
    /// A key for a new object or upload. Other objects may get the same one.
    func generate(
        _ options: KMSOptions, for address: ObjectAddress
    ) async throws(S3Error) -> KMSDataKey

    /// - Parameter isWrite: The key is needed to add to an upload.
    func decrypt(
        _ stored: KMSInfo, of address: ObjectAddress, isWrite: Bool
    ) async throws(S3Error) -> KMSDataKey

    /// For an object that a migration has yet to copy: refuses a request that could not decrypt
    /// the copy.
    ///
    /// - Parameter name: The source's key id; empty for the default key.
    func authorizeRead(ofKeyNamed name: String, at address: ObjectAddress) throws(S3Error)
}

extension KMSKeySource {
    /// For keys that no policy restricts.
    package func authorizeRead(ofKeyNamed name: String, at address: ObjectAddress) throws(S3Error) {
    }
}

/// A key that Vault has generated, with the form in which it is stored.
package struct KMSDataKey: Sendable {
    let plaintext: CustomerKey
    package let encrypted: ProtoKMSDataKey

    /// What an owner record has space for. Vault's symmetric keys give about 90 bytes.
    static let ciphertextBytesMax = 160

    /// - Returns: `nil` if the key has not 32 bytes, or cannot be stored.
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

/// What is stored about the SSE-KMS of an object or upload.
package struct KMSInfo: Hashable, Sendable {
    package let key: ProtoKMSDataKey
    package let parameters: ProtoKMSParameters

    /// - Returns: `nil` for another type of encryption.
    init?(_ head: ProtoObjectHead) {
        guard head.hasCustomerKey, head.customerKey.hasKms else { return nil }
        key = head.customerKey.kms
        parameters = head.kms
    }

    /// As the writer spelled it.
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

    /// Of a new object or upload.
    package func newEncryption(
        _ options: KMSOptions?, at address: ObjectAddress, random: Randomness
    ) async throws(ObjectStoreError) -> BodyEncryption {
        guard let options else { return .new(customer, random: random) }
        guard let kms else { throw .kms(.kmsNotConfigured) }
        do {
            return .new(try await kms.generate(options, for: address), options, random: random)
        } catch { throw .kms(error) }
    }

    /// Of an object or upload that exists.
    ///
    /// - Parameter needsKey: Whether SSE-C requires the customer's key.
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
