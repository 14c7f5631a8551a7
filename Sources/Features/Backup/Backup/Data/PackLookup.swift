import Core

/// Finds chunks by id in a set of packs, and caches the indexes that it has used last.
actor PackLookup {
    private typealias Read = Task<[Pack.Slot], any Error>

    private let store: PackStore
    /// Each is sorted, and its packs do not overlap.
    private let layers: [[Pack]]
    private var cache: [Pack: (read: Read, lastUse: Int)] = [:]
    private var useCount = 0

    init(_ packs: [Pack], in store: PackStore) {
        var layers: [[Pack]] = []
        for pack in packs.sorted(by: Pack.isBefore) {
            let first = pack.name.first.ageOrder
            if let free = layers.firstIndex(where: { $0[$0.count - 1].name.last.ageOrder < first })
            {
                layers[free].append(pack)
            } else {
                layers.append([pack])
            }
        }
        self.store = store
        self.layers = layers
    }

    /// The packs whose bounds enclose the chunk. Those with narrow bounds most likely have it, and
    /// come first.
    nonisolated func candidates(for id: ChunkID) -> [Pack] {
        let order = id.ageOrder
        func width(_ pack: Pack) -> UInt128 { pack.name.last.ageOrder - pack.name.first.ageOrder }
        return layers.compactMap { Self.first(in: $0) { $0.name.last.ageOrder >= order } }
            .filter { $0.name.first.ageOrder <= order }.sorted { width($0) < width($1) }
    }

    func slot(of id: ChunkID, in pack: Pack) async throws -> Pack.Slot? {
        let read = cache[pack]?.read ?? Task { [store] in try await store.slots(of: pack) }
        useCount += 1
        cache[pack] = (read, useCount)
        if cache.count > BackupLimits.cachedIndexesMax,
            let oldest = cache.min(by: { $0.value.lastUse < $1.value.lastUse })
        {
            cache[oldest.key] = nil
        }
        do {
            let slot = Self.first(in: try await read.value) { $0.id.ageOrder >= id.ageOrder }
            return slot?.id == id ? slot : nil
        } catch {
            cache[pack] = nil
            throw error
        }
    }

    /// By binary search.
    private static func first<Value>(in sorted: [Value], where matches: (Value) -> Bool) -> Value? {
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            if matches(sorted[middle]) { high = middle } else { low = middle + 1 }
        }
        return low < sorted.count ? sorted[low] : nil
    }
}
