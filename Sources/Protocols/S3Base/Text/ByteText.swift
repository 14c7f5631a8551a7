/// Text as UTF-8 bytes in memory. `String` and `Substring` look for grapheme boundaries and
/// normalize, which protocol elements do not need and which dominates a small request.
@usableFromInline package typealias TextBytes = UnsafeBufferPointer<UInt8>

extension String {
    /// The pointer is valid only within `body`.
    @inline(__always)
    @inlinable package func withBytes<Value>(_ body: (TextBytes) -> Value) -> Value {
        var text = self
        return text.withUTF8(body)
    }

    /// Equality with ASCII text; most mismatches end at the length.
    @inline(__always)
    @inlinable package func equals(ascii other: String) -> Bool {
        utf8.count == other.utf8.count && self == other
    }
}

extension TextBytes {
    @inlinable package func part(_ range: some RangeExpression<Int>) -> TextBytes {
        TextBytes(rebasing: self[range])
    }

    @inlinable package func equals(_ text: StaticString) -> Bool {
        count == text.utf8CodeUnitCount && text.withUTF8Buffer { elementsEqual($0) }
    }

    /// The bytes must begin and end at scalar boundaries.
    @inlinable package var text: String { String(decoding: self, as: UTF8.self) }

    @inlinable package var trimmingBlanks: TextBytes {
        var (start, end) = (0, count)
        while start < end, self[start] == UInt8(ascii: " ") { start += 1 }
        while start < end, self[end - 1] == UInt8(ascii: " ") { end -= 1 }
        return part(start..<end)
    }

    /// Visits the parts between separators, leaving out empty ones.
    @inlinable package func forEachPart(separator: UInt8, _ body: (TextBytes) -> Void) {
        var start = 0
        while start < count {
            let end = self[start...].firstIndex(of: separator) ?? count
            if end > start { body(part(start..<end)) }
            start = end + 1
        }
    }
}
