import Core

/// Joins a chunk list with the indexes of packs. Both are sorted, so it holds only the indexes
/// whose bounds enclose the current chunk, and a few that it has read ahead.
struct PackMerge {
    /// A pack, and those of its records that the list has.
    struct Match: Sendable {
        let pack: Pack
        var records: [(slot: Pack.Slot, number: Int, plainBytes: Int)] = []
        /// Why its index cannot be used.
        var damage: BackupError?
        fileprivate var unvisited: ArraySlice<Pack.Slot> = []

        /// Less than half of it is needed.
        var isSparse: Bool { 2 * records.reduce(0) { $0 + $1.slot.range.count } < pack.bytes }

        fileprivate mutating func visit(_ entry: ChunkEntry, number: Int) {
            let order = entry.id.ageOrder
            while let slot = unvisited.first, slot.id.ageOrder < order { unvisited.removeFirst() }
            if let slot = unvisited.first, slot.id == entry.id,
                slot.range.count == entry.recordBytes
            {
                records.append((slot, number, entry.plainBytes))
            }
        }
    }

    let store: PackStore
    let packs: [Pack]

    /// Passes each pack that may have a chunk of the list, once the list has moved past it.
    func run(_ list: ChunkListReader, _ body: (Match) async throws -> Void) async throws {
        var unread = packs.sorted(by: Pack.isBefore)[...]
        var ahead: ArraySlice<Match> = []
        var open: [Match] = []
        try await list.forEach { entry, number in
            let order = entry.id.ageOrder
            while let index = open.firstIndex(where: { $0.pack.name.last.ageOrder < order }) {
                try await body(open.remove(at: index))
            }
            while let next = ahead.first?.pack ?? unread.first, next.name.first.ageOrder <= order {
                let isPassed = next.name.last.ageOrder < order
                if let match = ahead.popFirst() {
                    if !isPassed { open.append(match) }
                } else if isPassed {
                    unread.removeFirst()
                } else {
                    ahead = try await read(Array(unread.prefix(BackupLimits.requestsAtOnce)))[...]
                    unread.removeFirst(ahead.count)
                }
            }
            for index in open.indices { open[index].visit(entry, number: number) }
        }
        for match in open { try await body(match) }
    }

    private func read(_ packs: [Pack]) async throws -> [Match] {
        try await packs.concurrentMap(packs.count) { [store] pack in
            var match = Match(pack: pack)
            do {
                match.unvisited = try await store.slots(of: pack)[...]
            } catch {
                guard let damage = error as? BackupError, damage.isDamage else { throw error }
                match.damage = damage
            }
            return match
        }
    }
}

/// A set of entries of a chunk list, by their numbers: one bit each.
struct EntrySet: Sendable {
    private var words: [UInt64]
    private(set) var count = 0

    init(of list: BackupData.List) { words = Array(repeating: 0, count: list.count / 64 + 1) }

    func contains(_ number: Int) -> Bool { words[number / 64] >> (number % 64) & 1 == 1 }

    /// - Returns: Whether it is new.
    @discardableResult
    mutating func insert(_ number: Int) -> Bool {
        if contains(number) { return false }
        words[number / 64] |= 1 << (number % 64)
        count += 1
        return true
    }
}
