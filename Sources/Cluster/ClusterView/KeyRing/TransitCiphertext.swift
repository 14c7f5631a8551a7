import Messages

/// The value of a key ring slot, as Vault encrypted it.
package struct TransitCiphertext: Hashable, Sendable {
    /// The name of the transit key.
    package let key: String
    package let text: String

    package init(key: String, text: String) {
        self.key = key
        self.text = text
    }
}

extension ProtoKeyRingSlot {
    /// `nil` for a value of `ENCRYPTION_KEY`.
    package var transit: TransitCiphertext? {
        transitKey.isEmpty ? nil : TransitCiphertext(key: transitKey, text: transitCiphertext)
    }
}

extension ProtoWrappedKeyRing {
    /// The oldest first.
    package var transitCiphertexts: [TransitCiphertext] { slots.compactMap(\.transit) }

    /// What decrypts it, for messages.
    package var requirement: String {
        let keys = Set(transitCiphertexts.map(\.key)).sorted().map { "Vault's transit key \($0)" }
        let values = slots.reversed().filter { $0.transit == nil }.map {
            "the ENCRYPTION_KEY with id \(KeyID.name($0.valueID))"
        }
        return (keys + values).joined(separator: " or ")
    }
}
