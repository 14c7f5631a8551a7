import Core
import Raft

/// Limits of the write-ahead log.
package enum RaftLogLimits {
    /// Zeros that are written ahead of small records.
    static let prefillBytes = 256 << 10
    /// Size of a segment file; a segment is preallocated, so appending to it cannot fill the disk.
    package static let segmentBytes = 64 << 20
    /// The smallest segment that a node uses: it still holds the largest command.
    package static let smallDiskSegmentBytes = (4 << 20) + (64 << 10)
    /// A segment cannot be smaller; tests use small ones.
    package static let segmentBytesMin = 16 << 10
    /// A segment cannot be larger: positions in it are 32-bit.
    package static let segmentBytesMax = 1 << 30
    /// Items are collected into one record up to about here; one item may exceed it.
    package static var recordBytesTarget: Int { ProcessDoors.limit(1 << 20, tight: 256) }
    /// Groups on one node: the ranges of the object index, and the system range. All their states
    /// fit the head of a segment.
    package static let groupCountMax = 257
    /// The greatest term and index that are believed.
    static let numberMax: UInt64 = 1 << 62
    /// Bytes read at once when a segment is scanned.
    static let scanBytes = 1 << 20

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        precondition(segmentBytes >= segmentBytesMin, "the usual segment is allowed")
        precondition(segmentBytes <= segmentBytesMax, "the usual segment is allowed")
        precondition(segmentBytes % RecordHeader.alignment == 0, "records are aligned")
        precondition(
            itemBytesMax(segmentBytes: smallDiskSegmentBytes) >= RaftLimits.commandBytesMax + 64,
            "every command fits a segment")
        precondition(
            reserveBytes(segmentBytes: segmentBytesMin) * 2 <= segmentBytesMin,
            "entries have room in any segment")
        precondition(
            reserveBytes(segmentBytes: smallDiskSegmentBytes) >= groupCountMax * markRecordBytesMax,
            "every group can say on a full disk what it needs no more")
        precondition(
            groupCountMax * stateBytesMax < smallDiskSegmentBytes / 2,
            "the groups' states fit a segment")
    }

    /// The tail of a segment that entries leave free, so that marks, which free other segments, can
    /// be written when the disk has no room for another segment.
    static func reserveBytes(segmentBytes: Int) -> Int {
        max(segmentBytes < smallDiskSegmentBytes ? 4 << 10 : 256 << 10, segmentBytes / 256)
    }

    /// A record with the mark of one group, its membership as large as can be.
    private static var markRecordBytesMax: Int {
        RecordHeader.recordBytes(payload: markBytesMax)
    }
    private static var markBytesMax: Int {
        LogItem.headerBytes + 20 + RaftLimits.membersMax * NodeID.byteCount
    }
    /// What the head of a segment says of one group: mark and hard state.
    private static var stateBytesMax: Int {
        markBytesMax + LogItem.headerBytes + 8 + NodeID.byteCount
    }

    /// The largest item that a segment surely takes beside its head.
    package static func itemBytesMax(segmentBytes: Int) -> Int { segmentBytes / 4 }
}
