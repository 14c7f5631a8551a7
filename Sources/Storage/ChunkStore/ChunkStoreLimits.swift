import Core

/// The limits of the chunk store, and the relations between them. Where a limit has a `tight`
/// value, some simulation runs use that instead, to reach the limit often.
package enum ChunkStoreLimits {
    /// The page size. Extents start and end at multiples of it, so that they can be punched out.
    package static let alignment = 4096
    /// The first page of a segment: its header.
    package static let segmentHeaderBytes = 4096
    /// Segments are a 256th of the capacity, within these bounds.
    package static let segmentBytesMin = 16 << 20
    package static let segmentBytesMax = 1 << 30
    /// The most blocks in one chunk.
    package static let blockCountMax =
        (Limits.encryptedChunkBytesMax + Limits.encryptedBlockBytes - 1)
        / Limits.encryptedBlockBytes
    /// The largest extent header: fixed part, checksum table, owner record and fragment fields.
    package static let extentHeaderBytesMax =
        ExtentHeader.fixedBytes + 4 * blockCountMax + Limits.ownerRecordBytesMax
        + ExtentHeader.fragmentInfoBytes
    package static let extentBytesMax =
        (extentHeaderBytesMax + Limits.encryptedChunkBytesMax + alignment - 1) / alignment
        * alignment
    /// Chunks up to this size are written as one in-memory image of header and payload. They have
    /// their own segments, so that a small commit never waits for the sync of a large chunk.
    package static let smallBytesMax = 4 * Limits.encryptedBlockBytes
    /// How many zeros are written ahead of small chunks, to make later syncs cheaper.
    static let prefillBytes = 512 << 10
    /// Commit groups larger than this write no zeros ahead.
    static let prefilledGroupBytesMax = 192 << 10
    /// The most memory for small writes that are waiting for their commit.
    static let waitingImageBytesMax = 64 << 20
    /// The floor of that limit when memory is divided among stores. It still fits one group with
    /// the small uploads of every gateway.
    static let waitingImageBytesMin: Int = 16 << 20
    /// The most small chunks in one vectored write.
    static var piecesPerWriteMax: Int { ProcessOverrides.limit(64, tight: 1) }
    /// A large write goes to the disk in pieces of this size, called windows.
    static var writeWindowBytes: Int {
        ProcessOverrides.limit(usualWindowBytes, tight: 16 * alignment)
    }
    private static let usualWindowBytes: Int =
        ProcessMemory.current.hasSmallBuffers ? 256 << 10 : 1 << 20
    /// The most large writes in flight, each with two window buffers. Further writes are refused
    /// and go to other nodes.
    static let writeWindowsMax = 256
    /// The most window buffers that are kept for reuse.
    static let writeWindowsKeptMax = 8
    /// The most jobs queued for one thread.
    package static let jobCountMax = 4096
    package static let readThreadCount = 3
    package static let repairThreadCount = 2
    package static let writeThreadCount = 2
    /// Recent changes (durable writes and deletes that the index lacks) are flushed to it once they
    /// reach this count, `recentBytesFlush` of payload, or `recentAgeMilliseconds` of age.
    static var recentCountFlush: Int { ProcessOverrides.limit(2048, tight: 1) }
    static let recentBytesFlush = 512 << 20
    static let recentAgeMilliseconds: UInt64 = 2_000
    /// Writers wait for a flush once there are this many recent changes.
    static let recentCountMax = 65_536
    /// The size of each of the location cache's two generations.
    static var cachedLocationsPerGeneration: Int {
        ProcessOverrides.limit(usualLocations, tight: 1)
    }
    private static let usualLocations: Int = ProcessMemory.cache(32_768, atLeast: 4_096)
    /// An index of this size is read into the page cache before it is opened, which takes a hard
    /// disk seconds, where a seek for each page that the start needs would take minutes.
    static let largeIndexBytes = 16 << 20
    /// The most segment files that are kept open.
    static var openFilesMax: Int { ProcessOverrides.limit(512, tight: 1) }
    /// Free space reserved for the index and tombstones: a 50th of the capacity, within these
    /// bounds.
    static let reserveBytesMin = 8 << 20
    static let reserveBytesMax = 1 << 30
    /// Valid numbers of segment and tombstone files. They are assigned consecutively, so none comes
    /// near the 32-bit limit. Files with other numbers are ignored.
    static let fileNumbers: ClosedRange<UInt32> = 1...1 << 31
    /// The size of a tombstone file, which holds a header and records of 64 bytes.
    static let tombstoneFileBytes = 4 << 20
    /// How long tombstones are kept. A node that was down for longer cannot learn of all deletes
    /// from other nodes' tombstones, and must check its chunks against the catalogue (the cluster's
    /// metadata) instead.
    package static let tombstoneMilliseconds: Int64 = 30 * 24 * 3600 * 1000
    /// The most ids in one delete.
    package static let deleteCountMax = 1_000
    /// The most ids in one page of a list.
    package static let listCountMax = 10_000
    /// Punched holes are synced once they reach this count or `unsyncedHolesMilliseconds` of age.
    /// After a power loss, recovery punches the unsynced ones again.
    static var unsyncedHolesMax: Int { ProcessOverrides.limit(16_384, tight: 1) }
    static let unsyncedHolesMilliseconds: UInt64 = 60_000
    /// The most stale copies (replaced or failed writes) that may wait for their record in the
    /// tombstone log. Beyond it writes fail with `full`, because only a full disk keeps records
    /// from being written.
    static let staleCopiesMax = 65_536
    /// The most dead extents that may wait for their holes to be punched. Beyond it the delete
    /// thread punches them itself.
    static var buriedMax: Int { ProcessOverrides.limit(16_384, tight: 2) }
    /// Rows per transaction in recovery: enough for several per partition, whose rows share a page.
    static var scannedRowsMax: Int { ProcessOverrides.limit(recentCountMax, tight: 1) }
    /// The number of chunks of damaged segments that one pass over the index collects.
    static var suspectChunksMax: Int { ProcessOverrides.limit(262_144, tight: 1) }
    /// The batch size for extents that recovery frees, and for expired tombstone rows that one
    /// transaction deletes.
    static var recoveryBatchCount: Int { ProcessOverrides.limit(4_096, tight: 1) }

    /// Sampling of chunk sizes (``ChunkSizes``): the fewest chunks that a store needs for a sample,
    /// the most partitions to sample, and the most chunks to read in each.
    static let sampledCountMin = 100
    static let sampledPartitionsMax = 256
    static let sampledPerPartitionMax = 16

    /// The shortest time for which lookups reuse the result of a check for files that were changed
    /// from outside.
    static let fileCheckMilliseconds: UInt64 = 20
    /// On a store with many files, routine checks take at most one part in this many of the time.
    static let routineCheckDivisor: UInt64 = 100
    /// The most corrupt copies that are tracked.
    package static let corruptCountMax = 16_384
    /// The most chunk ids in the message about corrupt copies.
    static let corruptNamesMax = 4

    /// The most unreadable pages that recovery tolerates. With more, the store does not open.
    package static let unreadablePagesMax = 64

    /// Asserts the relations between limits. Runs at startup and in a test.
    package static func check() {
        precondition(extentHeaderBytesMax <= alignment, "an extent header must fit in one page")
        precondition(
            segmentBytesMin >= segmentHeaderBytes + extentBytesMax,
            "the smallest segment must hold its header and the largest extent")
        precondition(
            segmentBytesMin % alignment == 0,
            "the minimum segment size must be a multiple of the page size")
        precondition(
            writeWindowBytes % alignment == 0,
            "the write window size must be a multiple of the page size")
        precondition(
            writeWindowsKeptMax <= writeWindowsMax,
            "the window buffers kept for reuse must not exceed the limit on large writes")
        precondition(
            recentCountFlush < recentCountMax,
            "the index flush threshold must be below the count that blocks writers")
        precondition(
            smallBytesMax * 16 <= waitingImageBytesMax,
            "the memory for uncommitted small writes must hold 16 small chunks")
        precondition(
            tombstoneFileBytes % TombstoneRecord.byteCount == 0,
            "the tombstone file size must be a multiple of the record size")
        precondition(
            deleteCountMax * TombstoneRecord.byteCount
                <= tombstoneFileBytes - SegmentHeader.byteCount,
            "the tombstones of one delete must fit in one file")
        precondition(
            segmentBytesMax / alignment <= Int(UInt32.max),
            "the page count of a segment must fit in 32 bits")
    }

    /// Size of new segments of a store of `capacity` bytes.
    static func segmentBytes(capacity: Int) -> Int {
        var bytes = segmentBytesMin
        while bytes < capacity / 256, bytes < segmentBytesMax { bytes *= 2 }
        return bytes
    }

    static func reserveBytes(capacity: Int) -> Int {
        min(max(capacity / 50, reserveBytesMin), reserveBytesMax)
    }
}
