@_spi(ChunkPartition) import Core

/// The header of an extent: the pages of a segment file that hold one chunk. It describes the chunk
/// completely, so the index can be rebuilt by scanning segments. Fields are little-endian.
///
/// ```
/// extent (whole pages)
/// ├── fixed part ──┼─ checksums ─┼─ owner ─┼─ payload: encrypted blocks ─┼─ unused ─┤
/// ```
///
/// | offset | bytes | field     | content                                           |
/// |-------:|------:|-----------|---------------------------------------------------|
/// |      0 |     4 | checksum  | CRC-32C of bytes 4..<header bytes                 |
/// |      4 |     4 | magic     | "DSTC"                                            |
/// |      8 |     2 | version   | 1: a copy; 2: a fragment                          |
/// |     10 |     2 | kind      | 1: a chunk                                        |
/// |     12 |     2 | header    | bytes before the payload                          |
/// |     14 |     2 | owner     | bytes of the owner record                         |
/// |     16 |    16 | chunk     | id, big-endian                                    |
/// |     32 |    16 | segment   | identity, to reject leftovers of other segments   |
/// |     48 |     8 | offset    | of this extent in the segment                     |
/// |     56 |     4 | payload   | bytes of the copy or fragment                     |
/// |     60 |     4 | blocks    | number of blocks; the last may be short           |
/// |     64 |   4·n | checksums | CRC-32C of each block of the payload              |
/// |        |       | owner     | names the chunk's object; encrypted, opaque here  |
///
/// A copy is a whole replicated chunk; a fragment is one part of an erasure-coded one. Version 2
/// has two more fields after the owner record, of four bytes each: the fragment's slot (its index
/// in the stripe), and the bytes of the whole chunk.
struct ExtentHeader: Equatable, Sendable {
    static let version: UInt16 = 1
    static let fragmentVersion: UInt16 = 2
    static let fragmentInfoBytes = 8
    static let fixedBytes = 64
    private static let magic: UInt32 = 0x4354_5344
    private static let kindChunk: UInt16 = 1

    var chunk: ChunkID
    var segment: StorageIdentity
    var offset: Int
    var payloadBytes: Int
    var checksums: [UInt32]
    var owner: [UInt8]
    var fragment: FragmentInfo?

    var headerBytes: Int {
        Self.headerBytes(
            payloadBytes: payloadBytes, ownerBytes: owner.count, isFragment: fragment != nil)
    }

    /// Why a payload cannot be stored under this id; `nil` if it can.
    static func mismatch(_ chunk: ChunkID, _ fragment: FragmentInfo?, bytes: Int) -> String? {
        guard PartitionID(rawValue: chunk.partition.rawValue) != nil else {
            return "its id names no partition"
        }
        guard let profile = chunk.profile else {
            return fragment == nil ? nil : "a replicated chunk has no fragments"
        }
        guard let fragment else { return "a fragment of a \(profile) chunk needs a slot" }
        guard let layout = StripeLayout(profile, chunkBytes: fragment.chunkBytes),
            layout.slots.contains(fragment.slot)
        else {
            return "\(profile) has no slot \(fragment.slot) for \(fragment.chunkBytes) bytes"
        }
        let expected = layout.fragmentBytes(of: fragment.slot)
        return bytes == expected ? nil : "the fragment must have \(expected) bytes, not \(bytes)"
    }

    static func blockCount(payloadBytes: Int) -> Int {
        (payloadBytes + Limits.encryptedBlockBytes - 1) / Limits.encryptedBlockBytes
    }

    static func headerBytes(payloadBytes: Int, ownerBytes: Int, isFragment: Bool = false) -> Int {
        fixedBytes + 4 * blockCount(payloadBytes: payloadBytes) + ownerBytes
            + (isFragment ? fragmentInfoBytes : 0)
    }

    func encoded() -> [UInt8] {
        precondition(checksums.count == Self.blockCount(payloadBytes: payloadBytes))
        precondition(owner.count <= Limits.ownerRecordBytesMax)
        var writer = RecordWriter(capacity: headerBytes)
        writer.append(UInt32(0))
        writer.append(Self.magic)
        writer.append(fragment == nil ? Self.version : Self.fragmentVersion)
        writer.append(Self.kindChunk)
        writer.append(UInt16(headerBytes))
        writer.append(UInt16(owner.count))
        writer.append(chunk.bytes)
        writer.append(segment.bytes)
        writer.append(UInt64(offset))
        writer.append(UInt32(payloadBytes))
        writer.append(UInt32(checksums.count))
        for checksum in checksums { writer.append(checksum) }
        writer.append(owner)
        if let fragment {
            writer.append(UInt32(fragment.slot))
            writer.append(UInt32(fragment.chunkBytes))
        }
        let checksum = writer.bytes.withUnsafeBytes { CRC32C.of($0.part(4..<$0.count)) }
        writer.put(checksum, at: 0)
        Invariant.check(writer.bytes.count == headerBytes)
        return writer.bytes
    }

    /// - Parameter raw: At least the header; any further bytes are ignored.
    static func decode(_ raw: UnsafeRawBufferPointer) throws(HeaderProblem) -> ExtentHeader {
        guard raw.count >= fixedBytes else { throw .blank }
        let checksum: UInt32 = raw.value(at: 0)
        let magic: UInt32 = raw.value(at: 4)
        if checksum == 0, magic == 0 { throw .blank }
        let headerBytes = Int(raw.value(UInt16.self, at: 12))
        guard magic == Self.magic, headerBytes >= fixedBytes, headerBytes <= raw.count,
            checksum == CRC32C.of(raw.part(4..<headerBytes))
        else { throw .damaged }
        let version: UInt16 = raw.value(at: 8)
        let isFragment = version == fragmentVersion
        guard version == Self.version || isFragment, raw.value(UInt16.self, at: 10) == kindChunk
        else {
            throw .unknownVersion(version)
        }
        let ownerBytes = Int(raw.value(UInt16.self, at: 14))
        let payloadBytes = Int(raw.value(UInt32.self, at: 56))
        let blockCount = Int(raw.value(UInt32.self, at: 60))
        let ownerEnd = fixedBytes + 4 * blockCount + ownerBytes
        guard payloadBytes > 0, payloadBytes <= Limits.encryptedChunkBytesMax,
            blockCount == self.blockCount(payloadBytes: payloadBytes),
            headerBytes == ownerEnd + (isFragment ? fragmentInfoBytes : 0)
        else { throw .damaged }
        var header = ExtentHeader(
            chunk: ChunkID(bytes: raw.part(16..<32))!,
            segment: StorageIdentity(bytes: raw.part(32..<48))!,
            offset: Int(clamping: raw.value(UInt64.self, at: 48)), payloadBytes: payloadBytes,
            checksums: (0..<blockCount).map { raw.value(at: fixedBytes + 4 * $0) },
            owner: Array(raw.part(fixedBytes + 4 * blockCount..<ownerEnd)))
        if isFragment {
            header.fragment = FragmentInfo(
                slot: Int(raw.value(UInt32.self, at: ownerEnd)),
                chunkBytes: Int(raw.value(UInt32.self, at: ownerEnd + 4)))
        }
        guard mismatch(header.chunk, header.fragment, bytes: payloadBytes) == nil else {
            throw .damaged
        }
        return header
    }
}

/// The location of a chunk, as the index stores it.
struct ChunkLocation: Hashable, Sendable {
    let segment: UInt32
    /// The offset of the extent in its segment.
    let offset: Int
    let headerBytes: Int
    let payloadBytes: Int
    /// The fragment's slot; `nil` for a replicated chunk.
    var slot: Int?

    var extent: Extent {
        Extent(
            segment: segment, offset: offset,
            bytes: Extent.bytes(headerBytes: headerBytes, payloadBytes: payloadBytes))
    }
}

/// Whole pages of a segment that belong to one chunk.
struct Extent: Hashable, Sendable {
    let segment: UInt32
    let offset: Int
    let bytes: Int

    var range: Range<Int> { offset..<offset + bytes }

    static func bytes(headerBytes: Int, payloadBytes: Int) -> Int {
        let alignment = ChunkStoreLimits.alignment
        return (headerBytes + payloadBytes + alignment - 1) / alignment * alignment
    }
}
