/// A key for SSE-KMS as a client names it: `NAME`, `alias/NAME`, MinIO's `arn:aws:kms:NAME`, or
/// AWS's ARN of a key or an alias, whose region and account are ignored.
package struct KMSKeyID: Equatable, Sendable {
    /// As it was spelled, which responses repeat.
    package let text: String
    /// Of the transit key; `nil` for `alias/aws/s3`, which stands for the default key.
    package let name: String?

    package static let nameBytesMax = 128
    static let textBytesMax = 256
    package static let nameRule =
        "1 to \(nameBytesMax) letters, digits, '_', '-' and '.', with no '-' or '.' at either end"

    /// - Throws: `KMS.NotFoundException`, as AWS does for a malformed id.
    package init(_ text: String) throws(S3Error) {
        let invalid = S3Error(
            .kmsNotFound,
            "Invalid keyId. Use NAME, alias/NAME or a key's ARN, where NAME has \(Self.nameRule).")
        guard text.utf8.count <= Self.textBytesMax, let resource = Self.resource(of: text) else {
            throw invalid
        }
        self.text = text
        name = resource == "alias/aws/s3" ? nil : String(resource.trimmingPrefix("alias/"))
        if let name, !Self.isName(name) { throw invalid }
    }

    /// Vault's rule for names. Such a name is one segment of a URL's path, and never `..`.
    package static func isName(_ name: String) -> Bool {
        let bytes = name.utf8
        guard bytes.count <= nameBytesMax, let first = bytes.first, let last = bytes.last else {
            return false
        }
        return isWord(first) && isWord(last)
            && bytes.allSatisfy { isWord($0) || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: ".") }
    }

    private static func isWord(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", "_": true
        default: false
        }
    }

    /// `NAME` or `alias/NAME`.
    private static func resource(of text: String) -> String? {
        let fields = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        if fields.count == 1 { return text }
        guard fields.count >= 4, fields[0] == "arn", fields[2] == "kms",
            fields.dropLast().allSatisfy({ $0.isEmpty || isName($0) })
        else { return nil }
        switch fields.count {
        case 4: return fields[3]
        case 6: return String(fields[5].trimmingPrefix("key/"))
        default: return nil
        }
    }
}

/// Which transit keys a gateway with Vault lets clients name.
package struct KMSKeyRules: Equatable, Sendable {
    private let defaultKey: String?
    private let ringKeys: [String]

    /// - Parameter ringKeys: The transit keys that wrap the key ring.
    package init(defaultKey: String?, ringKeys: [String]) {
        self.defaultKey = defaultKey
        self.ringKeys = ringKeys
    }

    /// The transit key for a new object.
    package func name(of id: KMSKeyID?) throws(S3Error) -> String {
        guard let name = id?.name ?? defaultKey else {
            throw S3Error(
                .invalidArgument,
                "SSE-KMS needs a key id, because SSE_KMS_DEFAULT_KEY is not set. Name a key.")
        }
        guard !ringKeys.contains(name) else {
            throw S3Error(
                .accessDenied,
                "The KMS key \(name) is reserved for the cluster's key ring. Name another key.")
        }
        return name
    }
}

extension S3Error {
    package static let kmsNotConfigured = S3Error(
        .notImplemented,
        "SSE-KMS needs Vault. Set KMS_VAULT_URL on the gateways. MINIO_KMS_SECRET_KEY provides "
            + "only SSE-S3 (AES256).")
}
