/// `x-amz-copy-source`: `/bucket/key` or `bucket/key`, percent-encoded, with `+` as a space.
package struct CopySource: Equatable, Sendable {
    package let bucket: String
    package let key: [UInt8]
    /// What follows `?versionId=`, decoded. It may not be a valid id.
    package private(set) var version: String?

    package init(_ text: String) throws(S3Error) {
        var utf8 = Substring(text).utf8
        if let mark = utf8.firstIndex(of: UInt8(ascii: "?")) {
            let name = "?versionId=".utf8
            guard utf8[mark...].starts(with: name),
                let id = PercentCoding.decode(utf8[mark...].dropFirst(name.count))
            else {
                throw .invalidArgument(
                    "x-amz-copy-source", text, "Unsupported copy source parameter.")
            }
            version = String(decoding: id, as: UTF8.self)
            utf8 = utf8[..<mark]
        }
        // Clients may encode the slashes before and after the bucket too.
        var path = PercentCoding.decode(utf8, plusIsSpace: true) ?? []
        if path.first == UInt8(ascii: "/") { path.removeFirst() }
        guard let slash = path.firstIndex(of: UInt8(ascii: "/")), slash > 0 else {
            throw Self.invalid(text)
        }
        let key = Array(path[(slash + 1)...])
        guard !key.isEmpty,
            let bucket = String(validating: path[..<slash], as: UTF8.self)
        else { throw Self.invalid(text) }
        try KeyRules.check(key)
        self.bucket = bucket
        self.key = key
    }

    private static func invalid(_ text: String) -> S3Error {
        .invalidArgument(
            "x-amz-copy-source", text,
            "Copy Source must mention the source bucket and key: sourcebucket/sourcekey")
    }

    /// Parses `x-amz-copy-source-range`, which must give both ends.
    package static func range(_ text: String) throws(S3Error) -> RangeHeader {
        guard let range = RangeHeader(text), case .between = range else {
            throw .invalidArgument(
                "x-amz-copy-source-range", text,
                "The x-amz-copy-source-range value must be of the form bytes=first-last where "
                    + "first and last are the zero-based offsets of the first and last bytes to "
                    + "copy")
        }
        return range
    }
}
