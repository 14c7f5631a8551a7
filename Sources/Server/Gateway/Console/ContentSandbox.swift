import HTTPTypes

/// Keeps content that users control from running on the console's origin.
///
/// It decides by the response's final `Content-Type`, so it covers `response-content-type` and
/// stored bucket documents too. It ignores how the request was signed: a browser may cache what the
/// console fetched, and show it later as a page.
enum ContentSandbox {
    /// No scripts, no forms, and an origin of its own.
    private static let field = HTTPField(
        name: .contentSecurityPolicy, value: "sandbox allow-downloads")

    static func apply(to fields: inout HTTPFields) {
        // The subscript would join repeated fields by commas, at many times the cost.
        let types = fields.compactMap { $0.name == .contentType ? $0.value : nil }
        guard let type = types.first, types.count > 1 || !isInert(type) else { return }
        fields.append(field)
    }

    /// Types that no browser runs or sniffs as a document with scripts. Some browsers' viewers of
    /// PDF, audio and video do not work in a sandbox; images do.
    static func isInert(_ type: String) -> Bool {
        if type == "binary/octet-stream" || type == "application/octet-stream" { return true }
        let essence = type.utf8.prefix { $0 != UInt8(ascii: ";") }
        let isMedia = essence.starts(with: "video/".utf8) || essence.starts(with: "audio/".utf8)
        guard isMedia || essence.elementsEqual("application/pdf".utf8) else { return false }
        // Of a list, a browser takes the last type.
        if type.utf8.contains(UInt8(ascii: ",")) { return false }
        // A browser sniffs the body if the type is malformed, and parses it as XML after `+xml`.
        let subtype = essence.drop { $0 != UInt8(ascii: "/") }.dropFirst()
        return !subtype.isEmpty && subtype.allSatisfy(isPlain)
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "0"..."9", "-", ".": true
        default: false
        }
    }
}
