/// What the store did since it was opened.
package struct ChunkStoreCounters: Sendable, Equatable {
    package var chunksWritten: UInt64 = 0
    package var bytesWritten: UInt64 = 0
    /// Groups of writes committed together, and the fdatasync calls that took.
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
    /// What opening found: half-written extents given up, chunks whose segment is gone or that were
    /// corrupt as the index was made anew, damaged records of tombstones.
    package var tornExtents: UInt64 = 0
    package var lostChunks: UInt64 = 0
    package var damagedTombstones: UInt64 = 0
    package var indexRebuilds: UInt64 = 0
    /// Passes over the whole index that damaged segments took then.
    package var indexPasses: UInt64 = 0
    /// Pages that the disk did not give then.
    package var unreadablePages: UInt64 = 0
    package init() {}
}

/// Room by the store's own account.
package struct ChunkStoreUsage: Sendable, Equatable {
    package let chunkCount: Int
    /// Bytes of extents that hold chunks.
    package let usedBytes: Int
    /// Bytes that writes under way may still take.
    package let promisedBytes: Int
    /// What new chunks of any size may still take; 0 means full.
    package let freeBytes: Int
    package let capacityBytes: Int
    package let segmentCount: Int
    /// How many of the chunks are fragments.
    package var fragmentCount = 0
}
