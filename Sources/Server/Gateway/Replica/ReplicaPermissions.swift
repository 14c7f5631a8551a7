import Access
import Messages
import ObjectStore
import S3

/// What a replica needs beside `s3:ReplicateObject` or `s3:ReplicateDelete`: every permission of a
/// client that makes the same change. So a policy that allows `s3:*` keeps all its `Deny`s.
struct ReplicaPermissions {
    private let request: S3Request
    private let bucket: BucketAccess
    private let head: ProtoObjectHead
    private let tags: TagSet

    init(_ request: S3Request, _ replica: ProtoReplica) throws(S3Error) {
        self.request = request
        bucket = try request.bucketAccess()
        head = replica.head
        tags = TagSet(replica.tags.tags)
    }

    func require(for action: ReplicaAction) throws(S3Error) {
        switch action {
        case .marker: try request.grant.require(accessRequest(.deleteObject, namesVersion: false))
        case .delete: try request.grant.require(accessRequest(.deleteObject, namesVersion: true))
        case .put, .open, .complete:
            request.grant.changeContext(describe)
            try requireCreation()
            try requireEdits()
        case .update:
            request.grant.changeContext(describe)
            try requireEdits()
        }
    }

    func allowsBypass() throws(S3Error) -> Bool {
        try request.grant.allows(accessRequest(.bypassGovernanceRetention, namesVersion: true))
    }

    private func requireCreation() throws(S3Error) {
        var actions: [PolicyAction] = [.putObject]
        if !tags.isEmpty { actions += [.replicateTags, .putObjectTagging] }
        if head.hasRetention { actions.append(.putObjectRetention) }
        if head.legalHold != .none { actions.append(.putObjectLegalHold) }
        for action in actions {
            try request.grant.require(accessRequest(action, namesVersion: false))
        }
    }

    /// Only a value with a timestamp can change a stored version. That version is not read, so a
    /// statement that depends on its tags denies the request.
    private func requireEdits() throws(S3Error) {
        var actions: [PolicyAction] = []
        if head.replication.tagsMs > 0 { actions += [.replicateTags, .putObjectTagging] }
        if head.replication.retentionMs > 0 { actions.append(.putObjectRetention) }
        if head.replication.legalHoldMs > 0 { actions.append(.putObjectLegalHold) }
        for action in actions {
            try request.grant.require(accessRequest(action, namesVersion: true, .unknown))
        }
    }

    private func accessRequest(
        _ action: PolicyAction, namesVersion: Bool, _ object: ObjectFacts = .new
    ) -> AccessGrant.AccessRequest {
        AccessGrant.AccessRequest(
            action, on: request.target.key ?? [], version: namesVersion ? request.versionText : nil,
            in: bucket, object)
    }

    /// Gives policy conditions the headers that an equivalent PutObject would have. An upload keeps
    /// those for its parts.
    private func describe(in context: inout PolicyContext) {
        func encoded(_ text: String) -> String {
            String(decoding: PercentCoding.encode(text.utf8), as: UTF8.self)
        }
        let names = [ObjectAttributes.websiteRedirectName, StorageClass.headerName]
        var fields = head.headers.filter { names.contains($0.name) }.map { ($0.name, $0.value) }
        if !tags.isEmpty {
            context.requestTags = tags
            let pairs = tags.tags.map { "\(encoded($0.key))=\(encoded($0.value))" }
            fields.append(("x-amz-tagging", pairs.joined(separator: "&")))
        }
        if head.hasRetention {
            let retention = Retention(head.retention)
            context.retention = retention
            fields.append(("x-amz-object-lock-mode", retention.mode.rawValue))
            fields.append(("x-amz-object-lock-retain-until-date", retention.untilText))
        }
        if head.legalHold != .none {
            let hold: LegalHold = head.legalHold == .on ? .on : .off
            context.legalHold = hold
            fields.append(("x-amz-object-lock-legal-hold", hold.rawValue))
        }
        let sent = context.headers.filter { field in !fields.contains { $0.0 == field.name } }
        context.headers = S3Headers(fields + sent.map { ($0.name, $0.value) })
    }
}
