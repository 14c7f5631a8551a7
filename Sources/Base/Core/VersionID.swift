/// Names one version of an object, or a delete marker.
///
/// ```
/// | sequence 64 | random 64 |
/// ```
///
/// The sequence orders the versions of a key, also those that were deleted. A restore repeats
/// sequences; the random half keeps an old id from naming a new version.
///
/// An imported version keeps the id that it had in another store, which says nothing about its
/// order. Unless that id looks like one of ours, it is *foreign*: stored as its text, with a zero
/// byte after a text of 16 bytes.
package struct VersionID: Hashable, Sendable, CustomStringConvertible {
    package static let byteCount = 16
    package static let foreignBytesMax = 256
    /// Imported versions have lower sequences, and versions written during or after a migration
    /// have higher ones.
    package static let importedSequenceEnd: UInt64 = 1 << 62
    /// Replicas have lower sequences, which leaves space for the versions that follow them.
    package static let replicaSequenceEnd: UInt64 = 15 << 59
    /// The version that a bucket writes while its versioning is not enabled.
    package static let null = VersionID(sequence: 0, random: 0)

    package let sequence: UInt64
    package let random: UInt64
    private var foreign: String?

    package init(sequence: UInt64, random: UInt64) {
        self.sequence = sequence
        self.random = random
    }

    /// - Returns: `nil` for anything but what ``bytes`` returns for an id that is not foreign.
    package init?(nativeBytes bytes: some Collection<UInt8>) {
        guard bytes.isEmpty || bytes.count == Self.byteCount else { return nil }
        sequence = bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        random = bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard bytes.isEmpty || !isNull else { return nil }
    }

    /// - Returns: `nil` for anything but what ``bytes`` returns.
    package init?(bytes: some Collection<UInt8>) {
        if let id = Self(nativeBytes: bytes) {
            self = id
            return
        }
        let text = String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        guard let id = Self(anyText: text), id.bytes.elementsEqual(bytes) else { return nil }
        self = id
    }

    /// - Returns: `nil` for anything but the ``description`` of an id that is not foreign.
    package init?(text: some StringProtocol) {
        let id = text == "null" ? .null : Hex.decode(text).flatMap { Self(nativeBytes: $0) }
        guard let id, id.description == text else { return nil }
        self = id
    }

    /// Also accepts a foreign id: up to ``foreignBytesMax`` visible ASCII characters that need
    /// no escape in JSON.
    package init?(anyText text: some StringProtocol) {
        if let id = Self(text: text) {
            self = id
            return
        }
        guard (1...Self.foreignBytesMax).contains(text.utf8.count),
            text.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != 0x22 && $0 != 0x5C })
        else { return nil }
        self = .null
        foreign = String(text)
    }

    /// A listing's marker for the position of a null or imported version, whose own id does not
    /// carry one. It names no version.
    package static func marker(ofNullAt sequence: UInt64) -> VersionID {
        // "null" in ASCII.
        VersionID(sequence: sequence, random: 0x6E75_6C6C)
    }

    package var isNull: Bool { self == .null }
    package var isForeign: Bool { foreign != nil }

    /// As stored and sent between nodes: empty for the null version.
    package var bytes: [UInt8] {
        if let text = foreign?.utf8 {
            return Array(text) + (text.count == Self.byteCount ? [0] : [])
        }
        if isNull { return [] }
        return [sequence, random].flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
    }

    /// As S3 clients see it.
    package var description: String { foreign ?? (isNull ? "null" : Hex.encode(bytes)) }
}
