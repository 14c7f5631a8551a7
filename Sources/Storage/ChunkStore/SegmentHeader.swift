import Core

/// The random id of a store or segment, so that the data of another is never mistaken for its own.
package struct StorageIdentity: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// The size class of a segment's chunks. The classes are kept apart so that a small commit never
/// waits for the sync of a large chunk.
package enum SegmentKind: UInt16, Sendable, CaseIterable {
    case small = 1
    case large = 2

    /// Chooses the class of a chunk. A chunk that was written again, to replace its copy, can have
    /// two extents (places in segment files) after a crash. Recovery keeps the one with the higher
    /// segment number and offset, which is the newer one only within one class. So all fragments of
    /// erasure-coded chunks count as large, even if one is replaced by one of another size.
    init(of chunk: ChunkID, payloadBytes: Int) {
        self =
            chunk.profile == nil && payloadBytes <= ChunkStoreLimits.smallBytesMax ? .small : .large
    }
}

/// What is wrong with a header that was read.
enum HeaderProblem: Error, Equatable {
    /// Nothing but zeros: never written, or punched out.
    case blank
    /// The checksum or the magic number is wrong.
    case damaged
    case unknownVersion(UInt16)
}

/// The header of a segment file, the large file in which chunks are stored. Tombstone files and the
/// file `store`, which identifies the store, begin with it too. Fields are little-endian.
///
/// | offset | bytes | field    | content                                               |
/// |-------:|------:|----------|-------------------------------------------------------|
/// |      0 |     4 | checksum | CRC-32C of bytes 4..<64                               |
/// |      4 |     4 | magic    | "DSTS"                                                |
/// |      8 |     2 | version  | 1; see `TombstoneLog` and `StoreFile` for higher ones |
/// |     10 |     2 | kind     | 1 small, 2 large; 0 in tombstone files and `store`    |
/// |     12 |     4 | number   | of the file; 0 in `store`                             |
/// |     16 |    16 | store    | identity, big-endian                                  |
/// |     32 |    16 | segment  | identity; zeros in tombstone files and `store`        |
/// |     48 |     8 | bytes    | size of the file at creation; 0 in `store`            |
/// |     56 |     1 | sealed   | 1: fully synced, and no longer appended to            |
/// |     57 |     7 |          | zeros                                                 |
struct SegmentHeader: Equatable {
    static let version: UInt16 = 1
    static let byteCount = 64
    private static let magic: UInt32 = 0x5354_5344

    /// `nil` in tombstone files and `store`.
    var kind: SegmentKind?
    var number: UInt32
    var store: StorageIdentity
    var identity: StorageIdentity
    var bytes: Int
    var isSealed = false
    var version = SegmentHeader.version

    func encoded() -> [UInt8] {
        var writer = RecordWriter(capacity: Self.byteCount)
        writer.append(UInt32(0))
        writer.append(Self.magic)
        writer.append(version)
        writer.append(kind?.rawValue ?? 0)
        writer.append(number)
        writer.append(store.bytes)
        writer.append(identity.bytes)
        writer.append(UInt64(bytes))
        writer.append(isSealed ? 1 : 0 as UInt8)
        writer.pad(to: Self.byteCount)
        writer.put(CRC32C.of(writer.bytes[4...]), at: 0)
        return writer.bytes
    }

    /// - Parameter versions: The format versions to accept.
    static func decode(
        _ bytes: [UInt8], versions: ClosedRange<UInt16> = version...version
    ) throws(HeaderProblem) -> SegmentHeader {
        guard bytes.count >= byteCount else { throw .blank }
        let bytes = Array(bytes[..<byteCount])
        if bytes.allSatisfy({ $0 == 0 }) { throw .blank }
        let fields = bytes.withUnsafeBytes { raw in
            (
                checksum: raw.value(UInt32.self, at: 0), magic: raw.value(UInt32.self, at: 4),
                version: raw.value(UInt16.self, at: 8), kind: raw.value(UInt16.self, at: 10),
                number: raw.value(UInt32.self, at: 12), bytes: raw.value(UInt64.self, at: 48)
            )
        }
        guard fields.magic == magic, fields.checksum == CRC32C.of(bytes[4...]) else {
            throw .damaged
        }
        guard versions.contains(fields.version) else { throw .unknownVersion(fields.version) }
        guard fields.bytes <= UInt64(ChunkStoreLimits.segmentBytesMax) else { throw .damaged }
        return SegmentHeader(
            kind: SegmentKind(rawValue: fields.kind), number: fields.number,
            store: StorageIdentity(bytes: bytes[16..<32])!,
            identity: StorageIdentity(bytes: bytes[32..<48])!, bytes: Int(fields.bytes),
            isSealed: bytes[56] == 1, version: fields.version)
    }

    static func fileName(_ number: UInt32) -> String {
        let digits = String(number, radix: 16)
        return "segment-" + String(repeating: "0", count: 8 - digits.count) + digits
    }

    /// - Returns: `nil` if `name` is not that of a segment.
    static func number(ofFile name: String) -> UInt32? {
        guard name.utf8.count == 16, let number = UInt32(name.dropFirst(8), radix: 16),
            ChunkStoreLimits.fileNumbers.contains(number), fileName(number) == name
        else { return nil }
        return number
    }
}
