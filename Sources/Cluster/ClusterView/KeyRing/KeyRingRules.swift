import Messages

extension ProtoWrappedKeyRing {
    /// The values of `ENCRYPTION_KEY` that decrypt it, the oldest first.
    package var valueIDs: [UInt64] { slots.map(\.valueID) }
}

/// What coordinators and storage nodes decide about the key ring. Pure; it sees only ids.
extension ProtoKeyRing {
    package var allRings: [ProtoWrappedKeyRing] { (hasCurrent ? [current] : []) + others }

    /// Whether `copy` has a key that none of these rings has.
    package func lacksKeys(of copy: ProtoWrappedKeyRing) -> Bool {
        !Set(copy.keyIds).isSubset(of: allRings.flatMap(\.keyIds))
    }

    /// Whether retiring all values except `value` locks no serving gateway out.
    ///
    /// - Parameter gateways: The values of each gateway, including those that are down but not
    ///   lost; `nil` where they are unknown.
    package func mayRetireAll(except value: UInt64, gateways: [[UInt64]?]) -> Bool {
        gateways.allSatisfy { values in
            guard let values, !values.isEmpty else { return false }
            return values[0] == value || !values.contains(where: current.valueIDs.contains)
        }
    }

    /// The next generation, with a storage node's copy; `nil` if it adds nothing or does not fit.
    package func including(_ copy: ProtoWrappedKeyRing) -> ProtoKeyRing? {
        guard lacksKeys(of: copy), others.count < KeyRingLimits.offeredMax,
            (1...KeyRingLimits.slotsMax).contains(copy.slots.count),
            copy.keyIds.count <= KeyRingLimits.keysMax
        else { return nil }
        var changed = self
        changed.generation += 1
        if hasCurrent { changed.others.append(copy) } else { changed.current = copy }
        return changed
    }

    /// What a storage node keeps in place of `stored`: this ring, and the keys that it lacks.
    package func replacing(_ stored: ProtoKeyRing) -> ProtoKeyRing {
        var kept = self
        kept.others += stored.allRings.filter(lacksKeys).prefix(KeyRingLimits.othersMax)
        return kept
    }
}
