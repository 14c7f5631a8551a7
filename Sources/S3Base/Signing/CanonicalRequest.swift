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
        var pairs: [(name: [UInt8], value: [UInt8])] = []
        query.forEachPart(separator: UInt8(ascii: "&")) { part in
            let mark = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
            var name: [UInt8] = []
            appendCanonical(part.part(..<mark), to: &name, keepsSlash: false, plusIsSpace: true)
            if name.elementsEqual("X-Amz-Signature".utf8) { return }
            var value: [UInt8] = []
            if mark != part.endIndex {
                let text = part.part((mark + 1)...)
                appendCanonical(text, to: &value, keepsSlash: false, plusIsSpace: true)
            }
            pairs.append((name, value))
        }
        pairs.sort { left, right in
            if left.name == right.name {
                return sortsValues && left.value.lexicographicallyPrecedes(right.value)
            }
            return left.name.lexicographicallyPrecedes(right.name)
        }
        for (index, pair) in pairs.enumerated() {
            if index > 0 { output.append(UInt8(ascii: "&")) }
            output.append(contentsOf: pair.name)
            output.append(UInt8(ascii: "="))
            output.append(contentsOf: pair.value)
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
