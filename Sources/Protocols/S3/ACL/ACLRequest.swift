/// The ACL that a request asks for, before its grantees are looked up.
package enum ACLRequest: Equatable, Sendable {
    /// `x-amz-acl`
    case canned(CannedACL)
    /// `x-amz-grant-*`. The owner gets no grant that is not listed.
    case grants([RequestedGrant])
    /// `AccessControlPolicy`
    case document(owner: String, [RequestedGrant])

    private static let cannedHeader = "x-amz-acl"
    private static let grantHeaders: [(name: String, permission: ACL.Permission)] = [
        ("x-amz-grant-read", .read), ("x-amz-grant-write", .write),
        ("x-amz-grant-read-acp", .readACP), ("x-amz-grant-write-acp", .writeACP),
        ("x-amz-grant-full-control", .fullControl),
    ]

    /// From the headers of a request that creates a bucket or an object.
    ///
    /// - Returns: `nil` if they ask for no ACL.
    package static func parse(_ headers: S3Headers) throws(S3Error) -> ACLRequest? {
        var grants: [RequestedGrant] = []
        for (name, permission) in grantHeaders {
            guard let value = try headers.onlyValue(of: name) else { continue }
            grants += try Self.grants(permission, header: name, value: value)
        }
        guard grants.count <= ACL.grantsMax else { throw ACLDocument.tooManyGrants }
        guard let name = try headers.onlyValue(of: cannedHeader) else {
            return grants.isEmpty ? nil : .grants(grants)
        }
        guard grants.isEmpty else {
            throw S3Error(
                .invalidRequest, "Specifying both Canned ACLs and Header Grants is not allowed")
        }
        guard let canned = CannedACL(rawValue: name) else {
            let names = CannedACL.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidArgument(cannedHeader, name, "The canned ACL must be one of \(names).")
        }
        return .canned(canned)
    }

    /// From PutBucketAcl or PutObjectAcl, which take either headers or a body.
    package init(_ headers: S3Headers, body: [UInt8]) throws(S3Error) {
        if let request = try Self.parse(headers) {
            guard body.isEmpty else {
                throw S3Error(
                    .unexpectedContent, "Send the ACL in headers or in the body, not both.")
            }
            self = request
            return
        }
        guard !body.isEmpty else {
            throw S3Error(
                .missingSecurityHeader, "Send x-amz-acl, x-amz-grant-* or an AccessControlPolicy.",
                details: [("MissingHeaderName", Self.cannedHeader)])
        }
        let (owner, grants) = try ACLDocument.read(body)
        self = .document(owner: owner, grants)
    }

    /// Groups come before users, so that what is public is listed first.
    ///
    /// - Throws: `AccessDenied` for a document that names another owner; what `users` throws.
    func acl(owner: String, bucketOwner: String, users: UserDirectory) throws(S3Error) -> ACL {
        let grants: [ACL.Grant]
        switch self {
        case .canned(let canned): grants = canned.acl(owner: owner, bucketOwner: bucketOwner).grants
        case .grants(let requested): grants = try users.resolve(requested)
        case .document(let named, let requested):
            guard named == owner else {
                throw S3Error(.accessDenied, "An ACL cannot change the owner.")
            }
            grants = try users.resolve(requested)
        }
        let groups = grants.filter { $0.grantee.uri != nil }
        return ACL(owner: owner, grants: groups + grants.filter { $0.grantee.uri == nil })
    }

    /// Reads `id="alice", emailAddress="bob@example.com", uri="…"`. The quotes are optional. No
    /// valid grantee contains a comma or a quote.
    private static func grants(
        _ permission: ACL.Permission, header: String, value: String
    ) throws(S3Error) -> [RequestedGrant] {
        let invalid = S3Error.invalidArgument(
            header, value, "Expected grantees as id=, emailAddress= or uri=, separated by commas.")
        var grants: [RequestedGrant] = []
        for entry in value.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = entry.split(separator: "=", maxSplits: 1).map { String($0).trimmingSpaces }
            guard parts.count == 2 else { throw invalid }
            let type = parts[0].lowercased()
            var name = Substring(parts[1])
            if name.hasPrefix("\""), name.hasSuffix("\"") { name = name.dropFirst().dropLast() }
            let kind = RequestedGrant.Kind.allCases.first { $0.rawValue.lowercased() == type }
            guard let kind, !name.isEmpty, !name.contains("\"") else { throw invalid }
            grants.append(RequestedGrant(kind: kind, name: String(name), permission: permission))
        }
        return grants
    }
}

extension S3Headers {
    /// The value of a header that a policy's condition may test; `nil` if it is missing or empty.
    ///
    /// - Throws: `InvalidArgument` for two different values: the condition saw only the first.
    func onlyValue(of name: String) throws(S3Error) -> String? {
        guard let value = self[name] else { return nil }
        guard allSatisfy({ $0.name != name || $0.value == value }) else {
            throw .invalidArgument(name, value, "The header is repeated with another value.")
        }
        return value.isEmpty ? nil : value
    }
}
