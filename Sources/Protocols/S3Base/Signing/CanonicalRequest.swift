import Core

/// The canonical form of a request that both sides sign ("Signature Calculations for the
/// Authorization Header", Amazon S3 API Reference).
///
/// S3 differs from other services: the path is encoded once and `..`, `//` are kept.
package enum CanonicalRequest {
    /// How the path is brought to its canonical form.
    package enum PathForm {
        /// Decoded once and encoded again, with `/` kept. This is the form that S3 documents.
        case normalized
        /// Unchanged, for clients that sign `%2F` as they sent it.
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
        // A byte may become three, and a parameter may gain its `=`.
        var capacity = 3 * head.path.utf8.count + 4 * head.query.utf8.count + 8
        capacity += head.method.utf8.count + payloadHash.utf8.count
        for name in signedHeaders {
            capacity += 2 * name.utf8.count + 3
            for field in head.headers.fields where field.name.equals(ascii: name) {
                capacity += field.value.utf8.count + 1
            }
        }
        return ByteWriter.array(capacity: capacity) { output in
            output.append(head.method, then: "\n")
            switch pathForm {
            case .normalized: head.path.withBytes { appendCanonical($0, to: &output, isPath: true) }
            case .asSent: output.append(head.path)
            }
            if head.path.isEmpty { output.append(slash) }
            output.append(newline)
            head.query.withBytes { appendQuery($0, to: &output, sortsValues: sortsValues) }
            output.append(newline)
            for name in signedHeaders {
                output.append(name, then: ":")
                var isFirst = true
                for field in head.headers.fields where field.name.equals(ascii: name) {
                    if !isFirst { output.append(UInt8(ascii: ",")) }
                    isFirst = false
                    field.value.withBytes { appendFolded($0, to: &output) }
                }
                output.append(newline)
            }
            output.append(newline)
            for (index, name) in signedHeaders.enumerated() {
                if index > 0 { output.append(UInt8(ascii: ";")) }
                output.append(name)
            }
            output.append(newline)
            output.append(payloadHash)
        }
    }

    static let newline = UInt8(ascii: "\n")
    private static let slash = UInt8(ascii: "/")

    /// Decodes and encodes in one pass; a broken percent code is taken as plain text, which no
    /// signature will match.
    ///
    /// - Parameter isPath: `/` is kept. Otherwise `+` is a space.
    private static func appendCanonical(
        _ bytes: TextBytes, to output: inout ByteWriter, isPath: Bool
    ) {
        if bytes.allSatisfy(PercentCoding.isUnreserved) { return output.append(bytes) }
        let start = output.count
        let isDecoded = PercentCoding.forEachDecoded(bytes, plusIsSpace: !isPath) {
            PercentCoding.append($0, to: &output, keepsSlash: isPath)
        }
        if isDecoded { return }
        output.count = start
        for byte in bytes { PercentCoding.append(byte, to: &output, keepsSlash: isPath) }
    }

    /// Parameters sorted by name, then value, both encoded; the signature itself left out.
    private static func appendQuery(
        _ query: TextBytes, to output: inout ByteWriter, sortsValues: Bool
    ) {
        guard !query.isEmpty else { return }
        // Each is `name=value` in `text`.
        var pairs: [(name: Range<Int>, value: Range<Int>)] = []
        pairs.reserveCapacity(8)
        let text = ByteWriter.array(capacity: 4 * query.count) { text in
            query.forEachPart(separator: UInt8(ascii: "&")) { part in
                let mark = part.position(of: UInt8(ascii: "="))
                let start = text.count
                appendCanonical(part.part(..<mark), to: &text, isPath: false)
                let name = start..<text.count
                if text.written.part(name).equals("X-Amz-Signature") { return }
                text.append(UInt8(ascii: "="))
                appendCanonical(part.part(min(mark + 1, part.count)...), to: &text, isPath: false)
                pairs.append((name, name.upperBound + 1..<text.count))
            }
        }
        text.withUnsafeBufferPointer { text in
            pairs.sort { left, right in
                let order = text.part(left.name).order(text.part(right.name))
                return order != 0
                    ? order < 0
                    : sortsValues && text.part(left.value).order(text.part(right.value)) < 0
            }
            for (index, pair) in pairs.enumerated() {
                if index > 0 { output.append(UInt8(ascii: "&")) }
                output.append(text.part(pair.name.lowerBound..<pair.value.upperBound))
            }
        }
    }

    /// Appends a header value, trimmed and with each run of spaces reduced to one.
    private static func appendFolded(_ value: TextBytes, to output: inout ByteWriter) {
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
