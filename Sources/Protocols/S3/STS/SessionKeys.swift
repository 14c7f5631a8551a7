import Core

/// What is derived from the header of a session token and a long-term secret.
package struct SessionKeys: Sendable {
    /// Each token has an encryption key of its own.
    private static let nonce = [UInt8](repeating: 0, count: BlockCipher.nonceBytes)
    private static let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)

    /// It begins with the format and the salt.
    package let header: [UInt8]

    package init(header: [UInt8]) { self.header = header }

    /// The temporary access key id, in AWS's form.
    package var accessKey: String {
        "ASIA" + String(decoding: header[1...16].map { Self.digits[Int($0 & 31)] }, as: UTF8.self)
    }

    /// The temporary secret: 40 characters.
    package func secret(under key: [UInt8]) -> String {
        Base64.encode(Array(derive("secret", key).prefix(30)))
    }

    package func encrypt(_ plain: [UInt8], under key: [UInt8]) -> [UInt8] {
        var cipher = BlockCipher(key: derive("key", key))
        return cipher.encrypt(plain, nonce: Self.nonce, authenticating: header)
    }

    package func decrypt(_ ciphertext: [UInt8], under key: [UInt8]) -> [UInt8]? {
        var cipher = BlockCipher(key: derive("key", key))
        return cipher.decrypt(ciphertext, nonce: Self.nonce, authenticating: header)
    }

    private func derive(_ purpose: String, _ key: [UInt8]) -> [UInt8] {
        HMACSHA256.of(Array("dstorage session \(purpose)\0".utf8) + header, key: key)
    }
}
