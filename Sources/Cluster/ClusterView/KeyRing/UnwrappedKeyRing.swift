import Core
import Foundation
import Messages

/// What decrypts one slot: a value of `ENCRYPTION_KEY`, or a data key from Vault.
struct SlotValue: Sendable {
    let bytes: [UInt8]
    var transit: TransitCiphertext?

    var id: UInt64 { KeyID.of(bytes) }
}

/// A decrypted `WrappedKeyRing`. A random ring key encrypts the keys, and each slot holds the ring
/// key for one ``SlotValue``.
struct UnwrappedKeyRing: Sendable {
    private static let slotPurpose = "dstorage key ring 1 slot"

    private var ringKey: [UInt8]
    private(set) var slots: [ProtoKeyRingSlot] = []
    private(set) var keys: [[UInt8]] = []
    var activeKey: UInt64 = 0
    var nextKey: UInt64 = 0

    /// An empty ring without slots.
    init(random: Randomness) { ringKey = random.bytes(BlockCipher.keyBytes) }

    /// - Returns: `nil` if none of `values` has a slot, or the ring is not authentic.
    init?(_ ring: ProtoWrappedKeyRing, values: [[UInt8]]) {
        let ringKeys = values.lazy.compactMap { value in
            let id = KeyID.of(value)
            return ring.slots.first { $0.valueID == id }.flatMap {
                Self.decrypt($0.wrappedKey, key: Self.slotKey(of: value))
            }
        }
        let size = BlockCipher.keyBytes
        guard let ringKey = ringKeys.first, ringKey.count == size,
            let plain = Self.decrypt(
                ring.encryptedKeys, key: ringKey, authenticating: Self.associatedData(of: ring)),
            plain.count == ring.keyIds.count * size
        else { return nil }
        self.ringKey = ringKey
        keys = stride(from: 0, to: plain.count, by: size).map { Array(plain[$0..<$0 + size]) }
        slots = ring.slots
        activeKey = ring.activeKey
        nextKey = ring.nextKey
        guard keys.map(KeyID.of) == ring.keyIds,
            [activeKey, nextKey].allSatisfy({ $0 == 0 || ring.keyIds.contains($0) })
        else { return nil }
    }

    func wrapped(random: Randomness) -> ProtoWrappedKeyRing {
        var ring = ProtoWrappedKeyRing()
        (ring.slots, ring.keyIds) = (slots, keys.map(KeyID.of))
        (ring.activeKey, ring.nextKey) = (activeKey, nextKey)
        ring.encryptedKeys = Self.encrypt(
            Array(keys.joined()), key: ringKey, authenticating: Self.associatedData(of: ring),
            random: random)
        return ring
    }

    /// - Returns: Whether the slot is new. A ring that has all the slots it may have gets no more.
    @discardableResult
    mutating func addSlot(for value: SlotValue, random: Randomness) -> Bool {
        let id = value.id
        guard slots.count < KeyRingLimits.slotsMax, !slots.contains(where: { $0.valueID == id })
        else { return false }
        var slot = ProtoKeyRingSlot()
        slot.valueID = id
        slot.wrappedKey = Self.encrypt(ringKey, key: Self.slotKey(of: value.bytes), random: random)
        if let transit = value.transit {
            (slot.transitKey, slot.transitCiphertext) = (transit.key, transit.text)
        }
        slots.append(slot)
        return true
    }

    /// Adds all of `new`, or none if they do not fit.
    ///
    /// - Returns: Whether the ring has them now.
    @discardableResult
    mutating func add(_ new: [[UInt8]]) -> Bool {
        var known = Set(keys)
        let missing = new.filter { known.insert($0).inserted }
        guard known.count <= KeyRingLimits.keysMax else { return false }
        keys += missing
        return true
    }

    /// Generates the key that is to become active. A full ring keeps its active key.
    mutating func addNextKey(random: Randomness) {
        let key = random.bytes(BlockCipher.keyBytes)
        if add([key]) { nextKey = KeyID.of(key) }
    }

    /// Replaces the ring key, which the holders of the other values know.
    mutating func removeSlots(except value: SlotValue, random: Randomness) {
        ringKey = random.bytes(BlockCipher.keyBytes)
        slots = []
        addSlot(for: value, random: random)
    }

    private static func slotKey(of value: [UInt8]) -> [UInt8] {
        HMACSHA256.derive(from: value, info: slotPurpose)
    }

    private static func associatedData(of ring: ProtoWrappedKeyRing) -> [UInt8] {
        ring.activeKey.bigEndianBytes + ring.nextKey.bigEndianBytes
    }

    private static func encrypt(
        _ plain: [UInt8], key: [UInt8], authenticating data: [UInt8] = [], random: Randomness
    ) -> Data {
        var cipher = BlockCipher(key: key)
        let nonce = random.bytes(BlockCipher.nonceBytes)
        return Data(nonce + cipher.encrypt(plain, nonce: nonce, authenticating: data))
    }

    private static func decrypt(
        _ bytes: Data, key: [UInt8], authenticating data: [UInt8] = []
    ) -> [UInt8]? {
        guard bytes.count > BlockCipher.nonceBytes + BlockCipher.tagBytes else { return nil }
        var cipher = BlockCipher(key: key)
        return cipher.decrypt(
            Array(bytes.dropFirst(BlockCipher.nonceBytes)),
            nonce: Array(bytes.prefix(BlockCipher.nonceBytes)), authenticating: data)
    }
}
