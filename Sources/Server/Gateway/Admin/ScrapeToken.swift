import Core
import Foundation
import OIDC

/// The bearer token of `mc admin prometheus generate`: a JWT whose subject is an access key, signed
/// with that key's secret. Pure.
struct ScrapeToken {
    private struct Header: Decodable {
        let alg: String
    }

    private struct Claims: Decodable {
        let iss, sub: String
        let exp, nbf: Double?
    }

    private static let bytesMax = 2_048
    private static let hashes: [String: (algorithm: Digest.Algorithm, blockBytes: Int)] = [
        "HS256": (.sha256, 64), "HS512": (.sha512, 128),
    ]

    let accessKey: String
    private let hash: (algorithm: Digest.Algorithm, blockBytes: Int)
    private let signed, signature: [UInt8]

    /// `nil` if it is malformed, not valid now, or issued for another purpose.
    init?(authorization: String, now: WallTime) {
        guard authorization.utf8.count <= Self.bytesMax else { return nil }
        let words = authorization.split(separator: " ")
        guard words.count == 2, words[0].lowercased() == "bearer" else { return nil }
        let parts = words[1].utf8.split(
            separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let decoded = parts.compactMap { Base64URL.decode($0) }
        let seconds = Double(now.milliseconds) / 1000
        guard parts.count == 3, decoded.count == 3,
            let header = try? JSONDecoder().decode(Header.self, from: Data(decoded[0])),
            let claims = try? JSONDecoder().decode(Claims.self, from: Data(decoded[1])),
            let hash = Self.hashes[header.alg], claims.iss == "prometheus",
            seconds >= claims.nbf ?? 0, seconds < claims.exp ?? .infinity
        else { return nil }
        accessKey = claims.sub
        self.hash = hash
        signature = decoded[2]
        signed = Array(words[1].utf8.dropLast(parts[2].count + 1))
    }

    /// HMAC, as in RFC 2104.
    func isSigned(with secret: String) -> Bool {
        var key = Array(secret.utf8)
        if key.count > hash.blockBytes { key = Digest.of(key, hash.algorithm) }
        key += repeatElement(0, count: hash.blockBytes - key.count)
        let inner = Digest.of(key.map { $0 ^ 0x36 } + signed, hash.algorithm)
        let outer = Digest.of(key.map { $0 ^ 0x5C } + inner, hash.algorithm)
        return isEqualInConstantTime(outer, signature)
    }
}
