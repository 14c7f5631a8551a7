import Core
import S3

/// Reduces the metadata, lock and tags that MinIO lists with `metadata=true` to a fingerprint.
package enum MinIOMetadata {
    private static let opening = Array("<UserMetadata>".utf8)
    private static let closing = Array("</UserMetadata>".utf8)
    /// MinIO lists it in place of a byte that is not UTF-8.
    private static let replacement = Array("\u{FFFD}".utf8)

    /// Replaces the content of each `UserMetadata` by a hash. MinIO writes it in random order, and
    /// with header names as element names, which need not be valid XML.
    package static func digested(_ body: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        output.reserveCapacity(body.count)
        var rest = body[...]
        while let start = find(opening, in: rest).map({ $0 + opening.count }),
            let end = find(closing, in: rest[start...])
        {
            let sum = rest[start..<end].split(separator: UInt8(ascii: "<")).reduce(0) {
                $0 &+ hash($1)
            }
            output += rest[..<start]
            // Without a fingerprint, the last pass reads the headers, and reports what they lose.
            if find(replacement, in: rest[start..<end]) == nil { output += String(sum).utf8 }
            rest = rest[end...]
        }
        output += rest
        return output
    }

    /// - Returns: 0 if the listing has no metadata.
    static func fingerprint(of version: XMLElement) -> UInt64 {
        guard let digest = version.text(of: "UserMetadata"), !digest.isEmpty else { return 0 }
        let tags = (version.text(of: "UserTags") ?? "").utf8.split(separator: UInt8(ascii: "&"))
        return max(1, tags.reduce(hash(ArraySlice(digest.utf8))) { $0 &+ hash(ArraySlice($1)) })
    }

    private static func find(_ tag: [UInt8], in bytes: ArraySlice<UInt8>) -> Int? {
        bytes.indices.first { bytes[$0] == tag[0] && bytes[$0...].starts(with: tag) }
    }

    private static func hash(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        var hash = XXHash(.xxh64)
        bytes.withUnsafeBytes { hash.update($0) }
        return hash.digest().reduce(0) { $0 << 8 | UInt64($1) }
    }
}
