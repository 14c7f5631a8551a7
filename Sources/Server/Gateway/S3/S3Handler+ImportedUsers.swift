import Access
import IAM
import ObjectStore
import S3

/// Reproduces, for users imported from MinIO, the behavior of MinIO that no policy can express.
extension S3Call {
    /// MinIO ignores the ACL of a new object or bucket. Honoring it would refuse the requests of
    /// some applications, and publish the objects of others.
    mutating func dropIgnoredACL(of operation: S3Operation) {
        guard case .user(let account, let id)? = identity?.subject, IAMPrincipal.isImported(id: id)
        else { return }
        let actions = operation.additionalActions(head.headers, owner: account)
        guard actions.contains(.putObjectAcl) || actions.contains(.putBucketAcl) else { return }
        head.headers = S3Headers(
            head.headers.filter { $0.name != "x-amz-acl" && !$0.name.hasPrefix("x-amz-grant-") })
    }
}

extension AccessGrant {
    var importedUser: IAMPrincipal? {
        guard case .iam(let user, _) = authorizer.context.principal else { return nil }
        return IAMPrincipal.isImported(id: user.id) ? user : nil
    }
}

extension S3Handler {
    /// For an imported user without `s3:ListAllMyBuckets`: the buckets that it may list or locate.
    ///
    /// - Returns: `nil` for other callers, and if there are none.
    func visibleBuckets(_ request: S3Request) async throws -> [BucketInfo]? {
        let grant = request.grant
        guard let user = grant.importedUser,
            try grant.decide(.init(action: .listAllMyBuckets, resource: .service))?.isAllowed
                != true
        else { return nil }
        func isVisible(_ bucket: BucketInfo) throws -> Bool {
            try [PolicyAction.listBucket, .getBucketLocation].contains { action in
                var accessRequest = AccessGrant.AccessRequest(
                    action: action, resource: PolicyResource(bucket: bucket.name))
                accessRequest.overrides = [.prefix: "", .delimiter: "/"]
                // The first permission is recorded, for the audit log.
                if grant.outcome == nil { return try grant.allows(accessRequest) }
                return try grant.decide(accessRequest)?.isAllowed == true
            }
        }
        var visible: [BucketInfo] = []
        var next: String? = ""
        while let after = next {
            let page = try await request.objects.listBuckets(owner: user.account, after: after)
            visible += try page.buckets.filter(isVisible)
            next = page.nextAfter
        }
        return visible.isEmpty ? nil : visible
    }
}
