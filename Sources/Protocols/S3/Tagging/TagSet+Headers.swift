/// The tags of a new object, in `x-amz-tagging`.
extension TagSet {
    package static let headerName = "x-amz-tagging"
    package static let directiveHeaderName = "x-amz-tagging-directive"

    /// - Parameter header: Encoded as a URL's query. A key without `=` has an empty value.
    /// - Throws: `InvalidArgument` for a broken encoding or a repeated key; `InvalidTag`.
    package init(header: String) throws(S3Error) {
        let tags = (try? S3Query(header))?.parameters.map { Tag(key: $0.name, value: $0.value) }
        guard let tags, !tags.contains(where: \.key.isEmpty),
            TagSet(stored: tags).repeatedKey == nil
        else {
            throw .invalidArgument(
                Self.headerName, header,
                "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query "
                    + "parameters without tag name duplicates.")
        }
        try self.init(tags, of: .object)
    }

    /// - Returns: `nil` without the header, or with an empty one.
    package static func parse(_ headers: S3Headers) throws(S3Error) -> TagSet? {
        guard let header = try headers.single(headerName) else { return nil }
        return try TagSet(header: header)
    }

    /// The tags that a CopyObject asks for. As in S3, `x-amz-tagging` counts only with the
    /// directive `REPLACE`.
    ///
    /// - Returns: `nil` for the source's tags.
    package static func replacement(forCopy headers: S3Headers) throws(S3Error) -> TagSet? {
        let directive = try headers.single(directiveHeaderName) ?? "COPY"
        switch directive.uppercased() {
        case "COPY": return nil
        case "REPLACE": return try parse(headers) ?? .empty
        default:
            throw .invalidArgument(directiveHeaderName, directive, "Unknown tagging directive.")
        }
    }

    package var header: String {
        tags.map { "\(PercentCoding.encoded($0.key))=\(PercentCoding.encoded($0.value))" }
            .joined(separator: "&")
    }
}
