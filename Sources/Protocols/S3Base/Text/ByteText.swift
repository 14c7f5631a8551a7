#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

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

    /// Like `init(validating:as:)`, which is generic and takes several times as long.
    package init?(validatingUTF8Bytes bytes: [UInt8]) {
        self.init(decoding: bytes, as: UTF8.self)
        // Repairing changes the bytes.
        guard bytes.withUnsafeBufferPointer({ raw in withBytes { $0.order(raw) == 0 } }) else {
            return nil
        }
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
        count == text.utf8CodeUnitCount && text.withUTF8Buffer { order($0) == 0 }
    }

    /// Negative, 0 or positive, by bytes and then by length.
    @usableFromInline package func order(_ other: TextBytes) -> Int {
        guard let left = baseAddress, let right = other.baseAddress else {
            return count - other.count
        }
        let result = memcmp(left, right, Swift.min(count, other.count))
        return result != 0 ? Int(result) : count - other.count
    }

    /// - Returns: The count if the byte does not occur.
    @usableFromInline package func position(of byte: UInt8, from start: Int = 0) -> Int {
        guard start < count, let base = baseAddress,
            let found = memchr(base + start, Int32(byte), count - start)
        else { return count }
        return UnsafeRawPointer(found) - UnsafeRawPointer(base)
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
            let end = position(of: separator, from: start)
            if end > start { body(part(start..<end)) }
            start = end + 1
        }
    }
}
