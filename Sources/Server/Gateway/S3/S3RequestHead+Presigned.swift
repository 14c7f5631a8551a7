import HTTPTypes
import S3

extension S3RequestHead {
    /// The parameters that never become headers: the signature's own, and those that describe a
    /// body. SDKs presign without a body and put an empty body's checksum there; S3 ignores it.
    private static let leftInQuery: Set<String> = [
        "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-expires",
        "x-amz-signedheaders", "x-amz-signature", "x-amz-security-token", "x-amz-content-sha256",
        "x-amz-sdk-checksum-algorithm", "x-amz-decoded-content-length", "x-amz-trailer",
    ]

    /// The JavaScript SDK 2 moves these into the query without listing them as signed headers.
    private static let contentHeaders: Set<String> = [
        "cache-control", "content-disposition", "content-encoding", "content-language",
        "content-md5", "content-type",
    ]

    /// Adds the parameters of a presigned URL as headers. SDKs move `x-amz-…` headers into the
    /// query, so that a user of the URL need not send them. Headers that were sent take precedence.
    ///
    /// - Parameter query: This head's query, whose signature has been verified.
    /// - Throws: `InvalidArgument` for a parameter that is not a valid header.
    mutating func takeHeaders(from query: S3Query, isVersion2: Bool) throws(S3Error) {
        let sent = headers
        for parameter in query.parameters where !parameter.isOfSignature {
            let name = parameter.name.lowercased()
            let isContent =
                method != "GET" && method != "HEAD" && Self.contentHeaders.contains(name)
                && (!isVersion2 || name == "content-type" || name == "content-md5")
            guard isContent || name.utf8.starts(with: "x-amz-".utf8),
                !Self.leftInQuery.contains(name),
                ChecksumAlgorithm(headerName: name) == nil, !sent.has(name)
            else { continue }
            try addHeader(parameter)
        }
    }

    /// Adds from the query the headers that a presigned URL signs and the request lacks. The result
    /// may be used only if it then passes verification with Signature Version 4.
    mutating func takeSignedHeaders(from query: S3Query) throws(S3Error) {
        guard let list = query["X-Amz-SignedHeaders"], list != "host",
            !headers.has("authorization")
        else { return }
        // The body's framing must come from real headers.
        let wanted = list.lowercased().split(separator: ";").map(String.init)
            .filter { !headers.has($0) && $0 != "content-length" && $0 != "transfer-encoding" }
        for parameter in query.parameters where wanted.contains(parameter.name.lowercased()) {
            try addHeader(parameter)
        }
    }

    /// An unsigned write must not succeed without the copy, the lock or the key that its URL names.
    func refuseUnsignedHeaders(in query: S3Query) throws(S3Error) {
        guard method != "GET", method != "HEAD" else { return }
        var meant: S3RequestHead = self
        try meant.takeHeaders(from: query, isVersion2: false)
        guard
            let field = meant.headers.first(where: {
                $0.name.hasPrefix("x-amz-") && !headers.has($0.name)
            })
        else { return }
        throw S3Error(
            .accessDenied,
            "Only a signed URL can have \(field.name) in its query. Send it as a header.")
    }

    private mutating func addHeader(_ parameter: S3Query.Parameter) throws(S3Error) {
        let name = parameter.name.lowercased()
        guard HTTPField.Name(name) != nil, HTTPField.isValidValue(parameter.value) else {
            throw .invalidArgument(
                parameter.name, parameter.value,
                "This parameter stands for a header, but is not a valid header.")
        }
        headers.append(name, parameter.value)
    }
}
