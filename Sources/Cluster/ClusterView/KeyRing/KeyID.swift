import Core

/// Identifies a value of `ENCRYPTION_KEY` or a key of the ring without revealing it.
package enum KeyID {
    /// The first eight bytes of the key's SHA-256, big-endian.
    package static func of(_ key: [UInt8]) -> UInt64 {
        Digest.of(key, .sha256).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// As messages show it.
    package static func name(_ id: UInt64) -> String { Hex.encode(id.bigEndianBytes) }

    package static func names(_ ids: [UInt64]) -> String { ids.map(name).joined(separator: ", ") }
}
