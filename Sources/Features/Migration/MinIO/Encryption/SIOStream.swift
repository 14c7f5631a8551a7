import Crypto
import Foundation

/// The `sio` stream format: fragments of 16 KiB, each followed by its tag.
///
/// A fragment's nonce ends with its number, from 1. Its associated data is a byte that marks the
/// last fragment, and the tag of an empty fragment 0.
package struct SIOStream {
    package enum Cipher: Sendable {
        case aesGCM, chaCha20Poly1305

        /// - Parameter bytes: The ciphertext, then the tag.
        /// - Returns: `nil` if it is not authentic.
        package func decrypt(
            _ bytes: some Collection<UInt8>, key: [UInt8], nonce: [UInt8],
            authenticating data: [UInt8]
        ) -> [UInt8]? {
            guard nonce.count == 12, bytes.count >= SIOStream.tagBytes else { return nil }
            let (box, key) = (Data(nonce + Array(bytes)), SymmetricKey(data: key))
            let plain: Data? =
                switch self {
                case .aesGCM:
                    try? AES.GCM.open(.init(combined: box), using: key, authenticating: data)
                case .chaCha20Poly1305:
                    try? ChaChaPoly.open(.init(combined: box), using: key, authenticating: data)
                }
            return plain.map { Array($0) }
        }

        fileprivate func encrypt(
            _ plain: [UInt8], key: [UInt8], nonce: [UInt8], authenticating data: [UInt8]
        ) throws -> [UInt8] {
            let key = SymmetricKey(data: key)
            switch self {
            case .aesGCM:
                let box = try AES.GCM.seal(
                    plain, using: key, nonce: .init(data: nonce), authenticating: data)
                return Array(box.ciphertext) + Array(box.tag)
            case .chaCha20Poly1305:
                let box = try ChaChaPoly.seal(
                    plain, using: key, nonce: .init(data: nonce), authenticating: data)
                return Array(box.ciphertext) + Array(box.tag)
            }
        }
    }

    package static let nonceBytes = 8
    private static let fragmentBytes = 16 << 10
    private static let tagBytes = 16

    private let cipher: Cipher
    private let key: [UInt8]
    private let nonce: [UInt8]

    package init(_ cipher: Cipher, key: [UInt8], nonce: [UInt8]) {
        (self.cipher, self.key, self.nonce) = (cipher, key, nonce)
    }

    package func encrypt(_ plain: [UInt8]) throws -> [UInt8] {
        try mapFragments(of: plain, size: Self.fragmentBytes) {
            try cipher.encrypt($0, key: key, nonce: $1, authenticating: $2)
        }
    }

    /// - Returns: `nil` if it is altered or truncated, or has another key.
    package func decrypt(_ bytes: [UInt8]) -> [UInt8]? {
        try? mapFragments(of: bytes, size: Self.fragmentBytes + Self.tagBytes) {
            guard let plain = cipher.decrypt($0, key: key, nonce: $1, authenticating: $2) else {
                throw CryptoKitError.authenticationFailure
            }
            return plain
        }
    }

    private func mapFragments(
        of bytes: [UInt8], size: Int,
        _ transform: (_ fragment: [UInt8], _ nonce: [UInt8], _ data: [UInt8]) throws -> [UInt8]
    ) throws -> [UInt8] {
        let tag = try cipher.encrypt([], key: key, nonce: nonce(of: 0), authenticating: [])
        let count = max(1, (bytes.count + size - 1) / size)
        var output: [UInt8] = []
        for number in 1...count {
            let fragment = Array(bytes[((number - 1) * size)...].prefix(size))
            output += try transform(fragment, nonce(of: number), [number == count ? 0x80 : 0] + tag)
        }
        return output
    }

    private func nonce(of fragment: Int) -> [UInt8] {
        nonce + withUnsafeBytes(of: UInt32(fragment).littleEndian) { Array($0) }
    }
}
