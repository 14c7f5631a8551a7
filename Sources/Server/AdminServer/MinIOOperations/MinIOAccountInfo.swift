import Access
import AdminAPI
import Core
import Foundation
import HTTPServer
import IAM
import Messages
import MinIO
import S3

/// Reports to any caller its policy, and the buckets of its account that it can list or write.
struct MinIOAccountInfo: AdminHandlers {
    let context: AdminContext
    let monitor: DeliveryMonitor

    func register(in router: inout AdminRouter) {
        router.minIO("GET /accountinfo", nil) { call in
            guard try call.query()["prefix-usage"] != "true" else {
                throw MinIOUnsupported.error("Usage by prefix", "Use `mc du`.")
            }
            let identity: Authenticator.Identity = call.caller.identity
            let authorizer: Authorizer = try await call.caller.authorizer()
            var name: String = identity.keyID
            if case .iam(let principal, _) = authorizer.context.principal {
                name = principal.minIOName ?? principal.name
            }
            // The policy can be large, so it is built last and is not held across a wait.
            let buckets: [JSONObject] = try await buckets(of: identity.user, authorizer)
            let policy: JSONObject = [
                "Version": "2012-10-17", "Statement": try await statements(of: identity),
            ]
            let info: JSONObject = ["AccountName": name, "Policy": policy, "Buckets": buckets]
            return try .json(object: info)
        }
    }

    /// As in MinIO, without the policy of a key or a session, which only narrows them.
    private func statements(of identity: Authenticator.Identity) async throws -> [Any] {
        guard let subject = identity.subject else {
            let actions: [String] = identity.isRoot ? ["admin:*", "s3:*"] : ["s3:*"]
            return actions.map { action -> JSONObject in
                ["Effect": "Allow", "Action": [action], "Resource": ["arn:aws:s3:::*"]]
            }
        }
        let directory: IAMDirectory = try await context.access.directory()
        let account: IAMAccount = directory[account: subject.account]
        // A user's policies are shown as they were written, and a session's as they are enforced.
        let documents: [String] =
            if case .user(_, let id) = subject, let user = account[id: id] {
                [MinIODirectory.policy(of: user, in: account)]
            } else {
                directory.documents(of: subject)
            }
        return try documents.flatMap { text in
            let document = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? JSONObject
            return document?["Statement"].map { $0 as? [Any] ?? [$0] } ?? []
        }
    }

    private func buckets(of account: String, _ caller: Authorizer) async throws -> [JSONObject] {
        var caller: Authorizer = caller
        (caller.context.resourceOwner, caller.context.overrides) = (account, [.prefix: ""])
        let replicated: Set<String> = Set(
            try await monitor.survey().consumers.filter(\.isReplicating).map(\.spec.bucketName))
        var entries: [JSONObject] = []
        for report in try await AdminBuckets(context: context).all(owner: account) {
            guard let bucket = try await context.access.bucket(named: report.name) else { continue }
            let rules = try BucketRules(bucket)
            let entry: JSONObject? = Self.entry(report, replicated.contains(report.name)) {
                let resource: PolicyResource =
                    $0.scope == .object
                    ? .init(bucket: report.name, key: []) : .init(bucket: report.name)
                return caller.decide($0, on: resource, in: rules, object: .new)?.isAllowed == true
            }
            if let entry { entries.append(entry) }
        }
        return entries
    }

    /// Has only the usage and the settings that the caller could also read with S3 requests.
    private static func entry(
        _ bucket: BucketReport, _ isReplicated: Bool, allows: (PolicyAction) -> Bool
    ) -> JSONObject? {
        let reads = allows(.listBucket)
        let writes = allows(.putObject)
        guard reads || writes else { return nil }
        var details: JSONObject = [:]
        if allows(.getBucketVersioning) {
            details["versioning"] = bucket.versioning == "enabled"
            details["versioningSuspended"] = bucket.versioning == "suspended"
        }
        if allows(.getBucketObjectLockConfiguration) { details["locking"] = bucket.hasObjectLock }
        if allows(.getReplicationConfiguration) { details["replication"] = isReplicated }
        if writes { details["quota"] = MinIOQuotas.document(bucket.quota) }
        var entry: JSONObject = [
            "name": bucket.name, "access": ["read": reads, "write": writes], "details": details,
            "created": ISODate.format(WallTime(milliseconds: bucket.createdMilliseconds)),
        ]
        if reads { (entry["size"], entry["objects"]) = (bucket.versionBytes, bucket.objects) }
        return entry
    }
}
