/// A 128-bit identifier. Each meaning has its own type, so that the compiler catches a swapped
/// argument.
///
/// All 128-bit identifiers are sixteen bytes, compared and ordered as bytes (big-endian).
package protocol Identifier128: Hashable, Sendable, Comparable, CustomStringConvertible, Codable {
    /// Bytes 0..<8 and 8..<16, big-endian.
    var high: UInt64 { get }
    var low: UInt64 { get }
    init(high: UInt64, low: UInt64)
}

extension Identifier128 {
    package static var byteCount: Int { 16 }

    /// A fresh identifier from `random`; deterministic where the generator is.
    package static func random(using random: inout some RandomNumberGenerator) -> Self {
        Self(high: random.next(), low: random.next())
    }

    /// - Returns: `nil` unless `bytes` holds exactly sixteen bytes.
    package init?(bytes: some Collection<UInt8>) {
        guard bytes.count == 16 else { return nil }
        let (high, low) =
            bytes.withContiguousStorageIfAvailable { Self.words(UnsafeRawBufferPointer($0)) }
            ?? Array(bytes).withUnsafeBytes(Self.words)
        self.init(high: high, low: low)
    }

    /// Avoids generic iteration over bytes, because a cluster map has thousands of identifiers.
    private static func words(_ bytes: UnsafeRawBufferPointer) -> (high: UInt64, low: UInt64) {
        let high = UInt64(bigEndian: bytes.loadUnaligned(as: UInt64.self))
        let low = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        return (high, low)
    }

    /// Sixteen bytes, big-endian: their order is the order of the identifiers.
    package var bytes: [UInt8] { bigEndianBytes(high, low) }

    /// 32 lower-case hex digits.
    package var hex: String { Hex.encode(bytes) }

    package var description: String { hex }

    /// - Returns: `nil` unless `text` is 32 hex digits, hyphens (as in UUIDs) ignored.
    package init?(hex text: some StringProtocol) {
        guard let bytes = Hex.decode(text.utf8.filter { $0 != UInt8(ascii: "-") }) else {
            return nil
        }
        self.init(bytes: bytes)
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let value = Self(hex: text) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "'\(text)' is not a UUID of 32 hex digits")
        }
        self = value
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(hex)
    }
}

/// Not generic, so that it is compiled once with all types known.
private func bigEndianBytes(_ high: UInt64, _ low: UInt64) -> [UInt8] {
    withUnsafeBytes(of: (high.bigEndian, low.bigEndian)) { Array($0) }
}

/// Identifies a node. It is random, generated once for an empty data directory, and never reused.
package struct NodeID: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// The usual UUID form: 8-4-4-4-12 hex digits.
    package var description: String {
        let digits = Array(hex.utf8)
        return [0..<8, 8..<12, 12..<16, 16..<20, 20..<32]
            .map { String(decoding: digits[$0], as: UTF8.self) }.joined(separator: "-")
    }
}

/// Identifies a cluster. It is chosen at formation, and sent in every handshake.
package struct ClusterID: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// Identifies a proposed change of the catalogue, so that a retry is applied once and returns the
/// same result.
package struct CommandID: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// One multipart upload.
package struct UploadID: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// One chunk. Never reused.
///
/// ```
/// | partition 12 | profile 4 | creation time 32 | random 80 |
/// ```
///
/// `createdSeconds` is the creation time. It lets the sweep safely delete unreferenced chunks
/// (decision 7).
package struct ChunkID: Identifier128 {
    package let high: UInt64
    package let low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// - Parameter time: By the clock of the node that starts the write; clamped to 1970...2106.
    package init(
        partition: PartitionID, createdAt time: WallTime,
        using random: inout some RandomNumberGenerator
    ) {
        let bits: UInt64 = random.next()
        let createdSeconds = UInt32(clamping: time.milliseconds / 1000)
        self.high = UInt64(partition.idPrefix) << 48 | UInt64(createdSeconds) << 16 | bits >> 48
        self.low = random.next()
    }

    /// For code that indexes, fences or reports by partition. To find a chunk's nodes, use
    /// `PartitionMap.place(of:)`. Only a file that imports this SPI sees the property.
    @_spi(ChunkPartition)
    public var partition: PartitionID { PartitionID(idPrefix: UInt16(high >> 48)) }

    /// `nil` for a chunk that is stored as copies. All fragments of a chunk have the chunk's id.
    package var profile: ErasureProfile? { partition.profile }

    /// Seconds since 1970 when the chunk's first writer generated the id, by that writer's clock.
    /// Within a partition, ids sort by it.
    package var createdSeconds: UInt32 { UInt32(truncatingIfNeeded: high >> 16) }
}

/// One bucket: random, so that buckets spread over the ranges; never reused after a delete.
package struct BucketID: Hashable, Sendable, Comparable, CustomStringConvertible {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var description: String { Hex.encode(rawValue.bigEndianBytes) }
    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// One Raft group: 0 is the system range, 1... are the ranges of the object index.
package struct RangeID: Hashable, Sendable, Comparable, CustomStringConvertible {
    package static let system = RangeID(rawValue: 0)
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }
    package var description: String { rawValue == 0 ? "system" : "range-\(rawValue)" }
    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// Version of the cluster map; grows by one with each change.
package struct Epoch: Hashable, Sendable, Comparable, CustomStringConvertible {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var description: String { "\(rawValue)" }
    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// The role that a node has in the cluster.
package enum NodeRole: String, Sendable, Codable, CaseIterable {
    case coordinator, storage, gateway
}

extension FixedWidthInteger {
    /// The value's bytes, most significant first.
    package var bigEndianBytes: [UInt8] {
        withUnsafeBytes(of: bigEndian) { Array($0) }
    }
}
