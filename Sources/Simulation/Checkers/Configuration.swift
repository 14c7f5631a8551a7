/// A bit set of pending operations, each identified by the slot that it occupies while it runs.
struct SlotSet: Hashable {
    static let slotCount = 128

    private(set) var bits: UInt128 = 0

    var count: Int { bits.nonzeroBitCount }
    /// The lowest slot that is not in the set, if any.
    var firstFree: Int? {
        let slot = (~bits).trailingZeroBitCount
        return slot < Self.slotCount ? slot : nil
    }

    func contains(_ slot: Int) -> Bool { bits & (1 << UInt128(slot)) != 0 }
    mutating func insert(_ slot: Int) { bits |= 1 << UInt128(slot) }
    mutating func remove(_ slot: Int) { bits &= ~(1 << UInt128(slot)) }

    func union(_ other: SlotSet) -> SlotSet { SlotSet(bits: bits | other.bits) }
    func intersection(_ other: SlotSet) -> SlotSet { SlotSet(bits: bits & other.bits) }
    func subtracting(_ other: SlotSet) -> SlotSet { SlotSet(bits: bits & ~other.bits) }

    /// The lowest slot, taken out of the set.
    mutating func popFirst() -> Int? {
        guard bits != 0 else { return nil }
        let slot = bits.trailingZeroBitCount
        bits &= bits - 1
        return slot
    }
}

/// The indeterminate writes (those of unknown outcome) that a configuration has used. Writes of one
/// kind are interchangeable, so only their number is kept, and the oldest are used first.
///
/// Those with an `If-Match` are not counted. Each needs a value that is written once, and replaces
/// it, so no path can use one twice.
struct UsedWrites {
    var deletes: Int32 = 0
    var puts: Int32 = 0
    var creations: Int32 = 0
    /// The writes whose value a condition refers to are tracked singly. Each appears at most once,
    /// and there are rarely any.
    var tracked: [KeyState] = []

    /// Whether whatever can follow `other` can also follow this.
    func isNoMore(than other: UsedWrites) -> Bool {
        deletes <= other.deletes && puts <= other.puts && creations <= other.creations
            && (tracked.isEmpty || tracked.allSatisfy { other.tracked.contains($0) })
    }

    func adding(_ state: KeyState) -> UsedWrites {
        var result = self
        result.tracked.append(state)
        return result
    }
}

/// One state of the linearizability search: a value that the key may hold, and the operations that
/// have taken effect to get there.
struct Configuration {
    struct Place: Hashable {
        var state: KeyState
        /// Operations that have taken effect and not yet returned.
        var done: SlotSet
    }

    var place: Place
    var used: UsedWrites
}

/// A set of configurations that keeps, for each place, only those that have used the fewest
/// indeterminate writes. It is in insertion order, so that the search is deterministic.
struct ConfigurationSet {
    private struct Costs {
        /// Invariant: none of them dominates another by `isNoMore(than:)`.
        var first: UsedWrites
        var others: [UsedWrites] = []
    }

    private var places: [Configuration.Place] = []
    private var costs: [Costs] = []
    /// The position of each place. Kept only for sets that are too large for a linear search.
    private var index: [Configuration.Place: Int] = [:]
    private static let unindexedMax = 8

    var isEmpty: Bool { places.isEmpty }

    func forEach(_ body: (Configuration) -> Void) {
        for (place, cost) in zip(places, costs) {
            body(Configuration(place: place, used: cost.first))
            for used in cost.others { body(Configuration(place: place, used: used)) }
        }
    }

    /// - Returns: `false` if the set has a configuration at the same place that has used no more.
    mutating func insert(_ new: Configuration) -> Bool {
        guard let at = find(new.place) else {
            append(new)
            return true
        }
        if costs[at].first.isNoMore(than: new.used) { return false }
        if costs[at].others.contains(where: { $0.isNoMore(than: new.used) }) { return false }
        costs[at].others.removeAll { new.used.isNoMore(than: $0) }
        if new.used.isNoMore(than: costs[at].first) {
            costs[at].first = new.used
        } else {
            costs[at].others.append(new.used)
        }
        return true
    }

    private func find(_ place: Configuration.Place) -> Int? {
        places.count <= Self.unindexedMax ? places.firstIndex(of: place) : index[place]
    }

    private mutating func append(_ new: Configuration) {
        places.append(new.place)
        costs.append(Costs(first: new.used))
        if places.count == Self.unindexedMax + 1 {
            for (at, place) in places.enumerated() { index[place] = at }
        } else if places.count > Self.unindexedMax {
            index[new.place] = places.count - 1
        }
    }
}
