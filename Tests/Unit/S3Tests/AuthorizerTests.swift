import Core
import S3
import Testing

@Suite struct AuthorizerTests {
    private static let resource = PolicyResource(bucket: "pail", key: Array("k".utf8))
    private static let publicRead = ACL.Grant(grantee: .allUsers, permission: .read)

    private func policy(_ effect: String, _ action: String, for principal: String?) throws -> Policy
    {
        let member = principal.map { "\"Principal\": {\"AWS\": \"\($0)\"}," } ?? ""
        let text = """
            {"Statement": [{"Effect": "\(effect)", \(member) "Action": "\(action)",
            "Resource": ["arn:aws:s3:::pail", "arn:aws:s3:::pail/*"]}]}
            """
        return try Policy(Array(text.utf8), kind: principal == nil ? .key : .bucket("pail"))
    }

    private func authorizer(_ user: String?, blocks: Bool = false) -> Authorizer {
        let principal = user.map { PolicyPrincipal.user(name: $0, accessKeyID: "K") } ?? .anonymous
        return Authorizer(
            requester: Requester(user: user),
            context: PolicyContext(principal: principal, now: WallTime(milliseconds: 0)),
            blocksPublicAccess: blocks)
    }

    private func decide(
        _ authorizer: Authorizer, _ action: PolicyAction, _ bucket: BucketRules,
        _ object: ObjectFacts = .stored(nil)
    ) -> AccessDecision? {
        authorizer.decide(action, on: Self.resource, in: bucket, object: object)
    }

    @Test func `only its owner can access a private bucket`() {
        let bucket = BucketRules(owner: "alice")
        for action in PolicyAction.allCases {
            #expect(decide(authorizer("alice"), action, bucket) == .bucketOwner)
            #expect(decide(authorizer("bob"), action, bucket) == .noGrant)
            #expect(decide(authorizer(nil), action, bucket) == .noGrant)
        }
    }

    @Test func `a deny binds everyone but a repair by the root key`() throws {
        var bucket = BucketRules(owner: "dstorage")
        bucket.policy = try policy("Deny", "s3:*", for: "*")
        var root = authorizer("dstorage")
        #expect(decide(root, .deleteBucketPolicy, bucket)?.isAllowed == false)
        root.requester.isRoot = true
        #expect(decide(root, .deleteBucketPolicy, bucket) == .rootRepair)
        #expect(decide(root, .getObject, bucket)?.isAllowed == false)
    }

    @Test func `key and session policies must each allow`() throws {
        let bucket = BucketRules(owner: "alice")
        var alice = authorizer("alice")
        alice.requester.keyPolicy = try policy("Allow", "s3:Get*", for: nil)
        alice.requester.sessionPolicy = try policy("Allow", "s3:*Object", for: nil)
        #expect(decide(alice, .getObject, bucket) == .bucketOwner)
        #expect(decide(alice, .putObject, bucket) == .notAllowed(by: .keyPolicy))
        #expect(decide(alice, .getBucketAcl, bucket) == .notAllowed(by: .sessionPolicy))
        #expect(decide(alice, .getObject, BucketRules(owner: "bob")) == .noGrant)
    }

    @Test func `ownership controls decide who reaches another writer's object`() throws {
        var bucket = BucketRules(owner: "alice")
        bucket.policy = try policy("Allow", "s3:PutObject", for: "bob")
        let object = ObjectFacts.stored(ACL(privateTo: "bob"))
        let (alice, bob) = (authorizer("alice"), authorizer("bob"))
        #expect(decide(alice, .getObject, bucket, .unknown) == .bucketOwner)
        #expect(decide(alice, .getObjectAcl, bucket, object) == .ownedByAnother("bob"))
        #expect(decide(bob, .getObject, bucket, object) == .objectOwner)
        bucket.ownership = .objectWriter
        #expect(decide(alice, .getObject, bucket, .unknown) == nil)
        #expect(decide(alice, .getObject, bucket, object) == .ownedByAnother("bob"))
        #expect(decide(alice, .deleteObject, bucket, .new) == .bucketOwner)
        bucket.ownership = .bucketOwnerEnforced
        #expect(decide(alice, .getObjectAcl, bucket, object) == .bucketOwner)
        #expect(decide(bob, .getObject, bucket, object) == .noGrant)
    }

    @Test func `a former writer keeps no control through grants to others`() {
        let bucket = BucketRules(owner: "alice")
        let grantees: [ACL.Grantee] = [.user("bob"), .user("carol"), .allUsers]
        let grants = grantees.map { ACL.Grant(grantee: $0, permission: .fullControl) }
        let object = ObjectFacts.stored(ACL(owner: "bob", grants: grants))
        for user in ["bob", "carol", nil] {
            #expect(decide(authorizer(user), .putObjectAcl, bucket, object) == .notAWriter)
            #expect(decide(authorizer(user), .getObject, bucket, object)?.isAllowed == true)
        }
        #expect(decide(authorizer("alice"), .putObjectAcl, bucket, object) == .bucketOwner)
    }

    @Test func `public access blocks override public grants`() throws {
        var bucket = BucketRules(owner: "alice")
        let object = ObjectFacts.stored(ACL(owner: "alice", grants: [Self.publicRead]))
        let ignored = AccessDecision.publicGrantIgnored(Self.publicRead)
        #expect(decide(authorizer(nil), .getObject, bucket, object)?.isAllowed == true)
        #expect(decide(authorizer("bob", blocks: true), .getObject, bucket, object) == ignored)
        bucket.policy = try policy("Allow", "s3:ListBucket", for: "*")
        #expect(decide(authorizer(nil), .listBucket, bucket)?.isAllowed == true)
        #expect(
            decide(authorizer(nil, blocks: true), .listBucket, bucket) == .anonymousAccessBlocked)
        #expect(decide(authorizer("bob", blocks: true), .listBucket, bucket)?.isAllowed == false)
        bucket.blocks = .all
        #expect(decide(authorizer(nil), .getObject, bucket, object) == ignored)
        #expect(decide(authorizer("bob"), .listBucket, bucket)?.isAllowed == false)
        #expect(decide(authorizer("alice"), .listBucket, bucket) == .bucketOwner)
    }

    @Test func `a bucket's grants give no read access to its objects`() {
        var bucket = BucketRules(owner: "alice")
        bucket.acl = ACL(
            owner: "alice", grants: [ACL.Grant(grantee: .user("bob"), permission: .fullControl)])
        let allowed = PolicyAction.allCases.filter {
            decide(authorizer("bob"), $0, bucket)?.isAllowed == true
        }
        #expect(
            Set(allowed) == [
                .listBucket, .listBucketVersions, .listBucketMultipartUploads, .putObject,
                .deleteObject, .getBucketAcl, .putBucketAcl,
            ])
    }

    @Test func `every operation that is served on a bucket has a requirement`() throws {
        for (name, request) in S3API.operations {
            let parts = request.split(separator: " ").map(String.init)
            let head = S3RequestHead(method: parts[0], target: parts[1], headers: S3Headers())
            let target = try S3Target(path: head.path, host: nil, domain: "")
            let operation = S3Operation.of(head, target: target, query: try S3Query(head.query))
            #expect((operation.requirement != nil) == operation.isSupported, "\(name)")
        }
    }
}
