import Access
import HTTPServer
import Core
import Messages
import ObjectStore
import S3

/// ACLs of buckets and objects. ``ACLRules`` decides; this extension reads and commits.
extension S3Handler {
    func getBucketACL(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        return .xml(200, try aclRules(of: bucket).effective(bucket.acl).document)
    }

    func putBucketACL(_ request: S3Request) async throws -> Reply {
        let wanted = try ACLRequest(request.headers, body: try await document(of: request))
        try await changeDocuments(request) { bucket in
            // A stored ACL that does not parse must stay replaceable.
            let acl = try aclRules(of: bucket).replacingBucket(try? bucket.acl, by: wanted)
            return acl.map { .put(.acl, $0.document) } ?? .delete(.acl)
        }
        return Reply(200)
    }

    func getObjectACL(_ request: S3Request) async throws -> Reply {
        let info = try await request.objects.info(
            of: try request.address(), authorize: request.objectCheck)
        let rules = try aclRules(of: request.bucketAccess())
        var reply = Reply.xml(200, rules.effective(info.access.map(ACL.init)).document)
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }

    func putObjectACL(_ request: S3Request) async throws -> Reply {
        let wanted = try ACLRequest(request.headers, body: try await document(of: request))
        let rules = try aclRules(of: request.bucketAccess())
        try await request.exchange.grant?.checkBeforeCommit()
        let address = try request.address()
        let info = try await request.objects.changeAccess(
            of: address, checksTags: request.checksTags, authorize: request.objectCheck
        ) { object in
            let stored = object.access.map(ACL.init)
            let acl = try rules.replacingObject(stored, by: wanted, from: request.user)
            if rules.sharesWritersObject(stored, as: acl) {
                request.grant.changeContext { $0.existingTags = object.tags.map { TagSet($0) } }
                try request.grant.require(
                    AccessGrant.AccessRequest(
                        .putObjectAcl, on: address.key.bytes, version: request.versionText,
                        in: try request.bucketAccess(), .new))
            }
            return acl.map(ProtoObjectAccess.init)
        }
        var reply = Reply(200)
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }

    /// The owner and the grants of the object that a request creates; `nil` for the bucket's owner
    /// and private.
    func newObjectAccess(_ request: S3Request) throws -> ProtoObjectAccess? {
        let wanted = try ACLRequest.parse(request.headers)
        let bucket = try request.bucketAccess()
        return try aclRules(of: bucket).newObject(wanted, writer: request.user)
            .map(ProtoObjectAccess.init)
    }

    /// The ACL and the ownership controls that CreateBucket asks for.
    func newBucketDocuments(_ request: S3Request, owner: String) throws -> [ProtoDocument] {
        let wanted = try ACLRequest.parse(request.headers)
        let ownership = try ObjectOwnership.parse(request.headers) ?? access.defaultOwnership
        let rules = aclRules(owner: owner, ownership: ownership, block: nil)
        var change = DocumentChange()
        change.put[.acl] = try rules.newBucket(wanted)?.document
        change.put[.ownershipControls] = ownership?.document
        return change.documents
    }

    private func aclRules(of bucket: BucketAccess) throws(S3Error) -> ACLRules {
        aclRules(
            owner: bucket.owner, ownership: try bucket.ownership,
            block: try bucket.publicAccessBlock)
    }

    private func aclRules(
        owner: String, ownership: ObjectOwnership?, block: PublicAccessBlock?
    ) -> ACLRules {
        ACLRules(
            bucketOwner: owner, ownership: ownership, block: block,
            clusterBlocksPublicAccess: access.blocksPublicAccess,
            users: UserDirectory(
                exists: { [access] in access.userExists($0) },
                userWithEmail: { [access] in access.user(withEmail: $0) }))
    }
}
