import Core
import Messages

/// The cluster's key ring as one gateway can decrypt it, and the changes that it may propose. Pure.
///
/// A rotation has three steps. A gateway adds a slot for its first value and imports its other
/// values. Once all gateways list that value first, one of them removes the other slots and
/// generates the next key. That key becomes active once every gateway has loaded it.
package struct KeyRingView: Sendable {
    package let ring: ProtoKeyRing
    /// Of all of the gateway's values, in order.
    package let valueIDs: [UInt64]
    /// `nil` until Vault has provided it.
    private let first: SlotValue?
    /// The other values of `ENCRYPTION_KEY`.
    private let older: [[UInt8]]
    private let current: UnwrappedKeyRing?
    /// For each of the ring's `others`.
    private let others: [UnwrappedKeyRing?]

    /// - Parameter fromVault: Further values. They encrypt no data key, so are not imported.
    init(_ ring: ProtoKeyRing, first: SlotValue?, older: [[UInt8]], fromVault: [[UInt8]]) {
        let values = (first.map { [$0.bytes] } ?? []) + fromVault + older
        self.ring = ring
        self.first = first
        self.older = older
        valueIDs = values.map(KeyID.of)
        current = UnwrappedKeyRing(ring.current, values: values)
        others = ring.others.map { UnwrappedKeyRing($0, values: values) }
    }

    package var firstID: UInt64? { first?.id }
    package var exists: Bool { ring.generation != 0 }
    package var isDecrypted: Bool { current != nil }
    /// Of all rings that the values decrypt.
    package var keys: [[UInt8]] { ([current] + others).compactMap { $0?.keys }.flatMap { $0 } }
    package var activeKey: UInt64? { current.flatMap { $0.activeKey == 0 ? nil : $0.activeKey } }
    /// Whether only the first value decrypts the ring.
    package var isRetired: Bool { isDecrypted && ring.current.valueIDs == firstID.map { [$0] } }

    /// The values after the first that the gateway can do without.
    package var removableValues: [UInt64] {
        guard isDecrypted, let firstID, ring.current.valueIDs.contains(firstID) else { return [] }
        let needed = ring.others.flatMap(\.valueIDs)
        return older.map(KeyID.of).filter {
            !needed.contains($0) && (isFull || ring.current.keyIds.contains($0))
        }
    }

    package var isFull: Bool { ring.current.keyIds.count >= KeyRingLimits.keysMax }

    /// The cluster's first ring. Every value gets a slot, since other gateways may have only one.
    ///
    /// - Returns: `nil` without a first value.
    package func created(random: Randomness) -> ProtoKeyRing? {
        guard let first else { return nil }
        var new = UnwrappedKeyRing(random: random)
        for value in older.reversed() { new.addSlot(for: SlotValue(bytes: value), random: random) }
        new.addSlot(for: first, random: random)
        new.add(older)
        new.addNextKey(random: random)
        return next(new, random: random)
    }

    /// Adds a slot for the first value, and merges the other rings that this gateway can decrypt;
    /// `nil` if there is nothing to do.
    ///
    /// A value that has leaked must not reveal its successor. So the first value is never imported,
    /// and the others only with such a change: in `old,new`, the second is not an older one.
    package func extended(random: Randomness) -> ProtoKeyRing? {
        guard var new = current else { return superseded() }
        let hasNewSlot = first.map { new.addSlot(for: $0, random: random) } ?? false
        let unmerged = zip(ring.others, others).filter { _, other in
            other.map { !new.add($0.keys) } ?? true
        }.map(\.0)
        guard hasNewSlot || unmerged.count < others.count else { return nil }
        new.add(older)
        var changed = next(new, random: random)
        changed.others = unmerged
        return changed
    }

    /// Makes the next key active; `nil` if there is none. Every gateway must have loaded this ring.
    package func activated(random: Randomness) -> ProtoKeyRing? {
        guard var new = current, new.nextKey != 0 else { return nil }
        (new.activeKey, new.nextKey) = (new.nextKey, 0)
        return next(new, random: random)
    }

    /// Leaves the first value as the only one that decrypts the ring, and generates the next key.
    /// A ring that the gateway cannot decrypt is kept among the others, in case its value is found.
    ///
    /// - Returns: `nil` without a first value, or if no more such rings can be kept.
    package func retired(at now: WallTime, random: Randomness) -> ProtoKeyRing? {
        guard let first else { return nil }
        var new = current ?? UnwrappedKeyRing(random: random)
        new.removeSlots(except: first, random: random)
        new.add(older)
        new.addNextKey(random: random)
        var changed = next(new, random: random)
        changed.rotatedMs = now.milliseconds
        if exists, !isDecrypted { changed.others.append(ring.current) }
        return changed.others.count <= KeyRingLimits.othersMax ? changed : nil
    }

    /// After a restore to before a rotation: goes back to the later ring that a storage node kept.
    private func superseded() -> ProtoKeyRing? {
        let restored = Set(ring.current.keyIds)
        let later = ring.others.indices.filter {
            others[$0] != nil && restored.isStrictSubset(of: ring.others[$0].keyIds)
        }.max { ring.others[$0].keyIds.count < ring.others[$1].keyIds.count }
        guard let later else { return nil }
        var changed = ring
        changed.generation += 1
        changed.current = changed.others.remove(at: later)
        return changed
    }

    private func next(_ current: UnwrappedKeyRing, random: Randomness) -> ProtoKeyRing {
        var changed = ring
        changed.generation += 1
        changed.current = current.wrapped(random: random)
        return changed
    }
}
