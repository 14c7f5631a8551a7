import Core
import S3

/// Removes secrets and control characters from the texts of a request. Pure.
///
/// Proxies and applications add credentials under names of their own, so only the values of known
/// headers and parameters are kept.
enum TraceRedaction {
    static let mark = "REDACTED"

    private static let headerPrefixes = words("accept access-control- content- if- x-amz- x-minio-")
    private static let headerNames = words(
        """
        amz-sdk-invocation-id amz-sdk-request cache-control connection date etag expect expires
        forwarded host last-modified origin range retry-after traceparent transfer-encoding
        user-agent vary via x-content-type-options x-forwarded-for x-forwarded-host x-forwarded-port
        x-forwarded-proto x-real-ip x-request-id
        """)
    private static let parameterNames = words(
        """
        action bucket delimiter encoding-type events fetch-owner key-marker list-type marker
        max-buckets max-keys max-parts max-uploads metadata part-number-marker partnumber prefix
        start-after suffix upload-id-marker uploadid version-id-marker versionid x-id
        """)
    private static let secretWords = words(
        "credential customer-key password secret signature token")
    private static let embeddedSecrets = words("signature token customer-key").flatMap {
        [Array("\($0)=".utf8), Array("\($0)%3d".utf8), Array("\($0)%253d".utf8)]
    }
    private static let secretInitials = Array(Set(embeddedSecrets.map { $0[0] }))

    /// - Parameter fields: With names in lower case.
    static func headers(_ fields: [(name: String, value: String)]) -> [String: String] {
        let pairs = fields.prefix(TraceLimits.headersMax).map { name, value in
            (text(name), isShown(header: name) ? text(value) : mark)
        }
        return Dictionary(pairs) { "\($0), \($1)" }
    }

    static func query(_ raw: String) -> String {
        var shown = ""
        for part in raw.utf8.split(separator: UInt8(ascii: "&")) {
            guard shown.utf8.count < TraceLimits.textBytesMax else { return shown + "…" }
            let name = String(decoding: part.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
            let isKept = part.count <= name.utf8.count + 1 || isShown(parameter: name.lowercased())
            shown += shown.isEmpty ? "" : "&"
            shown += isKept ? text(String(decoding: part, as: UTF8.self)) : "\(text(name))=\(mark)"
        }
        return shown
    }

    static func path(_ raw: String) -> String {
        text(PercentCoding.decode(raw.utf8).map { String(decoding: $0, as: UTF8.self) } ?? raw)
    }

    /// A presigned URL that was escaped twice has its signature inside a path or another value, so
    /// the text ends there.
    static func text(_ text: String) -> String {
        let bytes = Array(text.utf8.prefix(TraceLimits.textBytesMax))
        let isWhole = bytes.count == text.utf8.count
        let mayEmbed = bytes.contains { $0 == UInt8(ascii: "=") || $0 == UInt8(ascii: "%") }
        if isWhole, !mayEmbed, bytes.allSatisfy({ (0x20..<0x7F).contains($0) }) { return text }
        let lowered = bytes.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        let starts = lowered.indices.lazy.filter { secretInitials.contains(lowered[$0]) }
        let end = starts.compactMap { start in
            embeddedSecrets.first { lowered[start...].starts(with: $0) }.map { start + $0.count }
        }.first
        return String(decoding: bytes.prefix(end ?? .max), as: UTF8.self).printable
            + (end != nil ? mark : isWhole ? "" : "…")
    }

    private static func isShown(header name: String) -> Bool {
        headerNames.contains(name)
            || headerPrefixes.contains(where: name.hasPrefix)
                && !secretWords.contains { name.contains($0) }
    }

    /// Presigners move headers into the query.
    private static func isShown(parameter name: String) -> Bool {
        parameterNames.contains(name)
            || !name.utf8.contains(UInt8(ascii: "%"))
                && (name.hasPrefix("response-") || isShown(header: name))
    }

    private static func words(_ list: String) -> Set<String> {
        Set(list.split(whereSeparator: \.isWhitespace).map(String.init))
    }
}
