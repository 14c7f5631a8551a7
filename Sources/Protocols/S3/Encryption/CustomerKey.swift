import Core

/// An AES-256 key that a client sends with each request for an object (SSE-C). Neither it nor its
/// MD5 may be stored or logged, so it has no readable description or mirror.
package struct CustomerKey: Sendable, CustomStringConvertible, CustomReflectable {
    package static let byteCount = 32
    package let bytes: [UInt8]

    /// - Returns: `nil` for any other length than ``byteCount``.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        self.bytes = bytes
    }

    /// In Base64, as requests and responses carry it.
    package var md5: String { Base64.encode(Digest.of(bytes, .md5)) }

    package var description: String { "<redacted>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

extension CustomerKey {
    /// The three headers that carry a key.
    package struct HeaderNames: Sendable {
        package let algorithm: String
        package let key: String
        package let md5: String

        package static let object = HeaderNames("x-amz-server-side-encryption-customer-")
        package static let copySource = HeaderNames(
            "x-amz-copy-source-server-side-encryption-customer-")

        private init(_ prefix: String) {
            algorithm = prefix + "algorithm"
            key = prefix + "key"
            md5 = prefix + "key-md5"
        }

        var all: [String] { [algorithm, key, md5] }
    }

    /// An empty header is invalid, not absent, because a policy sees it as present. No error
    /// repeats a value, since a client may have put the key into any of the three.
    ///
    /// - Returns: `nil` if none of the headers is there.
    /// - Throws: `InvalidArgument`, `InvalidEncryptionAlgorithmError`.
    init?(_ headers: S3Headers, named names: HeaderNames) throws(S3Error) {
        guard names.all.contains(where: headers.has) else { return nil }
        func value(of name: String, _ what: String) throws(S3Error) -> String {
            guard let value = headers[name]?.trimmingSpaces, !value.isEmpty else {
                throw .invalidEncryption(
                    name,
                    "Requests specifying Server Side Encryption with Customer provided keys must "
                        + "provide \(what).")
            }
            return String(value)
        }
        guard try value(of: names.algorithm, "a valid encryption algorithm") == "AES256" else {
            throw S3Error(.invalidEncryptionAlgorithm, details: [("ArgumentName", names.algorithm)])
        }
        let text = try value(of: names.key, "an appropriate secret key")
        guard let key = Base64.decode(text).flatMap({ CustomerKey($0) }) else {
            throw .invalidEncryption(
                names.key, "The secret key was invalid for the specified algorithm.")
        }
        guard try value(of: names.md5, "the client calculated MD5 of the secret key") == key.md5
        else {
            throw .invalidEncryption(
                names.md5,
                "The calculated MD5 hash of the key did not match the hash that was provided.")
        }
        self = key
    }
}

extension S3Error {
    /// `InvalidArgument` without the argument's value.
    static func invalidEncryption(_ name: String, _ message: String) -> S3Error {
        S3Error(.invalidArgument, message, details: [("ArgumentName", name)])
    }
}
