/// The response that a form asks for once its file is stored.
package struct FormSuccess: Equatable, Sendable {
    package let status: Int
    /// The redirect's target, or else the object's URL.
    package let location: String
    /// Only with status 201.
    package let document: [UInt8]?

    /// As in S3, a redirect that is no HTTP URL and an unknown status are ignored.
    ///
    /// - Parameters:
    ///   - url: That the form was sent to, without its query.
    ///   - etag: In quotes.
    package init(_ form: PostForm, url: String, bucket: String, key: [UInt8], etag: String) {
        let path = String(decoding: PercentCoding.encode(key, keepsSlash: true), as: UTF8.self)
        let query =
            "bucket=\(PercentCoding.encoded(bucket))"
            + "&key=\(String(decoding: PercentCoding.encode(key), as: UTF8.self))"
            + "&etag=\(PercentCoding.encoded(etag))"
        if let target = form["success_action_redirect"] ?? form["redirect"],
            let redirect = Self.redirect(to: target, adding: query)
        {
            status = 303
            location = redirect
            document = nil
            return
        }
        status = ["200": 200, "201": 201][form["success_action_status"] ?? ""] ?? 204
        location = url + (url.hasSuffix("/") ? "" : "/") + path
        guard status == 201 else {
            document = nil
            return
        }
        var xml = XMLWriter()
        xml.open("PostResponse")
        xml.element("Location", location)
        xml.element("Bucket", bucket)
        xml.element("Key", utf8: key)
        xml.element("ETag", etag)
        xml.close("PostResponse")
        document = xml.bytes
    }

    private static func redirect(to target: String, adding query: String) -> String? {
        let lower = target.lowercased().utf8
        guard let scheme = ["http://", "https://"].first(where: { lower.starts(with: $0.utf8) }),
            let first = lower.dropFirst(scheme.utf8.count).first, !"/?#".utf8.contains(first),
            !lower.contains(where: { $0 < 0x20 || $0 == 0x7F })
        else { return nil }
        var url = target.utf8.flatMap {
            $0 == 0x20 || $0 > 0x7F ? PercentCoding.encode([$0]) : [$0]
        }
        let fragment = url.firstIndex(of: UInt8(ascii: "#")) ?? url.endIndex
        let separator = url[..<fragment].contains(UInt8(ascii: "?")) ? "&" : "?"
        url.insert(contentsOf: (separator + query).utf8, at: fragment)
        return String(decoding: url, as: UTF8.self)
    }
}
