/// Decides which ACL a request results in, given a bucket's settings. The request itself is
/// already authorized.
///
/// A result of `nil` stands for the private ACL of the bucket's owner, which is not stored.
package struct ACLRules: Sendable {
    private let bucketOwner: String
    private let ownership: ObjectOwnership?
    private let block: PublicAccessBlock?
    private let clusterBlocksPublicAccess: Bool
    private let users: UserDirectory

    package init(
        bucketOwner: String, ownership: ObjectOwnership?, block: PublicAccessBlock?,
        clusterBlocksPublicAccess: Bool, users: UserDirectory
    ) {
        self.bucketOwner = bucketOwner
        self.ownership = ownership
        self.block = block
        self.clusterBlocksPublicAccess = clusterBlocksPublicAccess
        self.users = users
    }

    private var areDisabled: Bool { ownership == .bucketOwnerEnforced }

    private static let disabled = S3Error(
        .accessControlListNotSupported,
        "The bucket does not allow ACLs: its object ownership is BucketOwnerEnforced. Send no "
            + "ACL, or change the bucket's ownership controls.")

    /// What GetBucketAcl and GetObjectAcl return. A stored ACL is kept while ACLs are disabled.
    package func effective(_ stored: ACL?) -> ACL {
        guard let stored, !areDisabled else { return ACL(privateTo: bucketOwner) }
        return stored
    }

    /// CreateBucket.
    package func newBucket(_ request: ACLRequest?) throws(S3Error) -> ACL? {
        guard let request else { return nil }
        let acl = try request.acl(owner: bucketOwner, bucketOwner: bucketOwner, users: users)
        try ownership?.check(fits: acl)
        return areDisabled ? nil : try admitted(acl)
    }

    /// PutBucketAcl.
    package func replacingBucket(_ stored: ACL?, by request: ACLRequest) throws(S3Error) -> ACL? {
        guard !areDisabled else { throw Self.disabled }
        let users = users.including(usersOf: effective(stored))
        return try admitted(request.acl(owner: bucketOwner, bucketOwner: bucketOwner, users: users))
    }

    /// PutObject, CopyObject, CreateMultipartUpload and POST.
    ///
    /// - Parameter writer: `nil` for an anonymous client, whose object is the bucket owner's.
    package func newObject(_ request: ACLRequest?, writer: String?) throws(S3Error) -> ACL? {
        let writer = writer ?? bucketOwner
        guard let request else {
            return areDisabled || writer == bucketOwner ? nil : ACL(privateTo: writer)
        }
        if request == .canned(.bucketOwnerFullControl),
            areDisabled || ownership == .bucketOwnerPreferred
        {
            return nil
        }
        let acl = try objectACL(request, owner: writer, users: users)
        guard areDisabled else { return try admitted(acl) }
        guard acl.isExclusive(to: bucketOwner) else { throw Self.disabled }
        return nil
    }

    /// PutObjectAcl. The bucket's owner takes the object over, so that `private` excludes its
    /// writer too, unless it sends a document that names the present owner.
    ///
    /// While ACLs are disabled, the ACL that GetObjectAcl returns is accepted and changes nothing:
    /// s3cmd sends it after each copy.
    package func replacingObject(
        _ stored: ACL?, by request: ACLRequest, from user: String? = nil
    ) throws(S3Error) -> ACL? {
        let current = effective(stored)
        if areDisabled, case .canned(let canned) = request, canned != .bucketOwnerFullControl {
            throw Self.disabled
        }
        var owner = user == bucketOwner ? bucketOwner : current.owner
        if case .document(let named, _) = request, named == current.owner { owner = named }
        let acl = try objectACL(request, owner: owner, users: users.including(usersOf: current))
        guard areDisabled else { return try admitted(acl) }
        guard acl.isExclusive(to: bucketOwner) else { throw Self.disabled }
        return stored
    }

    /// Whether the change gives a third party more access to an object that is not the bucket
    /// owner's. That needs the same permission as uploading the object with such an ACL.
    package func sharesWritersObject(_ stored: ACL?, as new: ACL?) -> Bool {
        guard let stored, let new, stored.owner != bucketOwner else { return false }
        return new.grants.contains {
            $0.grantee != .user(stored.owner) && $0.grantee != .user(bucketOwner)
                && !stored.grants.contains($0)
        }
    }

    private func objectACL(
        _ request: ACLRequest, owner: String, users: UserDirectory
    ) throws(S3Error) -> ACL {
        guard request != .canned(.logDeliveryWrite) else {
            throw .invalidArgument(
                "x-amz-acl", CannedACL.logDeliveryWrite.rawValue,
                "This canned ACL applies only to buckets.")
        }
        return try request.acl(owner: owner, bucketOwner: bucketOwner, users: users)
    }

    private func admitted(_ acl: ACL) throws(S3Error) -> ACL? {
        if acl.isPublic, clusterBlocksPublicAccess {
            throw S3Error(
                .accessDenied,
                "Public ACLs are blocked by the cluster setting BLOCK_PUBLIC_ACCESS.")
        }
        if acl.isPublic, block?.blockPublicACLs == true {
            throw S3Error(
                .accessDenied,
                "Public ACLs are blocked by BlockPublicAcls in the bucket's public access block.")
        }
        return acl == ACL(privateTo: bucketOwner) ? nil : acl
    }
}
