import Audit
import Access
import HTTPServer
import Core
import ObjectStore
import S3

/// An authorized S3 request: the argument of every operation in ``S3Handler``.
///
/// `@unchecked Sendable`: only its authorization changes it, in the task that then runs it.
final class S3Request: @unchecked Sendable {
    let exchange: Exchange
    /// Includes the headers that a presigned URL's query or a form's fields stand for.
    let head: S3RequestHead
    let target: S3Target
    let query: S3Query
    /// The access key of an anonymous request is empty.
    let proof: SigV4Proof
    /// The sender's account; `nil` for an anonymous request.
    let user: String?
    let grant: AccessGrant
    /// The object service, acting for this request's client.
    private(set) var objects: ObjectService
    /// `nil` where the audit log is off.
    let audit: RequestAudit?
    /// `nil` for ListBuckets and CreateBucket.
    var authorizedBucket: BucketAccess?
    /// For ListBuckets: the only buckets that the caller may see, sorted by name; `nil` for all.
    var visibleBuckets: [BucketInfo]?
    /// The source of a copy.
    var source: (bucket: BucketAccess, object: CopySource)?
    /// The body of CreateBucket.
    var newBucket = CreateBucketDocument()
    /// The `versionId` of an operation that takes one. It may not be a valid id.
    var versionText: String?
    /// The body of an operation whose policy conditions may ask about it.
    var document: [UInt8] = []
    /// The request asks to bypass a governance retention, and is allowed to.
    var bypassesGovernance = false
    /// ``objectCheck`` needs the object's tags.
    var checksTags = false
    var encryption = EncryptionHeaders()
    /// An operation that uses or copies an existing object must pass this to the object store, so
    /// that access is decided on the same object head that the operation uses.
    private(set) var objectCheck: ObjectAuthorizer = { _ in false }
    private(set) var readsObject = false

    init(_ call: S3Call, proof: SigV4Proof, grant: AccessGrant, objects: ObjectService) {
        exchange = call.exchange
        head = call.head
        target = call.target
        query = call.query
        user = call.identity?.user
        audit = call.audit
        self.proof = proof
        self.grant = grant
        self.objects = objects
    }

    func updateCaller(_ change: (inout Caller) -> Void) {
        var caller: Caller = objects.caller
        change(&caller)
        objects = objects.acting(for: caller)
    }

    var headers: S3Headers { head.headers }

    /// The name that a multipart upload records.
    var initiator: String { user ?? Authorizer.anonymousInitiator }

    var bucketIDs: [BucketID?] { [authorizedBucket?.info.id, source?.bucket.info.id] }

    func read(checkedBy check: @escaping ObjectAuthorizer) {
        objectCheck = check
        readsObject = true
    }

    func bucketAccess() throws(S3Error) -> BucketAccess {
        guard let authorizedBucket else { throw S3Error(.invalidBucketName) }
        return authorizedBucket
    }

    func bucket() throws(S3Error) -> String {
        guard let bucket = target.bucket else { throw S3Error(.invalidBucketName) }
        return bucket
    }

    /// Pinned to the bucket that was authorized.
    func address() throws -> ObjectAddress {
        guard let key = target.key else { throw S3Error(.invalidURI) }
        let bucket = try bucketAccess().info
        return ObjectAddress(
            bucket: bucket, key: try ObjectKey(key),
            version: try VersionID(requested: versionText, in: bucket))
    }

    /// - Throws: `NoSuchUpload` for an id that no upload can have.
    func upload() throws -> UploadAddress {
        guard let upload = UploadID(hex: query["uploadId"] ?? "") else {
            throw S3Error(.noSuchUpload)
        }
        return UploadAddress(try address(), upload: upload)
    }

    func partNumber() throws(S3Error) -> Int {
        let text = query["partNumber"] ?? ""
        guard let number = Int(text), (1...Limits.partCountMax).contains(number) else {
            throw .invalidArgument(
                "partNumber", text,
                "Part number must be an integer between 1 and \(Limits.partCountMax), inclusive")
        }
        return number
    }

    /// - Parameter action: For the audit log.
    func checkExpectedOwners(for action: PolicyAction) throws(S3Error) {
        let owner = authorizedBucket?.owner ?? user
        func isMet(_ name: String, by owner: String?) -> Bool {
            guard let expected = headers[name] else { return true }
            return owner.map { AccountID.matches(expected, account: $0) } ?? false
        }
        guard isMet("x-amz-expected-bucket-owner", by: owner),
            isMet("x-amz-source-expected-bucket-owner", by: source?.bucket.owner ?? owner)
        else {
            return try grant.enforce(
                .unexpectedOwner, on: .init(action: action, resource: .service))
        }
    }
}
