import Messages

/// What a process has for decrypting key rings: `ENCRYPTION_KEY`, and the values of slots that
/// Vault has decrypted for it. Pure.
package struct KeyRingAccess: Sendable {
    private static let decryptedMax = 2 * KeyRingLimits.slotsMax * (KeyRingLimits.othersMax + 1)

    /// `ENCRYPTION_KEY`. May be empty.
    package let values: [[UInt8]]
    /// The transit key whose newest slot comes before all of ``values``.
    package let ringKey: String?
    private let oldRingKey: String?
    private var decrypted: [TransitCiphertext: [UInt8]] = [:]

    package init(values: [[UInt8]], ringKey: String? = nil, oldRingKey: String? = nil) {
        self.values = values
        self.ringKey = ringKey
        self.oldRingKey = oldRingKey
    }

    package var isEmpty: Bool { values.isEmpty && ringKey == nil && oldRingKey == nil }

    /// The slot whose value is this process's first.
    package func firstSlot(in ring: ProtoKeyRing) -> TransitCiphertext? {
        ring.current.transitCiphertexts.last { $0.key == ringKey }
    }

    /// What Vault has yet to decrypt: the current ring's slots first, and the newest first.
    package func undecrypted(in ring: ProtoKeyRing) -> [TransitCiphertext] {
        slots(in: ring).filter { decrypted[$0] == nil }
    }

    package mutating func add(_ value: [UInt8], of slot: TransitCiphertext, in ring: ProtoKeyRing) {
        if decrypted.count >= Self.decryptedMax {
            let needed = Set(slots(in: ring))
            decrypted = decrypted.filter { needed.contains($0.key) }
        }
        decrypted[slot] = value
    }

    /// - Parameter proposed: A decrypted value to list first, although it has no slot yet.
    package func view(of ring: ProtoKeyRing, first proposed: TransitCiphertext? = nil)
        -> KeyRingView
    {
        let firstSlot = proposed ?? firstSlot(in: ring)
        let first =
            ringKey == nil
            ? values.first.map { SlotValue(bytes: $0) }
            : firstSlot.flatMap { slot in
                decrypted[slot].map { SlotValue(bytes: $0, transit: slot) }
            }
        return KeyRingView(
            ring, first: first, older: Array(values.dropFirst(ringKey == nil ? 1 : 0)),
            fromVault: slots(in: ring).filter { $0 != firstSlot }.compactMap { decrypted[$0] })
    }

    private func slots(in ring: ProtoKeyRing) -> [TransitCiphertext] {
        ring.allRings.flatMap { $0.transitCiphertexts.suffix(KeyRingLimits.slotsMax).reversed() }
            .filter { $0.key == ringKey || $0.key == oldRingKey }
    }
}
