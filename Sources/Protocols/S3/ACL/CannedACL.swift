/// A value of `x-amz-acl`.
package enum CannedACL: String, CaseIterable, Sendable {
    case `private`
    case publicRead = "public-read"
    case publicReadWrite = "public-read-write"
    case authenticatedRead = "authenticated-read"
    /// S3 also grants `READ` to EC2, which does not exist here.
    case awsExecRead = "aws-exec-read"
    case bucketOwnerRead = "bucket-owner-read"
    case bucketOwnerFullControl = "bucket-owner-full-control"
    case logDeliveryWrite = "log-delivery-write"

    func acl(owner: String, bucketOwner: String) -> ACL {
        let others: [(ACL.Grantee, ACL.Permission)] =
            switch self {
            case .private, .awsExecRead: []
            case .publicRead: [(.allUsers, .read)]
            case .publicReadWrite: [(.allUsers, .read), (.allUsers, .write)]
            case .authenticatedRead: [(.authenticatedUsers, .read)]
            case .bucketOwnerRead: [(.user(bucketOwner), .read)]
            case .bucketOwnerFullControl: [(.user(bucketOwner), .fullControl)]
            case .logDeliveryWrite: [(.logDelivery, .write), (.logDelivery, .readACP)]
            }
        let grants = others.filter { $0.0 != .user(owner) }.map(ACL.Grant.init)
        return ACL(owner: owner, grants: ACL(privateTo: owner).grants + grants)
    }
}
