/// A random 256-bit key, and the same key encrypted under a transit key.
package struct VaultDataKey: Sendable, CustomReflectable {
    package let plaintext: [UInt8]
    /// `vault:vVERSION:BASE64`.
    package let ciphertext: String

    package init(plaintext: [UInt8], ciphertext: String) {
        self.plaintext = plaintext
        self.ciphertext = ciphertext
    }

    /// Of the transit key.
    package var version: Int { Self.version(of: ciphertext) }
    package var customMirror: Mirror { Mirror(self, children: []) }

    /// 0 if it is not a ciphertext of the transit engine.
    package static func version(of ciphertext: String) -> Int {
        let parts = ciphertext.split(separator: ":")
        guard parts.count == 3, parts[1].hasPrefix("v") else { return 0 }
        return UInt32(parts[1].dropFirst()).map(Int.init) ?? 0
    }
}
