/// The method, path, query and headers of a request, exactly as they were sent.
package struct S3RequestHead: Sendable {
    package var method: String
    /// Percent-encoded, as sent, from the first `/`.
    package var path: String
    /// As sent, without the `?`; empty where there is none.
    package var query: String
    package var headers: S3Headers

    package init(method: String, path: String, query: String = "", headers: S3Headers) {
        self.method = method
        self.path = path
        self.query = query
        self.headers = headers
    }

    /// - Parameter target: The request target in origin form: path, then perhaps `?` and a query.
    package init(method: String, target: String, headers: S3Headers) {
        let (path, query) = target.withBytes { bytes in
            let mark = bytes.position(of: UInt8(ascii: "?"))
            return mark == bytes.count
                ? (target, "") : (bytes.part(..<mark).text, bytes.part((mark + 1)...).text)
        }
        self.init(method: method, path: path, query: query, headers: headers)
    }

    /// The URL that the client used, without its query. A proxy that terminates TLS reports that in
    /// `X-Forwarded-Proto` or `Forwarded` (RFC 7239); the first entry is the client's. These
    /// headers are trusted from any sender, since the URL is returned only to that sender.
    package var location: String {
        func first(_ name: String) -> [String] {
            let entry = headers[name]?.lowercased().split(separator: ",").first ?? ""
            return entry.split(separator: ";").map { String($0.filter { !" \t\"".contains($0) }) }
        }
        let isSecure =
            first("x-forwarded-proto") == ["https"] || first("forwarded").contains("proto=https")
        return "\(isSecure ? "https" : "http")://\(headers["host"] ?? "")\(path)"
    }
}

/// Header fields in the order sent, with names in lower case. They are kept in an array, because a
/// request has about ten, and a linear search of ten short strings is faster than hashing.
package struct S3Headers: Sendable, Sequence {
    package typealias Field = (name: String, value: String)
    package private(set) var fields: [Field] = []

    package init() {}

    package init(_ fields: [(String, String)]) {
        for (name, value) in fields { append(name.lowercased(), value) }
    }

    /// - Parameter name: In lower case.
    package mutating func append(_ name: String, _ value: String) {
        fields.append((name, value))
    }

    package mutating func reserveCapacity(_ count: Int) { fields.reserveCapacity(count) }

    /// The first value. - Parameter name: In lower case.
    package subscript(name: String) -> String? {
        fields.withUnsafeBufferPointer { fields in
            for index in fields.indices where fields[index].name.equals(ascii: name) {
                return fields[index].value
            }
            return nil
        }
    }

    package func has(_ name: String) -> Bool { self[name] != nil }

    package func makeIterator() -> IndexingIterator<[Field]> { fields.makeIterator() }
}
