@testable import S3

let aclTargets = [
    FuzzTarget(name: "s3-acl", runCount: 10_000, seeds: aclSeeds, run: feedACL),
    FuzzTarget(
        name: "s3-access-settings", runCount: 10_000, seeds: settingSeeds, run: feedSettings),
]

private let users = UserDirectory(
    exists: { ["alice", "bob"].contains($0) }, userWithEmail: { $0 == "b@x" ? "bob" : nil })

private let headerNames = [
    "x-amz-acl", "x-amz-grant-read", "x-amz-grant-write", "x-amz-grant-read-acp",
    "x-amz-grant-write-acp", "x-amz-grant-full-control",
]

@Sendable private func aclSeeds() -> [[UInt8]] {
    let grants = "id=\"alice\", emailAddress=b@x, uri=\(ACL.Grantee.allUsers.uri ?? "")"
    let byEmail = """
        <AccessControlPolicy><Owner><ID>alice</ID></Owner><AccessControlList><Grant><Grantee>\
        <EmailAddress>b@x</EmailAddress></Grantee><Permission>READ</Permission></Grant>\
        </AccessControlList></AccessControlPolicy>
        """
    let canned: [[UInt8]] = CannedACL.allCases.flatMap {
        [[1, 0] + $0.rawValue.utf8, [0] + $0.acl(owner: "alice", bucketOwner: "bob").document]
    }
    return canned + ["\u{2}\u{1}\(grants)\n\u{5}\(grants)", "\0" + byEmail].map { Array($0.utf8) }
}

/// A count of headers, for each a byte that selects its name and a line, then the body.
private func feedACL(_ input: [UInt8]) {
    var script = Script(input)
    var headers = S3Headers()
    for _ in 0..<script.byte() % 4 {
        headers.append(headerNames[Int(script.byte()) % headerNames.count], script.line())
    }
    guard let request = try? ACLRequest(headers, body: script.all()) else { return }
    for ownership in [nil] + ObjectOwnership.allCases.map(Optional.some) {
        for block in [PublicAccessBlock.off, .all] {
            let rules = ACLRules(
                bucketOwner: "alice", ownership: ownership, block: block,
                clusterBlocksPublicAccess: false, users: users)
            let results = [
                try? rules.newBucket(request), try? rules.replacingBucket(nil, by: request),
                try? rules.newObject(request, writer: "bob"),
                try? rules.replacingObject(nil, by: request),
            ]
            for case let acl? in results {
                check(ownership != .bucketOwnerEnforced, "an ACL is stored although disabled")
                check(block == .off || !acl.isPublic, "a public ACL passed the block")
                check(acl.grants.count <= ACL.grantsMax, "too many grants")
                check((try? ACL(stored: acl.document)) == acl, "\(acl) does not round-trip")
            }
        }
    }
}

@Sendable private func settingSeeds() -> [[UInt8]] {
    ObjectOwnership.allCases.map(\.document) + [PublicAccessBlock.off, .all].map(\.document)
}

private func feedSettings(_ input: [UInt8]) {
    if let ownership = try? ObjectOwnership(document: input) {
        check((try? ObjectOwnership(document: ownership.document)) == ownership, "it changed")
    }
    if let block = try? PublicAccessBlock(document: input) {
        check((try? PublicAccessBlock(document: block.document)) == block, "it changed")
    }
}
