import Core

/// The canonical form of a request that both sides sign ("Signature Calculations for the
/// Authorization Header", Amazon S3 API Reference).
///
/// S3 differs from other services: the path is encoded once and `..`, `//` are kept.
package enum CanonicalRequest {
    /// How the path is brought to its canonical form.
    package enum PathForm {
        /// Decoded once and encoded again, `/` kept: right for every client that signs what it
        /// means.
        case normalized
        /// As it came: for clients that sign `%2F` as they sent it.
        case asSent
    }

    /// - Parameters:
    ///   - signedHeaders: Names in lower case, in the order the client lists them.
    ///   - payloadHash: The value of `x-amz-content-sha256`, or `UNSIGNED-PAYLOAD`.
    ///   - pathForm: See ``PathForm``.
    ///   - sortsValues: `false` keeps the values of a repeated parameter in the order sent.
    package static func bytes(
        of head: S3RequestHead, signedHeaders: [String], payloadHash: String,
        pathForm: PathForm = .normalized, sortsValues: Bool = true
    ) -> [UInt8] {
        var output: [UInt8] = []
        output.reserveCapacity(512 + head.path.utf8.count + head.query.utf8.count)
        output.append(contentsOf: head.method.utf8)
        output.append(newline)
        switch pathForm {
        case .normalized: head.path.withBytes { appendCanonical($0, to: &output, keepsSlash: true) }
        case .asSent: output.append(contentsOf: head.path.utf8)
        }
        if head.path.isEmpty { output.append(UInt8(ascii: "/")) }
        output.append(newline)
        head.query.withBytes { appendQuery($0, to: &output, sortsValues: sortsValues) }
        output.append(newline)
        for name in signedHeaders {
            output.append(contentsOf: name.utf8)
            output.append(UInt8(ascii: ":"))
            var isFirst = true
            for field in head.headers where field.name.equals(ascii: name) {
                if !isFirst { output.append(UInt8(ascii: ",")) }
                isFirst = false
                field.value.withBytes { appendFolded($0, to: &output) }
            }
            output.append(newline)
        }
        output.append(newline)
        for (index, name) in signedHeaders.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ";")) }
            output.append(contentsOf: name.utf8)
        }
        output.append(newline)
        output.append(contentsOf: payloadHash.utf8)
        return output
    }

    static let newline = UInt8(ascii: "\n")
    private static let slash = UInt8(ascii: "/")

    /// Decodes and encodes in one pass; a broken percent code is taken as plain text, which no
    /// signature will match.
    private static func appendCanonical(
        _ bytes: TextBytes, to output: inout [UInt8], keepsSlash: Bool,
        plusIsSpace: Bool = false
    ) {
        if bytes.allSatisfy({ PercentCoding.isUnreserved($0) || keepsSlash && $0 == slash }) {
            return output.append(contentsOf: bytes)
        }
        guard let decoded = PercentCoding.decode(bytes, plusIsSpace: plusIsSpace) else {
            for byte in bytes {
                PercentCoding.append(byte, to: &output, keepsSlash: keepsSlash)
            }
            return
        }
        for byte in decoded { PercentCoding.append(byte, to: &output, keepsSlash: keepsSlash) }
    }

    /// Parameters sorted by name, then value, both encoded; the signature itself left out.
    private static func appendQuery(_ query: TextBytes, to output: inout [UInt8], sortsValues: Bool)
    {
        guard !query.isEmpty else { return }
        var text: [UInt8] = []
        text.reserveCapacity(query.count + 32)
        // Each is `name=value` in `text`.
        var pairs: [(name: Range<Int>, value: Range<Int>)] = []
        pairs.reserveCapacity(8)
        query.forEachPart(separator: UInt8(ascii: "&")) { part in
            let (mark, start) = (part.firstIndex(of: UInt8(ascii: "=")) ?? part.count, text.count)
            appendCanonical(part.part(..<mark), to: &text, keepsSlash: false, plusIsSpace: true)
            let name = start..<text.count
            if text.withUnsafeBufferPointer({ $0.part(name).equals("X-Amz-Signature") }) { return }
            text.append(UInt8(ascii: "="))
            let value = part.part(min(mark + 1, part.count)...)
            appendCanonical(value, to: &text, keepsSlash: false, plusIsSpace: true)
            pairs.append((name, name.upperBound + 1..<text.count))
        }
        text.withUnsafeBufferPointer { text in
            pairs.sort { left, right in
                if text[left.name].elementsEqual(text[right.name]) {
                    return sortsValues
                        && text[left.value].lexicographicallyPrecedes(text[right.value])
                }
                return text[left.name].lexicographicallyPrecedes(text[right.name])
            }
            for (index, pair) in pairs.enumerated() {
                if index > 0 { output.append(UInt8(ascii: "&")) }
                output.append(contentsOf: text.part(pair.name.lowerBound..<pair.value.upperBound))
            }
        }
    }

    /// Trimmed, and runs of spaces as one.
    private static func appendFolded(_ value: TextBytes, to output: inout [UInt8]) {
        guard value.contains(where: { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }) else {
            return output.append(contentsOf: value)
        }
        var isAtStart = true
        var hasGap = false
        for byte in value {
            if byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") {
                hasGap = true
                continue
            }
            if hasGap && !isAtStart { output.append(UInt8(ascii: " ")) }
            hasGap = false
            isAtStart = false
            output.append(byte)
        }
    }
}
