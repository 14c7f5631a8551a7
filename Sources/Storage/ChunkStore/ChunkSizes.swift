@_spi(ChunkPartition) import Core
import SQLite

/// Sums over a sample of a store's chunks, from which `dstnode status` estimates usable space.
package struct ChunkSizes: Equatable, Sendable {
    /// Bytes of replicated chunks whose size is below, within and above
    /// ``StripeLayout/smallChunkBytes``.
    package var tinyCopyBytes: Double = 0
    package var smallCopyBytes: Double = 0
    package var largeCopyBytes: Double = 0
    /// Bytes of fragments, without the share that is parity.
    package var codedBytes: Double = 0
    /// Bytes of all copies and fragments: first the payload alone, then with headers and padding.
    package var payloadBytes: Double = 0
    package var extentBytes: Double = 0

    package init() {}

    mutating func add(_ location: ChunkLocation, profile: ErasureProfile?, weight: Double) {
        let bytes = Double(location.payloadBytes) * weight
        payloadBytes += bytes
        extentBytes += Double(location.extent.bytes) * weight
        if let profile {
            codedBytes += bytes * Double(profile.dataCount) / Double(profile.width)
        } else if StripeLayout.isSmall(chunkBytes: location.payloadBytes) {
            smallCopyBytes += bytes
        } else if location.payloadBytes < StripeLayout.smallChunkBytes.upperBound / 2 {
            tinyCopyBytes += bytes
        } else {
            largeCopyBytes += bytes
        }
    }
}

extension ChunkStore {
    /// The latest sample; `nil` while the store has too few chunks for one.
    package var sizes: ChunkSizes? { state.withLock { $0.sizes } }

    /// Samples the index again once an eighth of its chunks have changed. Blocks.
    func sampleSizes() {
        let counts = state.withLock { state -> [PartitionID: Int]? in
            let count = state.segments.liveCount
            if count < ChunkStoreLimits.sampledCountMin { state.sizes = nil }
            guard count >= ChunkStoreLimits.sampledCountMin, state.failure == nil,
                state.sizes == nil || state.unsampledChanges >= count / 8
            else { return nil }
            state.unsampledChanges = 0
            return state.segments.partitionCounts
        }
        guard let counts else { return }
        do {
            let sizes = try index.sample(counts)
            state.withLock { $0.sizes = sizes }
        } catch {
            _ = indexFailed(error)
        }
    }
}

extension ChunkIndex {
    /// Reads the newest chunks of evenly spaced partitions, each weighted by the number of chunks
    /// that it represents. The sample size does not grow with the store.
    ///
    /// - Parameter counts: Chunks by partition.
    /// - Returns: `nil` if none of them is in the index yet.
    func sample(_ counts: [PartitionID: Int]) throws -> ChunkSizes? {
        let step = max(1, counts.values.reduce(0, +) / ChunkStoreLimits.sampledPartitionsMax)
        var sizes = ChunkSizes()
        var passed = 0
        for (partition, count) in counts.sorted(by: { $0.key < $1.key }) {
            // Sample once per `step` chunks; `hits` is how many such points fall in this partition.
            let hits = (passed + count) / step - passed / step
            passed += count
            guard hits > 0 else { continue }
            let locations = try newest(in: partition)
            for location in locations {
                sizes.add(
                    location, profile: partition.profile,
                    weight: Double(hits) / Double(locations.count))
            }
        }
        return sizes.payloadBytes > 0 ? sizes : nil
    }

    private func newest(in partition: PartitionID) throws -> [ChunkLocation] {
        let first = UInt64(partition.idPrefix) << 48
        return try pool.read { db in
            // The inner limit bounds the number of tombstone rows that are skipped.
            try db.statement(
                """
                SELECT * FROM (
                    SELECT segment, offset, header, bytes FROM chunks WHERE high BETWEEN ?1 AND ?2
                    ORDER BY high DESC LIMIT ?3 * 16
                ) WHERE segment > 0 LIMIT ?3
                """
            ).bind(1, Self.signed(first)).bind(2, Self.signed(first | (1 << 48 - 1)))
                .bind(3, ChunkStoreLimits.sampledPerPartitionMax)
                .rows { try Self.entry($0).location }.compactMap { $0 }
        }
    }
}
