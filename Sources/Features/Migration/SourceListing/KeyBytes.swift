extension UInt8 {
    package static let slash = UInt8(ascii: "/")
    static let backslash = UInt8(ascii: "\\")
    package static let dot = UInt8(ascii: ".")
}

// Keys, prefixes, and positions between them.
extension [UInt8] {
    package func precedes(_ other: [UInt8]) -> Bool { lexicographicallyPrecedes(other) }

    /// The position after all keys with this prefix: UTF-8 has no byte 0xFF.
    package var prefixEnd: [UInt8] { self + [0xFF] }

    /// The position as valid UTF-8.
    var asMarker: [UInt8] { last == 0xFF ? dropLast() + Array("\u{10FFFF}".utf8) : self }

    /// The first segment that MinIO takes for `.` or `..`.
    var dotSegment: Range<Int>? {
        func isText(_ byte: UInt8) -> Bool { byte != 0x20 && !(9...13).contains(byte) }
        return split { $0 == .slash || $0 == .backslash }.first { segment in
            guard let first = segment.firstIndex(where: isText),
                let last = segment.lastIndex(where: isText)
            else { return false }
            return last - first < 2 && segment[first] == .dot && segment[last] == .dot
        }?.indices
    }

    var hasEmptySegment: Bool { first == .slash || firstRange(of: [.slash, .slash]) != nil }

    /// Whether a store or proxy may serve another object, a directory or an internal file for this
    /// key. That would bypass policies on prefixes.
    package var mayBeAlias: Bool {
        hasEmptySegment || last == .slash || contains(.backslash) || contains(0)
            || dotSegment != nil
            || ["__XLDIR__", ".versions/", ".uploads/"].contains { firstRange(of: $0.utf8) != nil }
    }
}
