extension PostForm {
    /// Fields that stand for the header of the same name, besides those that begin with `x-amz-`.
    private static let headerFields: Set<String> = [
        "cache-control", "content-disposition", "content-encoding", "content-language",
        "content-md5", "content-type", "expires", "if-match", "if-none-match",
    ]

    /// About the signature, or without effect on a form: no policy condition may see them.
    private static let otherFields: Set<String> = [
        "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature",
        "x-amz-security-token", "x-amz-content-sha256", "x-amz-decoded-content-length",
        "x-amz-trailer", "x-amz-copy-source", "x-amz-metadata-directive",
    ]

    /// No signature covers the request's own headers, so they describe nothing of the object. These
    /// describe the client, or can only make the upload fail.
    private static let keptHeaders: Set<String> = [
        "host", "origin", "referer", "user-agent", "if-match", "if-none-match",
        "x-amz-expected-bucket-owner",
    ]

    /// The head of the PutObject that the form stands for, to authorize and to act on.
    ///
    /// - Throws: `InvalidArgument` for a field that no header can be; `MetadataTooLarge`;
    ///   `MalformedXML` or `InvalidTag` for the field `tagging`.
    package func head(of request: S3RequestHead, bucket: String) throws(S3Error) -> S3RequestHead {
        if let named = self["bucket"], named != bucket {
            throw Self.invalid("bucket", "names another bucket than the URL")
        }
        var headers = S3Headers()
        for (field, value) in fields.sorted(by: { $0.key < $1.key }) {
            guard let name = Self.header(for: field) else { continue }
            // Metadata is returned as encoded words where it has to be.
            let isMetadata = name.utf8.starts(with: "x-amz-meta-".utf8)
            guard isMetadata || !value.isEmpty else { continue }
            guard name.utf8.allSatisfy(Self.isTokenByte),
                isMetadata || value.utf8.allSatisfy({ $0 == 9 || $0 >= 0x20 && $0 != 0x7F })
            else { throw Self.invalid(field, "stands for a header, but is not a valid header") }
            guard !headers.has(name) else { throw Self.invalid(field, "is repeated") }
            headers.append(name, value.trimmingSpaces)
        }
        let given = headers
        for (name, value) in request.headers
        where Self.keptHeaders.contains(name) && !given.has(name) {
            headers.append(name, value)
        }
        var head = S3RequestHead(method: request.method, path: request.path, headers: headers)
        try HeaderRules.checkSizes(head)
        // After the size check: tags have their own limits, and percent-encoding triples them.
        if let document = self["tagging"] {
            guard !headers.has(TagSet.headerName) else {
                throw Self.invalid(TagSet.headerName, "is repeated")
            }
            let tags = try TagSet(document: Array(document.utf8), of: .object)
            head.headers.append(TagSet.headerName, tags.header)
        }
        return head
    }

    private static func header(for field: String) -> String? {
        if field == "acl" { return "x-amz-acl" }
        let isAmazon = field.utf8.starts(with: "x-amz-".utf8) && !otherFields.contains(field)
        let isMinIO = field.utf8.starts(with: MinIOExtensions.prefix.utf8)
        return isAmazon || isMinIO || headerFields.contains(field) ? field : nil
    }

    /// RFC 9110, section 5.6.2.
    private static func isTokenByte(_ byte: UInt8) -> Bool {
        PercentCoding.isUnreserved(byte) || "!#$%&'*+^`|".utf8.contains(byte)
    }
}
