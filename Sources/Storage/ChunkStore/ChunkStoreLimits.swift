import Core

/// Every bound of the chunk store, and how they relate.
package enum ChunkStoreLimits {
    /// Extents start and end at multiples of this: what a hole can be punched into.
    package static let alignment = 4096
    /// The first page of a segment: its header.
    package static let segmentHeaderBytes = 4096
    /// Segments are a 256th of the capacity, within these bounds.
    package static let segmentBytesMin = 16 << 20
    package static let segmentBytesMax = 1 << 30
    /// Blocks of one chunk, at most.
    package static let blockCountMax =
        (Limits.sealedChunkBytesMax + Limits.sealedBlockBytes - 1) / Limits.sealedBlockBytes
    /// Header of an extent: fixed part, checksum table, owner record, a fragment's fields.
    package static let extentHeaderBytesMax =
        ExtentHeader.fixedBytes + 4 * blockCountMax + Limits.ownerRecordBytesMax
        + ExtentHeader.fragmentInfoBytes
    package static let extentBytesMax =
        (extentHeaderBytesMax + Limits.sealedChunkBytesMax + alignment - 1) / alignment * alignment
    /// Chunks up to this size are written as one image, header and payload together, and live in
    /// segments of their own, so that a small commit never waits for the bytes of a large one.
    package static let smallBytesMax = 4 * Limits.sealedBlockBytes
    /// Zeros that are written ahead of groups of small chunks up to the second size.
    static let prefillBytes = 512 << 10
    static let prefilledGroupBytesMax = 192 << 10
    /// Images that wait for their commit: bytes of memory.
    static let waitingImageBytesMax = 64 << 20
    /// Under a memory limit, they still fit a group of every gateway's small uploads.
    static let waitingImageBytesMin: Int = 16 << 20
    /// Images that go into one vectored write.
    static var piecesPerWriteMax: Int { ProcessDoors.limit(64, tight: 1) }
    /// A large write goes to the disk in pieces of this size.
    static var writeWindowBytes: Int { ProcessDoors.limit(usualWindowBytes, tight: 16 * alignment) }
    private static let usualWindowBytes: Int =
        ProcessMemory.current.hasSmallBuffers ? 256 << 10 : 1 << 20
    /// Large writes under way, with two windows each; more are refused, and go elsewhere.
    static let writeWindowsMax = 256
    /// Windows of ended writes whose memory is kept for the next.
    static let writeWindowsKeptMax = 8
    /// Jobs that may wait for one thread.
    package static let jobCountMax = 4096
    package static let readThreadCount = 3
    package static let repairThreadCount = 2
    package static let writeThreadCount = 2
    /// Changes that the index does not have yet: written to it from here on…
    static var recentCountFlush: Int { ProcessDoors.limit(2048, tight: 1) }
    static let recentBytesFlush = 512 << 20
    /// …or when this old; writers wait above the maximum.
    static let recentAgeMilliseconds: UInt64 = 2_000
    static let recentCountMax = 65_536
    /// Locations kept in memory: two generations of this many.
    static var cachedLocationsPerGeneration: Int { ProcessDoors.limit(usualLocations, tight: 1) }
    private static let usualLocations: Int = ProcessMemory.cache(32_768, atLeast: 4_096)
    /// Open segment files.
    static var openFilesMax: Int { ProcessDoors.limit(512, tight: 1) }
    /// Room left on the disk for the index and tombstones: a 50th of the capacity within these.
    static let reserveBytesMin = 8 << 20
    static let reserveBytesMax = 1 << 30
    /// Numbers of segments and tombstone files: given one by one, so that none comes near the end
    /// of its 32 bits. Others are no files of ours.
    static let fileNumbers: ClosedRange<UInt32> = 1...1 << 31
    /// One file of tombstones: a header and 64 bytes each.
    static let tombstoneFileBytes = 4 << 20
    /// Tombstones are kept this long: a node that was away for longer must not rejoin with its
    /// chunks unasked (it asks the catalogue instead).
    package static let tombstoneMilliseconds: Int64 = 30 * 24 * 3600 * 1000
    /// Ids in one delete.
    package static let deleteCountMax = 1_000
    /// Ids in one page of a list.
    package static let listCountMax = 10_000
    /// Holes that were punched and not synced: synced when so many or so old. A power loss within
    /// makes opening punch them again.
    static var unsyncedHolesMax: Int { ProcessDoors.limit(16_384, tight: 1) }
    static let unsyncedHolesMilliseconds: UInt64 = 60_000
    /// Copies that wait for a record that names them: writers get `full` above that, since only a
    /// full disk keeps records from being written.
    static let staleCopiesMax = 65_536
    /// Extents that wait for their holes: deletes punch them themselves above that.
    static var buriedMax: Int { ProcessDoors.limit(16_384, tight: 2) }
    /// Rows in one transaction of recovery: several for each partition, whose rows share a page.
    static var scannedRowsMax: Int { ProcessDoors.limit(recentCountMax, tight: 1) }
    /// Chunks of damaged segments that one pass over the index collects.
    static var suspectChunksMax: Int { ProcessDoors.limit(262_144, tight: 1) }
    /// Extents that recovery frees at once, and rows of old tombstones that go in one transaction.
    static var recoveryBatchCount: Int { ProcessDoors.limit(4_096, tight: 1) }

    /// The sample of chunk sizes: the least chunks to take one of, and its extent.
    static let sampledCountMin = 100
    static let sampledPartitionsMax = 256
    static let sampledPerPartitionMax = 16

    /// How long a check of the files serves look-ups, at least.
    static let fileCheckMilliseconds: UInt64 = 20
    /// Checks that nothing asks for take at most one part in so many of the time.
    static let routineCheckDivisor: UInt64 = 100
    /// Corrupt copies that are remembered, and those that a problem names.
    package static let corruptCountMax = 16_384
    static let corruptNamesMax = 4

    /// Pages that the disk can't give while a store is opened: with more, it isn't.
    package static let unreadablePagesMax = 64

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        precondition(extentHeaderBytesMax <= alignment, "a header is read in one page")
        precondition(
            segmentBytesMin >= segmentHeaderBytes + extentBytesMax, "a segment holds any chunk")
        precondition(segmentBytesMin % alignment == 0, "segments are whole pages")
        precondition(writeWindowBytes % alignment == 0, "windows are whole pages")
        precondition(writeWindowsKeptMax <= writeWindowsMax, "what is kept was in use")
        precondition(recentCountFlush < recentCountMax, "the index has time to follow")
        precondition(smallBytesMax * 16 <= waitingImageBytesMax, "a group is more than one")
        precondition(tombstoneFileBytes % TombstoneRecord.byteCount == 0, "whole tombstones")
        precondition(
            deleteCountMax * TombstoneRecord.byteCount
                <= tombstoneFileBytes - SegmentHeader.byteCount, "a delete fits one file")
        precondition(segmentBytesMax / alignment <= Int(UInt32.max), "places fit their field")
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
