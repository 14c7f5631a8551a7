/// The `Range` header (RFC 9110 section 14) with one range of bytes. A request for several ranges
/// gets the whole object, as in S3.
package enum RangeHeader: Equatable, Sendable {
    case from(Int)
    case between(Int, Int)
    case last(Int)

    /// - Returns: `nil` for a header to ignore: another unit, several ranges, or invalid syntax.
    package init?(_ text: String) {
        guard text.hasPrefix("bytes=") else { return nil }
        let spec = String(text.dropFirst(6)).trimmingSpaces
        let parts = spec.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2 else { return nil }
        if parts[0].isEmpty {
            guard let count = Self.number(parts[1]) else { return nil }
            self = .last(count)
        } else if parts[1].isEmpty {
            guard let first = Self.number(parts[0]) else { return nil }
            self = .from(first)
        } else {
            guard let first = Self.number(parts[0]), let last = Self.number(parts[1]),
                first <= last
            else { return nil }
            self = .between(first, last)
        }
    }

    private static func number(_ text: Substring) -> Int? {
        guard !text.isEmpty, text.utf8.allSatisfy({ (48...57).contains($0) }) else { return nil }
        // A number that overflows is beyond the end of any object.
        return Int(text) ?? Int.max
    }

    /// The selected bytes of an object of `size` bytes.
    ///
    /// - Returns: A non-empty range.
    /// - Throws: `InvalidRange` if the header selects no byte of the object.
    package func resolve(size: Int) throws(S3Error) -> Range<Int> {
        let range: Range<Int>
        switch self {
        case .from(let first): range = min(first, size)..<size
        case .between(let first, let last):
            range = min(first, size)..<(last >= size ? size : last + 1)
        case .last(let count): range = (size - min(count, size))..<size
        }
        guard !range.isEmpty else {
            throw S3Error(
                .invalidRange,
                details: [("ActualObjectSize", "\(size)"), ("RangeRequested", "\(self)")])
        }
        return range
    }

    /// `bytes 0-99/1234`
    ///
    /// - Parameter range: Not empty.
    package static func contentRange(_ range: Range<Int>, size: Int) -> String {
        "bytes \(range.lowerBound)-\(range.upperBound - 1)/\(size)"
    }
}
