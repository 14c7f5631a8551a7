@_spi(ChunkPartition) import Core

/// Changes that are durable in the segments and tombstone files but not yet in the index, like a
/// memtable. Lookups consult them before the index. The `active` generation takes new changes while
/// the `frozen` one is being written to the index.
struct RecentChanges: Sendable {
    private(set) var active: [ChunkID: ChunkEntry] = [:]
    private(set) var frozen: [ChunkID: ChunkEntry] = [:]
    private(set) var activeBytes = 0
    /// When the oldest change of `active` was made.
    private(set) var activeSince: UInt64?

    subscript(chunk: ChunkID) -> ChunkEntry? { active[chunk] ?? frozen[chunk] }

    var count: Int { active.count + frozen.count }

    mutating func put(_ chunk: ChunkID, _ entry: ChunkEntry, now: UInt64) {
        active[chunk] = entry
        activeBytes += entry.location?.payloadBytes ?? 0
        if activeSince == nil { activeSince = now }
    }

    /// Whether a new flush to the index is due, by count, size or age.
    func isDue(now: UInt64) -> Bool {
        if !frozen.isEmpty { return false }
        if active.count >= ChunkStoreLimits.recentCountFlush { return true }
        if activeBytes >= ChunkStoreLimits.recentBytesFlush { return true }
        guard let activeSince else { return false }
        return now >= activeSince + ChunkStoreLimits.recentAgeMilliseconds
    }

    /// Returns the changes to flush. They stay visible to lookups until ``thaw()``. After a failed
    /// flush, the old frozen generation is returned again, merged with the newer changes.
    mutating func freeze() -> [ChunkID: ChunkEntry] {
        frozen.merge(active) { _, newer in newer }
        active = [:]
        activeBytes = 0
        activeSince = nil
        return frozen
    }

    /// Discards the frozen generation, once the index has it.
    mutating func thaw() { frozen = [:] }

    /// The changes in a partition whose ids are greater than `after`.
    func entries(in partition: PartitionID, after: ChunkID?) -> [ChunkID: ChunkEntry] {
        func isWanted(_ chunk: ChunkID) -> Bool {
            chunk.partition == partition && (after.map { chunk > $0 } ?? true)
        }
        return frozen.filter { isWanted($0.key) }
            .merging(active.filter { isWanted($0.key) }) { _, newer in newer }
    }
}

/// Caches the locations of recently read chunks, in two generations: when the young one is full, it
/// replaces the old one. Entries may be stale, so a reader that finds the wrong header looks the
/// chunk up again.
struct LocationCache: Sendable {
    private var young: [ChunkID: ChunkLocation] = [:]
    private var old: [ChunkID: ChunkLocation] = [:]

    mutating func location(of chunk: ChunkID) -> ChunkLocation? {
        if let location = young[chunk] { return location }
        guard let location = old[chunk] else { return nil }
        put(chunk, location)
        return location
    }

    mutating func put(_ chunk: ChunkID, _ location: ChunkLocation) {
        if young.count >= ChunkStoreLimits.cachedLocationsPerGeneration {
            old = young
            young = [:]
        }
        young[chunk] = location
    }

    mutating func remove(_ chunk: ChunkID) {
        young[chunk] = nil
        old[chunk] = nil
    }
}
