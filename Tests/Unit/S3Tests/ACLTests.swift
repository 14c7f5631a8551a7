import Testing

@testable import S3

private let everyone = "http://acs.amazonaws.com/groups/global/AllUsers"

private func code(of body: () throws -> Any?) -> S3ErrorCode? {
    do {
        _ = try body()
        return nil
    } catch {
        return (error as? S3Error)?.code ?? .internalError
    }
}

private func policy(_ grants: String, owner: String = "alice") -> [UInt8] {
    let list = "<AccessControlList>\(grants)</AccessControlList>"
    return Array(
        "<AccessControlPolicy><Owner><ID>\(owner)</ID></Owner>\(list)</AccessControlPolicy>".utf8)
}

private func grant(_ grantee: String, _ permission: String = "READ") -> String {
    "<Grant><Grantee>\(grantee)</Grantee><Permission>\(permission)</Permission></Grant>"
}

/// Of a bucket of alice's.
private func rules(
    _ ownership: ObjectOwnership? = nil, block: PublicAccessBlock? = nil, cluster: Bool = false
) -> ACLRules {
    ACLRules(
        bucketOwner: "alice", ownership: ownership, block: block,
        clusterBlocksPublicAccess: cluster,
        users: UserDirectory(
            exists: { ["alice", "bob", "a=b"].contains($0) },
            userWithEmail: { $0 == "bob@example.com" ? "bob" : nil }))
}

private func bucketGrants(
    _ headers: [(String, String)] = [], body: [UInt8] = [], stored: ACL? = nil
) throws -> [String] {
    let request = try ACLRequest(S3Headers(headers), body: body)
    let acl = try rules().replacingBucket(stored, by: request)
    return rules().effective(acl).grants.map(\.description)
}

struct ACLTests {
    @Test(
        arguments: [
            ("private", []), ("aws-exec-read", []), ("bucket-owner-read", []),
            ("bucket-owner-full-control", []), ("public-read", ["READ to AllUsers"]),
            ("public-read-write", ["READ to AllUsers", "WRITE to AllUsers"]),
            ("authenticated-read", ["READ to AuthenticatedUsers"]),
            ("log-delivery-write", ["WRITE to LogDelivery", "READ_ACP to LogDelivery"]),
        ] as [(String, [String])])
    func `a canned ACL adds to the owner's grant`(name: String, added: [String]) throws {
        #expect(try bucketGrants([("x-amz-acl", name)]) == added + ["FULL_CONTROL to alice"])
    }

    @Test func `grant headers name users by id and address, and groups`() throws {
        let grants = try bucketGrants([
            ("x-amz-grant-full-control", "id=a=b"),
            ("x-amz-grant-read", "emailaddress = \"bob@example.com\" ,uri=\"\(everyone)\""),
            ("x-amz-acl", ""),
        ])
        #expect(grants == ["READ to AllUsers", "READ to bob", "FULL_CONTROL to a=b"])
    }

    @Test(arguments: [
        "bob", "id=", "id=\"", "id=\"\"", "id=\"bob", "id=bob,", "name=bob", "id=nobody",
        "uri=http://acs.amazonaws.com/groups/global/allusers", "id=\"bob\" id=\"alice\"",
    ])
    func `a bad grant header is refused`(value: String) {
        #expect(code { try bucketGrants([("x-amz-grant-read", value)]) } == .invalidArgument)
    }

    @Test func `a request gives its ACL in exactly one way`() {
        let canned = ("x-amz-acl", "private")
        #expect(code { try bucketGrants() } == .missingSecurityHeader)
        #expect(code { try bucketGrants([canned], body: policy("")) } == .unexpectedContent)
        #expect(
            code { try bucketGrants([canned, ("x-amz-grant-read", "id=bob")]) } == .invalidRequest)
        #expect(
            code { try bucketGrants([canned, ("x-amz-acl", "public-read")]) } == .invalidArgument)
        #expect(code { try bucketGrants([canned, canned]) } == nil)
        #expect(code { try bucketGrants([("x-amz-acl", "Public-Read")]) } == .invalidArgument)
    }

    @Test func `a document is read with the variations that clients write`() throws {
        let body = policy(
            grant("<ID>\n  bob\n</ID><DisplayName>Bob</DisplayName><URI/>", "WRITE_ACP")
                + grant("<EmailAddress>bob@example.com</EmailAddress>")
                + grant("<Type>Group</Type><URI>\(everyone)</URI>"))
        #expect(
            try bucketGrants(body: body) == ["READ to AllUsers", "WRITE_ACP to bob", "READ to bob"])
        #expect(try bucketGrants(body: policy("")) == [])
    }

    @Test(arguments: [
        Array("<AccessControlPolicy>".utf8), Array("<AccessControlPolicy/>".utf8),
        Array("<Other><Owner><ID>alice</ID></Owner></Other>".utf8), policy("", owner: ""),
        policy("<Deny/>"), policy(grant("")), policy(grant("<ID>bob</ID>", "read")),
        policy(grant("<ID>bob</ID><URI>\(everyone)</URI>")),
        policy(grant("<ID>bob</ID><ID>alice</ID>")),
    ])
    func `a malformed document is refused`(body: [UInt8]) {
        #expect(code { try bucketGrants(body: body) } == .malformedACL)
    }

    @Test func `an ACL has at most a hundred grants`() throws {
        let longest = ACL.Grant(
            grantee: .user(String(repeating: "n", count: 64)), permission: .fullControl)
        let full = ACL(owner: "alice", grants: Array(repeating: longest, count: 100))
        #expect(try ACL(stored: full.document) == full)
        let body = policy(String(repeating: grant("<ID>bob</ID>"), count: 101))
        #expect(code { try bucketGrants(body: body) } == .malformedACL)
        let header = Array(repeating: "id=bob", count: 101).joined(separator: ",")
        #expect(code { try bucketGrants([("x-amz-grant-read", header)]) } == .malformedACL)
    }

    @Test func `a new grantee must exist, and the owner stays`() throws {
        let deleted = policy(grant("<ID>carol</ID>"))
        #expect(code { try bucketGrants(body: deleted) } == .invalidArgument)
        #expect(try bucketGrants(body: deleted, stored: ACL(stored: deleted)) == ["READ to carol"])
        let unknown = policy(grant("<EmailAddress>carol@example.com</EmailAddress>"))
        #expect(code { try bucketGrants(body: unknown) } == .unresolvableGrantByEmailAddress)
        #expect(code { try bucketGrants(body: policy("", owner: "bob")) } == .accessDenied)
    }

    @Test func `a grant covers its grantee and its permission only`() {
        func allows(
            _ canned: CannedACL, _ permission: ACL.Permission, _ user: String?,
            ignoringPublic: Bool = false
        ) -> Bool {
            canned.acl(owner: "alice", bucketOwner: "alice")
                .grant(of: permission, to: user, ignoringPublic: ignoringPublic) != nil
        }
        #expect(allows(.publicRead, .read, nil) && !allows(.publicRead, .readACP, nil))
        #expect(allows(.authenticatedRead, .read, "bob") && !allows(.authenticatedRead, .read, nil))
        #expect(!allows(.authenticatedRead, .read, "bob", ignoringPublic: true))
        #expect(allows(.publicRead, .writeACP, "alice", ignoringPublic: true))
        #expect(!allows(.logDeliveryWrite, .write, "LogDelivery"))
    }

    @Test(arguments: [nil] + ObjectOwnership.allCases.map(Optional.some))
    func `ownership controls decide who owns another user's upload`(
        ownership: ObjectOwnership?
    ) throws {
        func owner(_ request: ACLRequest?, _ writer: String? = "bob") throws -> String {
            try rules(ownership).newObject(request, writer: writer)?.owner ?? "alice"
        }
        #expect(try owner(nil) == (ownership == .bucketOwnerEnforced ? "alice" : "bob"))
        let isHandedOver = ownership == .bucketOwnerEnforced || ownership == .bucketOwnerPreferred
        #expect(try owner(.canned(.bucketOwnerFullControl)) == (isHandedOver ? "alice" : "bob"))
        #expect(try owner(nil, nil) == "alice")
        #expect(try rules(ownership).newObject(.canned(.private), writer: "alice") == nil)
    }

    @Test func `disabled ACLs accept only full control for the bucket's owner`() throws {
        let enforced = rules(.bucketOwnerEnforced)
        let refused = S3ErrorCode.accessControlListNotSupported
        let stored = CannedACL.publicRead.acl(owner: "bob", bucketOwner: "alice")
        #expect(enforced.effective(stored) == ACL(privateTo: "alice"))
        #expect(code { try enforced.newObject(.canned(.private), writer: "bob") } == refused)
        #expect(code { try enforced.newObject(.canned(.publicRead), writer: "alice") } == refused)
        #expect(code { try enforced.replacingBucket(nil, by: .canned(.private)) } == refused)
        #expect(code { try enforced.replacingObject(stored, by: .canned(.private)) } == refused)
        let returned = try ACLRequest(S3Headers(), body: enforced.effective(stored).document)
        #expect(try enforced.replacingObject(stored, by: returned) == stored)
        #expect(try enforced.newBucket(.canned(.private)) == nil)
        #expect(
            code { try enforced.newBucket(.canned(.publicRead)) }
                == .invalidBucketACLWithObjectOwnership)
    }

    @Test(arguments: [CannedACL.publicRead, .publicReadWrite, .authenticatedRead])
    func `the bucket's block and the cluster's refuse a public ACL`(canned: CannedACL) {
        let request = ACLRequest.canned(canned)
        for rules in [rules(block: PublicAccessBlock(blockPublicACLs: true)), rules(cluster: true)]
        {
            #expect(code { try rules.newBucket(request) } == .accessDenied)
            #expect(code { try rules.replacingBucket(nil, by: request) } == .accessDenied)
            #expect(code { try rules.newObject(request, writer: "bob") } == .accessDenied)
            #expect(code { try rules.replacingObject(nil, by: request) } == .accessDenied)
            #expect(code { try rules.newObject(.canned(.bucketOwnerRead), writer: "bob") } == nil)
        }
        let ignoring = rules(block: PublicAccessBlock(ignorePublicACLs: true))
        #expect(code { try ignoring.newObject(request, writer: "bob") } == nil)
    }

    @Test func `a public access block is read strictly`() throws {
        func read(_ settings: String) throws -> PublicAccessBlock {
            let name = "PublicAccessBlockConfiguration"
            return try PublicAccessBlock(document: Array("<\(name)>\(settings)</\(name)>".utf8))
        }
        let one = "<BlockPublicPolicy>TRUE</BlockPublicPolicy>"
        #expect(try read(one) == PublicAccessBlock(blockPublicPolicy: true))
        #expect(try PublicAccessBlock(document: PublicAccessBlock.all.document) == .all)
        #expect(code { try read("") } == .invalidRequest)
        for bad in [one + one, "<BlockPublicACLs>true</BlockPublicACLs>", "<BlockPublicAcls/>"] {
            #expect(code { try read(bad) } == .malformedXML)
        }
    }

    @Test func `ownership controls have one known rule`() throws {
        for ownership in ObjectOwnership.allCases {
            #expect(try ObjectOwnership(document: ownership.document) == ownership)
        }
        let rule = "<Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>"
        for bad in ["", rule + rule, "<Rule><ObjectOwnership>Mine</ObjectOwnership></Rule>"] {
            let document = Array("<OwnershipControls>\(bad)</OwnershipControls>".utf8)
            #expect(code { try ObjectOwnership(document: document) } == .malformedXML)
        }
        let headers = S3Headers([("x-amz-object-ownership", "Mine")])
        #expect(code { try ObjectOwnership.parse(headers) } == .invalidArgument)
    }
}
