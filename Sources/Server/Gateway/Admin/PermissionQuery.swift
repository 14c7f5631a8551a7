import AdminAPI
import Core
import ObjectStore
import S3

extension PermissionQuery {
    static let checksMax = 250

    static func parse(_ body: [UInt8]) throws -> PermissionQuery {
        let query = try adminAPI.permissions.check.decode(body)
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

    /// The head of the request being checked. The check's headers take precedence over those that
    /// were sent, such as `User-Agent`.
    func head(basedOn sent: S3RequestHead) throws -> S3RequestHead {
        var head = sent
        head.query = query ?? ""
        head.headers = S3Headers((headers ?? [:]).map { ($0.key, $0.value) })
        for (name, value) in sent.headers { head.headers.append(name, value) }
        try HeaderRules.checkSizes(head)
        return head
    }
}
