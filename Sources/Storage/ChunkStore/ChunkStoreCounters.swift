/// Counts the chunk store's operations and errors since it was opened.
package struct ChunkStoreCounters: Sendable, Equatable {
    package var chunksWritten: UInt64 = 0
    package var bytesWritten: UInt64 = 0
    /// The number of group commits, and of the fdatasync calls that they made.
    package var commitGroups: UInt64 = 0
    package var segmentSyncs: UInt64 = 0
    package var chunksDeleted: UInt64 = 0
    package var tombstoneSyncs: UInt64 = 0
    package var punchFailures: UInt64 = 0
    /// Old tombstone files that could not be read or removed.
    package var expiryFailures: UInt64 = 0
    package var chunksOpened: UInt64 = 0
    package var bytesRead: UInt64 = 0
    package var corruptBlocks: UInt64 = 0
    /// Half-written extents that recovery found.
    package var tornExtents: UInt64 = 0
    /// Chunks that recovery found lost: their segment was missing or truncated, or they were
    /// unreadable or corrupt when it scanned them.
    package var lostChunks: UInt64 = 0
    /// Damaged records that recovery found in the tombstone log.
    package var damagedTombstones: UInt64 = 0
    package var indexRebuilds: UInt64 = 0
    /// Full scans of the index that recovery needed for damaged segments.
    package var indexPasses: UInt64 = 0
    /// Pages that recovery could not read.
    package var unreadablePages: UInt64 = 0
    package init() {}
}

/// The store's space usage according to its own accounting.
package struct ChunkStoreUsage: Sendable, Equatable {
    package let chunkCount: Int
    /// Bytes of extents that hold chunks.
    package let usedBytes: Int
    /// Bytes reserved for writes in flight.
    package let reservedBytes: Int
    /// Space that is available to new chunks of any size; 0 means full.
    package let freeBytes: Int
    package let capacityBytes: Int
    package let segmentCount: Int
    /// How many of the chunks are fragments.
    package var fragmentCount = 0
}
