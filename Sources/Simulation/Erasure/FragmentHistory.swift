import Core

/// What has happened to fragments in a run, mostly from successive samples of the disks. Pure.
struct FragmentHistory {
    enum Event: String, CaseIterable {
        /// A node acknowledged one to a gateway.
        case written
        /// A node gained a slot that another node had.
        case copied
        /// A node gained a slot that no running node had.
        case rebuilt
        /// A node replaced one slot by another.
        case exchanged
        /// A node removed one without a tombstone.
        case dropped
        /// A node deleted one of a chunk that was never referenced.
        case swept
        /// A restored map names a node for another slot than it holds.
        case misplaced
        /// Conversions: from copies, between profiles, and to copies.
        case encoded, recoded, decoded
    }

    enum Holding: Equatable {
        case slot(Int)
        case absent
        case tombstone

        var slot: Int? { if case .slot(let slot) = self { slot } else { nil } }
    }

    /// Whether gateways lose their commits, as they do in a crash after writing the chunks.
    var dropsCommits = false
    /// The coded chunks of those commits.
    var orphans: Set<ChunkID> = []
    private(set) var counts: [Event: Int] = [:]
    private var last: [ChunkID: [NodeID: Holding]] = [:]

    var summary: String {
        Event.allCases.compactMap { event in counts[event].map { "\(event): \($0)" } }
            .joined(separator: ", ")
    }

    mutating func count(_ event: Event) { counts[event, default: 0] += 1 }

    mutating func swapped(_ old: ChunkID, for new: ChunkID) {
        count(old.profile == nil ? .encoded : new.profile == nil ? .decoded : .recoded)
    }

    /// - Parameter holdings: Of the nodes whose disks can be read now.
    /// - Returns: A slot that a node has dropped although none of these nodes has it, unless the
    ///   chunk was deleted.
    mutating func sample(_ chunk: ChunkID, _ holdings: [NodeID: Holding]) -> Int? {
        defer { last[chunk, default: [:]].merge(holdings) { $1 } }
        guard let before = last[chunk] else { return nil }
        var removed: Set<Int> = []
        for (node, holding) in holdings where holding != before[node] {
            switch (before[node]?.slot, holding) {
            case (nil, .slot):
                count(holdings.keys.contains { before[$0] == holding } ? .copied : .rebuilt)
            case (let old?, .slot), (let old?, .absent):
                count(holding == .absent ? .dropped : .exchanged)
                removed.insert(old)
            case (.some, .tombstone): if orphans.contains(chunk) { count(.swept) }
            case (nil, _): break
            }
        }
        if holdings.values.contains(.tombstone) || orphans.contains(chunk) { return nil }
        return removed.subtracting(holdings.values.compactMap(\.slot)).min()
    }
}
