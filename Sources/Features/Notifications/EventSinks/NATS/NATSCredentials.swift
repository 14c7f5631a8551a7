import Crypto
import Delivery
import Foundation
import S3Base

/// A user's NKey, and the JWT if it comes from a `.creds` file.
///
/// An NKey is the base32 of a type prefix, an Ed25519 key and a CRC-16.
struct NATSCredentials: Sendable {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)
    /// Encodes as `U`.
    private static let userPrefix: UInt8 = 20 << 3

    let jwt: String?
    private let key: Curve25519.Signing.PrivateKey

    init(_ text: String) throws(InvalidTarget) {
        let words = text.split(whereSeparator: \.isWhitespace)
        let seed = words.first { $0.hasPrefix("SU") && $0.utf8.count == 58 } ?? ""
        let digits = seed.utf8.compactMap { Self.alphabet.firstIndex(of: $0).map { UInt8($0) } }
        let bytes = Self.regroup(digits, from: 5, to: 8)
        guard bytes.count == 36, Self.withChecksum(bytes.dropLast(2)) == bytes,
            let key = try? Curve25519.Signing.PrivateKey(rawRepresentation: bytes[2..<34])
        else {
            throw InvalidTarget(
                "the secret credentials must be a .creds file, or a user's NKey seed (SU...)")
        }
        self.key = key
        jwt = words.first { $0.hasPrefix("eyJ") }.map(String.init)
    }

    var publicKey: String {
        let bytes = Self.withChecksum([Self.userPrefix] + key.publicKey.rawRepresentation)
        let digits = Self.regroup(bytes, from: 8, to: 5)
        return String(decoding: digits.map { Self.alphabet[Int($0)] }, as: UTF8.self)
    }

    /// - Returns: Unpadded base64url.
    func signature(of nonce: String) throws -> String {
        Base64.encode(Array(try key.signature(for: Array(nonce.utf8))))
            .replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }

    /// Splits a string of bits into groups of another width. Bits that are left over are dropped.
    private static func regroup(_ groups: [UInt8], from: Int, to: Int) -> [UInt8] {
        var output: [UInt8] = []
        var (bits, count) = (0, 0)
        for group in groups {
            bits = bits << from | Int(group)
            count += from
            while count >= to {
                count -= to
                output.append(UInt8(bits >> count))
                bits &= (1 << count) - 1
            }
        }
        return output
    }

    /// CRC-16/XMODEM, little-endian.
    private static func withChecksum(_ bytes: [UInt8]) -> [UInt8] {
        var crc: UInt16 = 0
        for byte in bytes {
            crc ^= UInt16(byte) << 8
            for _ in 0..<8 { crc = crc & 0x8000 == 0 ? crc << 1 : (crc << 1) ^ 0x1021 }
        }
        return bytes + [UInt8(crc & 0xFF), UInt8(crc >> 8)]
    }
}
