import Core
import Raft

/// Limits of the write-ahead log.
package enum RaftLogLimits {
    /// Bytes of zeros written ahead of small records, so that their syncs need no journal commit.
    static let prefillBytes = 256 << 10
    /// Size of a segment file; a segment is preallocated, so appending to it cannot fill the disk.
    package static let segmentBytes = 64 << 20
    /// The smallest segment that a node uses: it still holds the largest command.
    package static let smallDiskSegmentBytes = (4 << 20) + (64 << 10)
    /// The smallest valid segment size. Only tests use segments this small.
    package static let segmentBytesMin = 16 << 10
    /// The largest valid segment size, since offsets in a segment are 32-bit.
    package static let segmentBytesMax = 1 << 30
    /// Items are batched into one record up to about this size; a single item may exceed it.
    package static var recordBytesTarget: Int { ProcessOverrides.limit(1 << 20, tight: 256) }
    /// The most Raft groups on one node: one for each range of the catalogue. All their hard states
    /// and marks (compaction points) must fit in the first record of a segment.
    package static let groupCountMax = 257
    /// The greatest term or index that decoding accepts.
    static let numberMax: UInt64 = 1 << 62
    /// Bytes read at once when a segment is scanned.
    static let scanBytes = 1 << 20

    /// Traps if the limits are inconsistent. Run once at start-up and once in a test.
    package static func check() {
        precondition(
            segmentBytes >= segmentBytesMin, "the default segment size must be at least the minimum"
        )
        precondition(
            segmentBytes <= segmentBytesMax, "the default segment size must not exceed the maximum")
        precondition(
            segmentBytes % RecordHeader.alignment == 0,
            "the segment size must be a multiple of the record alignment")
        precondition(
            itemBytesMax(segmentBytes: smallDiskSegmentBytes) >= RaftLimits.commandBytesMax + 64,
            "the largest command must fit in a small-disk segment")
        precondition(
            reserveBytes(segmentBytes: segmentBytesMin) * 2 <= segmentBytesMin,
            "the reserve must not exceed half of the smallest segment")
        precondition(
            reserveBytes(segmentBytes: smallDiskSegmentBytes) >= groupCountMax * markRecordBytesMax,
            "a segment's reserve must hold one compaction mark for every group")
        precondition(
            groupCountMax * stateBytesMax < smallDiskSegmentBytes / 2,
            "the states of all groups must fit in half of a small-disk segment")
    }

    /// Space at the end of a segment that entries may not use. It lets marks, which free older
    /// segments, be written when the disk has no space for another segment.
    static func reserveBytes(segmentBytes: Int) -> Int {
        max(segmentBytes < smallDiskSegmentBytes ? 4 << 10 : 256 << 10, segmentBytes / 256)
    }

    /// The size of a record with one group's mark, with the largest possible membership.
    private static var markRecordBytesMax: Int {
        RecordHeader.recordBytes(payload: markBytesMax)
    }
    private static var markBytesMax: Int {
        LogItem.headerBytes + 20 + RaftLimits.membersMax * NodeID.byteCount
    }
    /// The most bytes that one group's mark and hard state take in a segment's first record.
    private static var stateBytesMax: Int {
        markBytesMax + LogItem.headerBytes + 8 + NodeID.byteCount
    }

    /// The largest item that is certain to fit in a segment after its first record.
    package static func itemBytesMax(segmentBytes: Int) -> Int { segmentBytes / 4 }
}
