import Core

/// A body of MinIO's admin API that holds secrets: salt, scheme, nonce, and an ``SIOStream``.
package struct EncryptedBody: Sendable {
    package enum Scheme: UInt8, CaseIterable, Sendable {
        case argon2AESGCM, argon2ChaCha20, pbkdf2AESGCM

        var cipher: SIOStream.Cipher { self == .argon2ChaCha20 ? .chaCha20Poly1305 : .aesGCM }
    }

    package static let saltBytes = 32

    package let salt: [UInt8]
    package let scheme: Scheme
    private let nonce: [UInt8]
    private let stream: [UInt8]

    package init(_ bytes: [UInt8]) throws(MinIOError) {
        let start = Self.saltBytes + 1 + SIOStream.nonceBytes
        guard bytes.count > start, let scheme = Scheme(rawValue: bytes[Self.saltBytes]) else {
            throw .badBody("it is not encrypted in a known format")
        }
        self.scheme = scheme
        salt = Array(bytes[..<Self.saltBytes])
        nonce = Array(bytes[Self.saltBytes + 1..<start])
        stream = Array(bytes[start...])
    }

    package func decrypted(with key: BodyKey) throws(MinIOError) -> [UInt8] {
        guard let plain = SIOStream(scheme.cipher, key: key.bytes, nonce: nonce).decrypt(stream)
        else {
            throw .badBody("the caller's secret key does not decrypt it")
        }
        return plain
    }
}

/// The key of an ``EncryptedBody``, derived from the caller's secret.
package struct BodyKey: Sendable {
    private static let pbkdf2Rounds = 8192

    private let scheme: EncryptedBody.Scheme
    private let salt: [UInt8]
    fileprivate let bytes: [UInt8]

    package init(
        _ scheme: EncryptedBody.Scheme, salt: [UInt8], secret: String,
        argon2: (_ password: [UInt8], _ salt: [UInt8]) throws -> [UInt8]
    ) rethrows {
        (self.scheme, self.salt) = (scheme, salt)
        let password = Array(secret.utf8)
        bytes = scheme == .pbkdf2AESGCM ? Self.pbkdf2(password, salt) : try argon2(password, salt)
    }

    package func encrypt(_ plain: [UInt8], nonce: [UInt8]) throws -> [UInt8] {
        let stream = try SIOStream(scheme.cipher, key: bytes, nonce: nonce).encrypt(plain)
        return salt + [scheme.rawValue] + nonce + stream
    }

    /// The first block of PBKDF2-HMAC-SHA256 (RFC 8018).
    private static func pbkdf2(_ password: [UInt8], _ salt: [UInt8]) -> [UInt8] {
        var round = HMACSHA256.of(salt + [0, 0, 0, 1], key: password)
        var key = round
        for _ in 1..<pbkdf2Rounds {
            round = HMACSHA256.of(round, key: password)
            for index in key.indices { key[index] ^= round[index] }
        }
        return key
    }
}
