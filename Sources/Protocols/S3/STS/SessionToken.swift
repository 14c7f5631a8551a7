import Core

/// The content of a session token, which only the secret of its parent key decrypts.
package struct SessionContent: Equatable, Sendable {
    package let issued: WallTime
    package let expires: WallTime
    /// The parent key's at the time of issue. Disabling the key changes it.
    package let generation: UInt64
    /// The session policy's JSON; empty if there is none.
    package let policy: [UInt8]

    package init(issued: WallTime, expires: WallTime, generation: UInt64, policy: [UInt8]) {
        self.issued = issued
        self.expires = expires
        self.generation = generation
        self.policy = policy
    }
}

/// Temporary credentials, which are stored nowhere: their token and their parent key's secret yield
/// the rest.
///
/// ```
/// Base64 of: format (1) ‖ salt (24) ‖ parent key's id ‖ 0 ‖ AES-256-GCM(content) ‖ tag (16)
/// content:   issued (8) ‖ expires (8) ‖ generation (8) ‖ policy        numbers are big-endian
/// ```
///
/// The encryption key and the temporary secret are HMACs, under the parent's secret, of all that
/// precedes the ciphertext. So a token works wherever and as long as its parent does, through a
/// rotation of `CLUSTER_SECRET` too. Only a holder of that secret can forge one, and gains no right
/// by it.
package struct SessionToken: Sendable {
    package static let saltBytes = 24
    private static let format: UInt8 = 1

    /// Not to be trusted before ``decrypt(parentSecret:)`` has succeeded.
    package let parentKey: String
    private let keys: SessionKeys
    private let ciphertext: [UInt8]

    /// - Parameter salt: ``saltBytes`` random bytes.
    package init(_ content: SessionContent, parentKey: String, parentSecret: String, salt: [UInt8])
    {
        precondition(salt.count == Self.saltBytes)
        let header = [Self.format] + salt + Array(parentKey.utf8) + [0]
        let numbers = [
            UInt64(bitPattern: content.issued.milliseconds),
            UInt64(bitPattern: content.expires.milliseconds), content.generation,
        ]
        let plain = numbers.flatMap { withUnsafeBytes(of: $0.bigEndian) { Array($0) } }
        keys = SessionKeys(header: header)
        ciphertext = keys.encrypt(plain + content.policy, under: Array(parentSecret.utf8))
        self.parentKey = parentKey
    }

    /// `nil` if the text is not a session token.
    package init?(_ text: String) {
        guard text.utf8.count <= STSLimits.tokenBytesMax, let bytes = Base64.decode(text),
            bytes.first == Self.format,
            let end = bytes.dropFirst(1 + Self.saltBytes).firstIndex(of: 0),
            let parentKey = String(validating: bytes[(1 + Self.saltBytes)..<end], as: UTF8.self),
            bytes.count > end + 1 + BlockCipher.tagBytes
        else { return nil }
        self.parentKey = parentKey
        keys = SessionKeys(header: Array(bytes[...end]))
        ciphertext = Array(bytes[(end + 1)...])
    }

    /// The token that a request carries in a header or in its query, if any.
    package static func text(in head: S3RequestHead, query: S3Query) -> String? {
        let text =
            head.headers["x-amz-security-token"] ?? query["X-Amz-Security-Token"]
            ?? query["x-amz-security-token"]
        return text?.isEmpty == false ? text : nil
    }

    package var text: String { Base64.encode(keys.header + ciphertext) }

    package var accessKey: String { keys.accessKey }

    package func secret(parentSecret: String) -> String {
        keys.secret(under: Array(parentSecret.utf8))
    }

    /// - Returns: `nil` if the token was altered, or issued under another secret.
    package func decrypt(parentSecret: String) -> SessionContent? {
        guard let plain = keys.decrypt(ciphertext, under: Array(parentSecret.utf8)),
            plain.count >= 24
        else { return nil }
        func number(at offset: Int) -> UInt64 {
            plain[offset..<offset + 8].reduce(0) { $0 << 8 | UInt64($1) }
        }
        let issued = number(at: 0)
        let expires = number(at: 8)
        // A holder of the parent's secret can write any times.
        guard issued <= expires, expires <= STSLimits.expiryMillisecondsMax else { return nil }
        return SessionContent(
            issued: WallTime(milliseconds: Int64(issued)),
            expires: WallTime(milliseconds: Int64(expires)), generation: number(at: 16),
            policy: Array(plain[24...]))
    }
}
