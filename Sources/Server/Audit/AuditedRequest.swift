import AdminAPI
import Core
import S3

/// What a request asks for, read from its head whether or not it is valid or authentic. Only named
/// values are taken, never a whole query or header, because those carry signatures.
package struct AuditedRequest {
    var method: String
    package var operation = "Unknown"
    package var bucket: String?
    var key: [UInt8]?
    /// The version that the request names, or else the one that it has created or read.
    var version: VersionID?
    var asksToBypassGovernance = false
    var source: CopySource?
    var upload: UploadID?
    var partNumber: Int?
    var isPresigned = false
    var isAdmin = false
    /// The key, token, node, backup, user, target or bucket that an admin request names or creates.
    package var resource: String?
    var isForced = false
    /// Whether it creates an access key for the user in ``resource``.
    var createsUserKey: Bool = false
    /// Whether it lists the undo history, which is recorded although it is a read.
    var readsHistory: Bool = false
    /// Only if no operation could be derived from it.
    var path: String?

    /// - Parameters:
    ///   - domain: `S3_DOMAIN`.
    ///   - parsed: The head's query, if it has been parsed already.
    package init(_ head: S3RequestHead, domain: String, parsed: S3Query? = nil) {
        method = head.method
        let host = head.headers["host"]
        let query = parsed ?? (try? S3Query(head.query))
        isPresigned = query.map { $0.has("X-Amz-Signature") || $0.has("Signature") } ?? false
        if head.path.hasPrefix("/-/"), S3Target.bucket(inHost: host, domain: domain) == nil {
            read(AdminRequest(head))
        } else if let target = try? S3Target(path: head.path, host: host, domain: domain) {
            bucket = target.bucket
            key = target.key
            if let query { readOperation(head, target, query) }
        } else if head.path.hasPrefix("/") {
            path = head.path
        }
    }

    private mutating func readOperation(
        _ sent: S3RequestHead, _ target: S3Target, _ query: S3Query
    ) {
        // Presigners move headers such as the copy source into the query.
        let hasHeaders = query.parameters.contains { !$0.isOfSignature }
        let head = hasHeaders ? SigV2Claim.head(sent, completedBy: query) : sent
        let kind = S3Operation.of(head, target: target, query: query)
        operation = kind.name
        if kind.hasCopySource {
            source = head.headers["x-amz-copy-source"].flatMap { try? CopySource($0) }
        }
        if kind.takesVersion { version = query["versionId"].flatMap { VersionID(anyText: $0) } }
        asksToBypassGovernance = (try? ObjectLockHeaders.bypassesGovernance(head.headers)) == true
        isForced = (try? MinIOExtensions.forcesDelete(head.headers)) == true
        upload = query["uploadId"].flatMap { UploadID(hex: $0) }
        partNumber = query["partNumber"].flatMap { Int($0) }
    }

    mutating func read(_ request: AdminRequest) {
        bucket = nil
        key = nil
        operation = request.auditName.map { "Admin \($0)" } ?? "Admin"
        isAdmin = true
        resource = request.resource
        isForced = request.isForced
        createsUserKey = request.matches(adminAPI.users.createKey)
        readsHistory = request.matches(adminAPI.undo.buckets) || request.matches(adminAPI.undo.list)
    }

    /// The access key that a request names, even if the rest of its signature is malformed.
    static func claimedAccessKey(_ head: S3RequestHead) -> String? {
        let query = try? S3Query(head.query)
        if let query, let claim = try? SigV4Claim.parse(head, query: query) {
            return claim.accessKey
        }
        let header = head.headers["authorization"] ?? ""
        let fields = header.split { $0 == " " || $0 == "," }
        let credential =
            fields.first { $0.hasPrefix("Credential=") }?.dropFirst("Credential=".count)
            ?? query?["X-Amz-Credential"]?[...]
        if let credential {
            // The key may contain slashes; the scope is the last four parts.
            let parts = credential.prefix { $0 != ";" && $0 != "&" }
                .split(separator: "/", omittingEmptySubsequences: false)
            return parts.dropLast(parts.count > 4 ? 4 : 0).joined(separator: "/")
        }
        // Signature Version 2: `AWS key:signature`.
        if fields.count == 2, fields[0] == "AWS", let colon = fields[1].firstIndex(of: ":") {
            return String(fields[1][..<colon])
        }
        return query?["AWSAccessKeyId"]
    }
}
