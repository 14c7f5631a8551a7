/// SSE-KMS as a write or a bucket's configuration asks for it.
package struct KMSOptions: Equatable, Sendable {
    /// `nil`: the default key.
    package var keyID: KMSKeyID?
    package var context: EncryptionContext?
    /// Only reported: objects always share the keys that Vault generates.
    package var isBucketKeyEnabled: Bool

    package static let method = "aws:kms"
    package static let keyIDHeader = "x-amz-server-side-encryption-aws-kms-key-id"
    package static let contextHeader = "x-amz-server-side-encryption-context"
    package static let bucketKeyHeader = "x-amz-server-side-encryption-bucket-key-enabled"

    package init(
        keyID: KMSKeyID?, context: EncryptionContext? = nil, isBucketKeyEnabled: Bool = false
    ) {
        self.keyID = keyID
        self.context = context
        self.isBucketKeyEnabled = isBucketKeyEnabled
    }
}

/// The encryption context of SSE-KMS: a JSON object of strings, in Base64.
package struct EncryptionContext: Equatable, Sendable {
    package let text: String
    package private(set) var pairs: [String: String] = [:]

    static let bytesMax = 2048

    package init(_ text: String) throws(S3Error) {
        let invalid = S3Error.invalidEncryption(
            KMSOptions.contextHeader,
            "The encryption context must be a JSON object of strings in Base64, of at most "
                + "\(Self.bytesMax) bytes. Its names must differ in more than case.")
        guard text.utf8.count <= Self.bytesMax, let json = Base64.decode(text),
            case .object(let members)? = try? JSONValue(parsing: json, depthMax: 2).content,
            // The names become condition keys, which ignore case.
            Set(members.map { $0.name.lowercased() }).count == members.count
        else { throw invalid }
        self.text = text
        for member in members {
            guard case .string(let value) = member.value.content else { throw invalid }
            pairs[member.name] = value
        }
    }
}
