import AdminServer
import AdminAPI
import Core
import ObjectStore
import S3

/// The body of `POST /permissions`, by which any key asks what it may do.
struct PermissionQuery: Decodable {
    static let path = AdminPaths.root + "/permissions"
    static let checksMax = 250
    static let bytesMax = 1 << 20

    /// One action, with the parts of its request that a client chooses. The caller, its address
    /// and the time are always the real ones.
    struct Check: Decodable {
        let action: String
        let key: String?
        let versionId: String?
        /// Percent-encoded, as in a URL.
        let query: String?
        let headers: [String: String]?
    }

    let bucket: String
    /// The bucket is yet to be created, so only the policies of the caller apply.
    let isNew: Bool?
    let checks: [Check]

    static func parse(_ body: [UInt8]) throws(S3Error) -> PermissionQuery {
        let query = try AdminBody.decode(
            Self.self, from: body, fields: ["bucket", "isNew", "checks"])
        guard query.checks.count <= checksMax else {
            throw S3Error(.invalidRequest, "A request has at most \(checksMax) checks.")
        }
        guard BucketName.isValid(query.bucket) else { throw S3Error(.invalidBucketName) }
        return query
    }
}

extension PermissionQuery.Check {
    /// The action, if it is known and fits the key and the version.
    func validAction() throws -> PolicyAction {
        guard let known = PolicyAction(name: action) else {
            throw S3Error(.invalidRequest, "The action is unknown. Give one such as s3:GetObject.")
        }
        guard known != .abortMultipartUpload, known != .listMultipartUploadParts else {
            throw S3Error(.invalidRequest, "\(known.name) cannot be checked without its upload.")
        }
        guard known.scope == .object else {
            if key == nil, versionId == nil { return known }
            throw S3Error(.invalidRequest, "\(known.name) takes no key or version.")
        }
        guard let key, !key.isEmpty else {
            throw S3Error(.invalidRequest, "\(known.name) needs a key.")
        }
        try KeyRules.check(Array(key.utf8))
        return known
    }

    /// Its headers take precedence over those that were sent, such as `User-Agent`.
    func head(basedOn sent: S3RequestHead) throws -> S3RequestHead {
        var head = sent
        head.query = query ?? ""
        head.headers = S3Headers((headers ?? [:]).map { ($0.key, $0.value) })
        for (name, value) in sent.headers { head.headers.append(name, value) }
        try HeaderRules.checkSizes(head)
        return head
    }
}
