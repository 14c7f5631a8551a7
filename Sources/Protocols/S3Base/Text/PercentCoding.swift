/// Percent-encoding (RFC 3986 section 2.1) in the dialect of AWS signatures: everything but
/// `A-Z a-z 0-9 - . _ ~` is encoded, with upper-case digits.
@usableFromInline package enum PercentCoding {
    private static let digits = Array("0123456789ABCDEF".utf8)

    package static func isUnreserved(_ byte: UInt8) -> Bool {
        (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte &- UInt8(ascii: "0") < 10
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".") || byte == UInt8(ascii: "_")
            || byte == UInt8(ascii: "~")
    }

    @usableFromInline
    package static func append(_ byte: UInt8, to output: inout [UInt8], keepsSlash: Bool) {
        if isUnreserved(byte) || keepsSlash && byte == UInt8(ascii: "/") {
            output.append(byte)
        } else {
            output.append(UInt8(ascii: "%"))
            output.append(digits[Int(byte >> 4)])
            output.append(digits[Int(byte & 15)])
        }
    }

    @inline(__always)
    static func append(_ byte: UInt8, to output: inout ByteWriter, keepsSlash: Bool) {
        if isUnreserved(byte) || keepsSlash && byte == UInt8(ascii: "/") {
            output.append(byte)
        } else {
            output.append(UInt8(ascii: "%"))
            output.append(digits[Int(byte >> 4)])
            output.append(digits[Int(byte & 15)])
        }
    }

    @inlinable
    package static func encode(_ bytes: some Sequence<UInt8>, keepsSlash: Bool = false) -> [UInt8] {
        var output: [UInt8] = []
        output.reserveCapacity(bytes.underestimatedCount * 2)
        for byte in bytes { append(byte, to: &output, keepsSlash: keepsSlash) }
        return output
    }

    package static func encoded(_ text: String, keepsSlash: Bool = false) -> String {
        String(decoding: encode(text.utf8, keepsSlash: keepsSlash), as: UTF8.self)
    }

    /// - Parameter plusIsSpace: True in queries.
    /// - Returns: `nil` for a `%` that is not followed by two hex digits.
    @inlinable
    package static func decode(_ bytes: some Sequence<UInt8>, plusIsSpace: Bool = false)
        -> [UInt8]?
    {
        bytes.withContiguousStorageIfAvailable { decode(contiguous: $0, plusIsSpace: plusIsSpace) }
            ?? Array(bytes).withUnsafeBufferPointer {
                decode(contiguous: $0, plusIsSpace: plusIsSpace)
            }
    }

    @usableFromInline
    static func decode(contiguous bytes: TextBytes, plusIsSpace: Bool) -> [UInt8]? {
        var isDecoded = false
        let output = ByteWriter.array(capacity: bytes.count) { output in
            isDecoded = forEachDecoded(bytes, plusIsSpace: plusIsSpace) { output.append($0) }
        }
        return isDecoded ? output : nil
    }

    /// - Returns: `false` at a `%` that is not followed by two hex digits.
    @inline(__always)
    static func forEachDecoded(_ bytes: TextBytes, plusIsSpace: Bool, _ body: (UInt8) -> Void)
        -> Bool
    {
        var index = 0
        while index < bytes.count {
            var byte = bytes[index]
            if byte == UInt8(ascii: "%") {
                guard index + 2 < bytes.count, let first = value(of: bytes[index + 1]),
                    let second = value(of: bytes[index + 2])
                else { return false }
                byte = first << 4 | second
                index += 2
            } else if plusIsSpace, byte == UInt8(ascii: "+") {
                byte = UInt8(ascii: " ")
            }
            body(byte)
            index += 1
        }
        return true
    }

    @inlinable static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
        default: nil
        }
    }
}
