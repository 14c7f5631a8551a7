/// Text with `*` and `?`, compared by bytes as in MinIO.
struct Pattern: Hashable, Comparable, Sendable {
    private static let star = UInt8(ascii: "*")
    private static let one = UInt8(ascii: "?")
    private static let slash = UInt8(ascii: "/")
    static let everything = Pattern("*")

    private let bytes: [UInt8]

    init(_ text: String) { bytes = Array(text.utf8) }

    private init(_ bytes: ArraySlice<UInt8>) { self.bytes = Array(bytes) }

    static func < (left: Self, right: Self) -> Bool {
        // `lexicographicallyPrecedes` is not specialized, and takes several times as long.
        for index in 0..<min(left.bytes.count, right.bytes.count)
        where left.bytes[index] != right.bytes[index] {
            return left.bytes[index] < right.bytes[index]
        }
        return left.bytes.count < right.bytes.count
    }

    var text: String { String(decoding: bytes, as: UTF8.self) }
    var hasWildcards: Bool { bytes.contains(Self.star) || bytes.contains(Self.one) }
    var hasSlash: Bool { bytes.contains(Self.slash) }

    func matches(_ text: String) -> Bool { matches(bytes: Array(text.utf8)) }

    func matches(bytes text: [UInt8]) -> Bool {
        var (position, index) = (0, 0)
        var retry: (position: Int, index: Int)?
        while index < text.count {
            let byte = position < bytes.count ? bytes[position] : nil
            if byte == Self.star {
                position += 1
                retry = (position, index + 1)
            } else if byte == Self.one || byte == text[index] {
                (position, index) = (position + 1, index + 1)
            } else if let next = retry {
                (position, index) = next
                retry = (position, index + 1)
            } else {
                return false
            }
        }
        return bytes[position...].allSatisfy { $0 == Self.star }
    }

    /// Whether it can match some key of the bucket.
    func reachesObjects(of bucket: String) -> Bool {
        for (byte, wanted) in zip(bytes, (bucket + "/").utf8) {
            if byte == Self.star { return true }
            if byte != Self.one, byte != wanted { return false }
        }
        return bytes.count > bucket.utf8.count + 1
    }

    /// Whether it can match the bucket or one of its keys without spelling out the bucket's name.
    func reachesByWildcard(_ bucket: String) -> Bool {
        // A bucket's name has no `$`, so one in its place starts a variable.
        let widest = bytes.firstIndex(of: UInt8(ascii: "$")).map {
            Pattern(bytes[..<$0] + [Self.star])
        }
        let pattern = widest ?? self
        return Pattern(pattern.bytes.prefix { $0 != Self.slash }).hasWildcards
            && (pattern.matches(bucket) || pattern.reachesObjects(of: bucket))
    }

    /// The buckets that it selects in an identity policy. MinIO matches a bucket as `NAME/`, so
    /// `photos/*` includes the bucket itself, and `*-logs` includes none.
    var buckets: [Pattern] {
        var stem = bytes[...]
        while stem.last == Self.star { stem.removeLast() }
        var patterns = bytes.last == Self.star || !hasWildcards ? [self] : []
        if stem.last == Self.slash || stem.last == Self.one {
            patterns.append(Pattern(stem.dropLast()))
        }
        return patterns.filter { !$0.hasSlash && !$0.bytes.isEmpty }
    }

    /// All keys of the buckets that it matches. An inner wildcard can also match part of a key.
    var contents: (pattern: Pattern, isExact: Bool) {
        guard bytes.last == Self.star else { return (Pattern(text + "/*"), !hasWildcards) }
        return (self, !Pattern(bytes.dropLast()).hasWildcards)
    }
}
