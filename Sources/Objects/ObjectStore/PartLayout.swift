import Core

/// Divides an object into parts when migration or replication copies it. A multipart ETag depends
/// on the part boundaries, so if the source does not report them, they are guessed. Does no I/O.
package enum PartLayout {
    /// The default part sizes of common clients, in MiB.
    private static let commonSizes = [8, 5, 16, 64, 15, 10, 32, 128, 100, 50, 256, 512, 1024]
    private static let guessesMax = 4
    private static let internalPartBytes = 256 << 20

    /// The part count at the end of a multipart ETag; `nil` for any other ETag.
    package static func count(inETag etag: String) -> Int? {
        let fields = etag.split(separator: "-")
        guard fields.count == 2, let count = Int(fields[1]),
            (1...Limits.partCountMax).contains(count)
        else { return nil }
        return count
    }

    /// Whether the numbers ascend and the sizes add up.
    package static func isValid(_ parts: [SourcePart], size: Int) -> Bool {
        parts.allSatisfy {
            (1...Limits.partCountMax).contains($0.number) && (0...size).contains($0.size)
        } && zip(parts, parts.dropFirst()).allSatisfy { $0.number < $1.number }
            && parts.reduce(0) { $0 + $1.size } == size
    }

    /// Returns likely layouts of `count` parts, the likeliest first. All parts but the last have
    /// the same size.
    package static func guesses(size: Int, count: Int) -> [[SourcePart]] {
        guard count > 1 else { return [[SourcePart(number: 1, size: size)]] }
        let even = max(1, divide(size, by: count))
        var sizes: [Int] = []
        for bytes in (commonSizes + [divide(even, by: 1 << 20)]).map({ $0 << 20 }) + [even]
        where divide(size, by: bytes) == count && !sizes.contains(bytes) {
            sizes.append(bytes)
        }
        return sizes.prefix(guessesMax).map { uniform(size: size, partBytes: $0) }
    }

    /// Returns parts of a size chosen here, for an object that cannot be stored with its original
    /// parts or as a single body.
    package static func internalParts(size: Int, partBytesMax: Int) -> [SourcePart] {
        let wanted = min(internalPartBytes, partBytesMax)
        return uniform(size: size, partBytes: max(wanted, divide(size, by: Limits.partCountMax)))
    }

    private static func uniform(size: Int, partBytes: Int) -> [SourcePart] {
        stride(from: 0, to: max(1, size), by: partBytes).enumerated().map {
            SourcePart(number: $0 + 1, size: min(partBytes, size - $1))
        }
    }

    /// Rounds up.
    private static func divide(_ value: Int, by divisor: Int) -> Int {
        (value + divisor - 1) / divisor
    }
}

package struct SourcePart: Equatable, Sendable {
    package let number: Int
    package let size: Int

    package init(number: Int, size: Int) {
        self.number = number
        self.size = size
    }
}
