/// Names one version of an object, or a delete marker.
///
/// ```
/// | sequence 64 | random 64 |
/// ```
///
/// The sequence orders the versions of a key, also those that were deleted. A restore repeats
/// sequences; the random half keeps an old id from naming a new version.
package struct VersionID: Hashable, Sendable, CustomStringConvertible {
    package static let byteCount = 16
    /// The version that a bucket writes while its versioning is not enabled.
    package static let null = VersionID(sequence: 0, random: 0)

    package let sequence: UInt64
    package let random: UInt64

    package init(sequence: UInt64, random: UInt64) {
        self.sequence = sequence
        self.random = random
    }

    /// - Returns: `nil` for anything but what ``bytes`` returns.
    package init?(bytes: some Collection<UInt8>) {
        guard bytes.isEmpty || bytes.count == Self.byteCount else { return nil }
        sequence = bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        random = bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard bytes.isEmpty || !isNull else { return nil }
    }

    /// - Returns: `nil` for anything but what ``description`` returns.
    package init?(text: some StringProtocol) {
        guard let id = text == "null" ? .null : Hex.decode(text).flatMap({ Self(bytes: $0) }),
            id.description == text
        else { return nil }
        self = id
    }

    /// A listing's marker for the position of a null version, which `null` itself does not carry.
    /// It names no version.
    package static func marker(ofNullAt sequence: UInt64) -> VersionID {
        // "null" in ASCII.
        VersionID(sequence: sequence, random: 0x6E75_6C6C)
    }

    package var isNull: Bool { self == .null }

    /// As stored and sent between nodes: empty for the null version.
    package var bytes: [UInt8] {
        isNull ? [] : [sequence, random].flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
    }

    /// As S3 clients see it.
    package var description: String { isNull ? "null" : Hex.encode(bytes) }
}
