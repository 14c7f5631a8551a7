import Core
import Testing

@testable import S3

/// 2030-01-31 12:00 UTC.
private let now = WallTime(milliseconds: 1_896_091_200_000)
private let alice = PolicyPrincipal.user(name: "alice", accessKeyID: "KEY1")
private let bob = PolicyPrincipal.user(name: "bob", accessKeyID: "KEY2")

/// The statements are given without their braces.
private func bucketPolicy(_ statements: String..., version: String = "2012-10-17") throws -> Policy
{
    let list = statements.map { "{\($0)}" }.joined(separator: ",")
    let text = #"{"Version": "\#(version)", "Statement": [\#(list)]}"#
    return try Policy(Array(text.utf8), kind: .bucket("media"))
}

private let allowAll = #""Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*""#

private func allowing(_ resource: String, version: String = "2012-10-17") throws -> Policy {
    try bucketPolicy(
        #""Effect": "Allow", "Principal": "*", "Action": "*", "#
            + #""Resource": "arn:aws:s3:::\#(resource)""#,
        version: version)
}

extension Policy {
    /// - Parameter path: `bucket` or `bucket/key`.
    fileprivate func verdict(
        _ action: PolicyAction, _ path: String, by principal: PolicyPrincipal = .anonymous,
        _ change: (inout PolicyContext) -> Void = { _ in }
    ) -> PolicyVerdict {
        var context = PolicyContext(principal: principal, now: now)
        change(&context)
        return evaluate(action, on: PolicyResource(bucket: path), in: context)
    }

    fileprivate func allows(
        _ action: PolicyAction, _ path: String, by principal: PolicyPrincipal = .anonymous,
        _ change: (inout PolicyContext) -> Void = { _ in }
    ) -> Bool {
        if case .allow = verdict(action, path, by: principal, change) { true } else { false }
    }
}

struct PolicyEvaluationTests {
    @Test func `a deny wins in either order, and without a matching statement nothing is allowed`()
        throws
    {
        let deny = """
            "Sid": "Keep", "Effect": "Deny", "Principal": "*", "Action": "s3:delete*",
            "Resource": "arn:aws:s3:::media/old/*"
            """
        for (index, policy) in try [bucketPolicy(deny, allowAll), bucketPolicy(allowAll, deny)]
            .enumerated()
        {
            #expect(
                policy.verdict(.deleteObject, "media/old/a")
                    == .deny(StatementLabel(index: index, sid: "Keep")))
            #expect(policy.allows(.deleteObject, "media/new/a"))
            #expect(policy.allows(.getObject, "media/old/a"))
        }
        #expect(try bucketPolicy(deny).verdict(.getObject, "media/old/a") == .noMatch)
        #expect(try !bucketPolicy(deny).mayAllow(.deleteObject, to: alice))
        #expect(try bucketPolicy(deny, allowAll).mayAllow(.deleteObject, to: alice))
    }

    @Test func `the Not forms match everything else`() throws {
        let policy = try bucketPolicy(
            """
            "Effect": "Allow", "Principal": "*", "NotAction": ["s3:Put*", "s3:Delete*"],
            "NotResource": ["arn:aws:s3:::media/a/*", "arn:aws:s3:::media/b/*"]
            """,
            """
            "Effect": "Deny", "NotPrincipal": {"AWS": "alice"}, "Action": "s3:ListBucket",
            "Resource": "arn:aws:s3:::media"
            """)
        #expect(policy.allows(.getObject, "media/c/1"))
        #expect(!policy.allows(.getObject, "media/b/1"))
        #expect(!policy.allows(.putObject, "media/c/1"))
        #expect(
            [alice, bob, .anonymous].map { policy.allows(.listBucket, "media", by: $0) } == [
                true, false, false,
            ])
    }

    @Test(arguments: [
        (#""*""#, [true, true, true]), (#"{"AWS": ["bob", "*"]}"#, [true, true, true]),
        (#"{"AWS": "alice"}"#, [true, false, false]),
        (#"{"AWS": "Alice"}"#, [false, false, false]),
        (#"{"AWS": "anonymous"}"#, [false, false, false]),
        (#"{"AWS": "arn:aws:iam::alice:root", "CanonicalUser": "bob"}"#, [true, true, false]),
        (#"{"AWS": "arn:aws:iam:::user/bob"}"#, [false, true, false]),
        (#"{"AWS": "arn:aws:iam::alice:user/KEY1"}"#, [true, false, false]),
        (#"{"AWS": "arn:aws:iam::alice:user/KEY2"}"#, [false, false, false]),
    ])
    func `principals name users, keys or everyone`(principal: String, expected: [Bool]) throws {
        let policy = try bucketPolicy(
            #""Effect": "Allow", "Principal": \#(principal), "Action": "*", "Resource": "*""#)
        #expect(
            [alice, bob, .anonymous].map { policy.allows(.getObject, "media/a", by: $0) }
                == expected)
    }

    @Test(arguments: [
        ("media/*", "media/a/b", true), ("media/*", "media", false), ("media*", "media", true),
        ("media/*.jpg", "media/a.jpg.png", false), ("media/*.jpg", "media/.jpg", true),
        ("media/A*", "media/a", false), ("media/a:b", "media/a:b", true),
        ("media/?", "media/\u{1F600}", true), ("media/??", "media/\u{E9}", false),
        ("media/*??", "media/\u{20AC}", false), ("media/\u{E9}", "media/e\u{301}", false),
        ("media/a*a", "media/a", false), ("media/*ab*c", "media/aaabac", true),
        ("media/${*}${?}${$}{x}", "media/*?${x}", true), ("media/${*}", "media/a", false),
        ("media/${aws:username}/*", "media/alice/1", true),
        ("media/${AWS:UserName}/*", "media/bob/1", false),
        ("media/${s3:x-amz-acl}*", "media/1", false),
        ("media/${s3:x-amz-acl, 'none'}", "media/none", true),
        ("media/${aws:Referer}", "media/1", false), ("media/${aws:Referer}", "media/*", true),
    ])
    func `resources match by wildcards and variables`(pattern: String, path: String, expected: Bool)
        throws
    {
        let isAllowed = try allowing(pattern).allows(.getObject, path, by: alice) {
            $0.headers.append("referer", "*")
        }
        #expect(isAllowed == expected)
    }

    @Test func `variables are text in the old version`() throws {
        let policy = try allowing("media/${aws:username}", version: "2008-10-17")
        #expect(!policy.allows(.getObject, "media/alice", by: alice))
        #expect(policy.allows(.getObject, "media/${aws:username}", by: alice))
    }

    @Test func `a variable without a value in NotResource grants nothing`() throws {
        let rest =
            #""Principal": "*", "Action": "*", "NotResource": "arn:aws:s3:::media/${aws:username}""#
        #expect(try !bucketPolicy(#""Effect": "Allow", "# + rest).allows(.getObject, "media/a"))
        #expect(
            try !bucketPolicy(allowAll, #""Effect": "Deny", "# + rest).allows(.getObject, "media/a")
        )
    }

    private static let conditions: [(String, String, String, Bool)] = [
        ("StringEquals", "s3:prefix", #"["x", "a b/"]"#, true),
        ("StringEquals", "s3:prefix", #""a*""#, false),
        ("StringNotEquals", "s3:prefix", #"["x", "a b/"]"#, false),
        ("StringNotEquals", "s3:prefix", #"["x", "y"]"#, true),
        ("StringEqualsIgnoreCase", "S3:X-AMZ-ACL", #""Public-Read""#, true),
        ("StringNotEqualsIgnoreCase", "s3:x-amz-acl", #""Public-Read""#, false),
        ("StringLike", "aws:Referer", #""https://${aws:username}.example/*""#, true),
        ("StringNotLike", "aws:Referer", #""https://*""#, false),
        ("StringLike", "s3:x-amz-copy-source", #""/media/secret/*""#, true),
        ("StringEquals", "s3:x-amz-grant-read", #""id=a,id=b""#, true),
        ("StringEquals", "s3:authType", #""REST-QUERY-STRING""#, true),
        ("BinaryEquals", "aws:username", #""YWxpY2U=""#, true),
        ("ArnEquals", "aws:PrincipalArn", #""arn:aws:iam:::user/alice""#, true),
        ("ArnLike", "aws:PrincipalArn", #""arn:aws:iam::*:user/KEY?""#, true),
        ("ArnNotLike", "aws:PrincipalArn", #""arn:aws:iam::alice:root""#, false),
        ("NumericEquals", "s3:max-keys", "10", true),
        ("NumericNotEquals", "s3:max-keys", #""10.0""#, false),
        ("NumericLessThan", "s3:max-keys", "10", false),
        ("NumericLessThanEquals", "s3:max-keys", "10", true),
        ("NumericGreaterThan", "s3:signatureAge", "59999", true),
        ("NumericGreaterThanEquals", "s3:TlsVersion", "1.3", false),
        ("DateEquals", "aws:CurrentTime", #""2030-01-31T13:00+01:00""#, true),
        ("DateLessThan", "aws:CurrentTime", #""2030-02""#, true),
        ("DateGreaterThan", "aws:CurrentTime", #""2030-01-31T12:00:00.000Z""#, false),
        ("DateGreaterThanEquals", "aws:EpochTime", "1896091200", true),
        ("Bool", "aws:SecureTransport", "false", true),
        ("Bool", "aws:SecureTransport", #""True""#, false),
        ("IpAddress", "aws:SourceIp", #"["2001:db8::/32", "192.0.2.0/24"]"#, true),
        ("IpAddress", "aws:SourceIp", #""::/0""#, false),
        ("NotIpAddress", "aws:SourceIp", #""192.0.2.7""#, false),
        ("Null", "s3:x-amz-acl", "false", true),
        ("Null", "s3:if-none-match", "true", true),
        ("StringEqualsIfExists", "s3:x-amz-acl", #""private""#, false),
        ("ForAllValues:StringEquals", "s3:x-amz-acl", #""private""#, false),
        ("ForAnyValue:StringLike", "s3:x-amz-acl", #""public*""#, true),
        // The request lacks the key, or the variable.
        ("StringLike", "s3:delimiter", #""*""#, false),
        ("StringNotEquals", "s3:delimiter", #""/""#, true),
        ("StringEqualsIfExists", "s3:delimiter", #""/""#, true),
        ("ForAllValues:StringEquals", "s3:delimiter", #""/""#, true),
        ("ForAnyValue:StringNotEquals", "s3:delimiter", #""/""#, false),
        ("DateLessThan", "aws:TokenIssueTime", #""2031-01-01""#, false),
        ("StringLike", "s3:prefix", #""${s3:delimiter}*""#, false),
        ("StringNotLike", "s3:prefix", #""${s3:delimiter}*""#, true),
    ]

    @Test(arguments: conditions)
    func `each operator compares as AWS documents`(
        test: String, key: String, values: String, expected: Bool
    ) throws {
        let policy = try bucketPolicy(
            allowAll + #", "Condition": {"\#(test)": {"\#(key)": \#(values)}}"#)
        let isAllowed = policy.allows(.listBucket, "media", by: alice) {
            $0.query = try? S3Query("prefix=a%20b/&max-keys=010")
            $0.sourceIP = IPAddress("::ffff:192.0.2.7")
            $0.tlsVersion = "1.2"
            $0.signature = .init(
                place: .query, isVersion4: true,
                signedAt: WallTime(milliseconds: now.milliseconds - 60000))
            $0.headers = S3Headers([
                ("x-amz-acl", "public-read"), ("referer", "https://alice.example/page"),
                ("x-amz-copy-source", "media%2F%73ecret/a"), ("if-none-match", ""),
                ("x-amz-grant-read", "id=a"), ("x-amz-grant-read", "id=b"),
            ])
        }
        #expect(isAllowed == expected)
    }

    @Test func `all conditions must hold, and the explanation names the one that fails`() throws {
        let policy = try bucketPolicy(
            allowAll + """
                , "Condition": {"Bool": {"aws:SecureTransport": false},
                "StringEquals": {"aws:username": "alice", "s3:prefix": "a"}}
                """)
        var context = PolicyContext(principal: alice, now: now)
        context.query = try S3Query("prefix=a")
        let bucket = PolicyResource(bucket: "media")
        #expect(policy.explain(.listBucket, on: bucket, in: context).map(\.mismatch) == [nil])
        // Only listings have a prefix.
        #expect(
            policy.explain(.deleteBucket, on: bucket, in: context).map(\.mismatch)
                == ["the condition StringEquals is false: s3:prefix is absent"])
    }

    @Test func `only a create-only write satisfies a demand for If-None-Match`() throws {
        let policy = try bucketPolicy(
            allowAll + #", "Condition": {"Null": {"s3:if-none-match": false}}"#)
        for (header, expected) in [("*", true), (#""etag""#, false), ("", false)] {
            let isAllowed = policy.allows(.putObject, "media/a") {
                $0.headers.append("if-none-match", header)
            }
            #expect(isAllowed == expected)
        }
    }

    @Test func `matching is bounded, and a request beyond the bound is denied`() throws {
        let key = "media/" + String(repeating: "a", count: 1024)
        for pattern in [
            String(repeating: "*a", count: 500), "*" + String(repeating: "a", count: 500),
        ] {
            for end in ["b", "b*"] {
                #expect(try allowing("media/" + pattern + end).verdict(.getObject, key) == .noMatch)
            }
        }
        let text = String(repeating: "a", count: 8000)
        let policy = try bucketPolicy(
            allowAll,
            """
            "Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*",
            "Condition": {"StringLike": {"aws:Referer": "*\(text)b*"}}
            """)
        #expect(policy.allows(.getObject, key) { $0.headers.append("referer", "aaaa") })
        #expect(!policy.allows(.getObject, key) { $0.headers.append("referer", text + text) })
    }

    @Test(arguments: [
        ("", true), (#""IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "fd00::/8"]}"#, false),
        (#""IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "0.0.0.0/1"]}"#, true),
        (#""IpAddress": {"aws:SourceIp": "2000::/3"}"#, true),
        (#""IpAddress": {"aws:SourceIp": "::ffff:0:0/96"}"#, true),
        (#""NotIpAddress": {"aws:SourceIp": "10.0.0.1"}"#, true),
        (#""IpAddressIfExists": {"aws:SourceIp": "10.0.0.1"}"#, true),
        (#""StringEquals": {"aws:PrincipalAccount": "alice"}"#, false),
        (#""StringEqualsIgnoreCase": {"aws:userid": "Anonymous"}"#, true),
        (#""StringEquals": {"aws:username": "${aws:username}"}"#, true),
        (#""StringLike": {"aws:username": "a*"}"#, true),
        (#""ForAllValues:StringEquals": {"aws:username": "alice"}"#, true),
        (#""StringEquals": {"aws:Referer": "secret"}"#, true),
    ])
    func `a statement for everyone is public unless it limits its callers`(
        condition: String, expected: Bool
    ) throws {
        #expect(
            try bucketPolicy(allowAll + #", "Condition": {\#(condition)}"#).isPublic == expected)
    }

    @Test func `a key for a prefix reaches nothing else`() throws {
        func key(_ prefix: String?, readOnly: Bool = false) throws -> Policy {
            try Policy(
                Policy.keyDocument(bucket: "media", prefix: prefix, readOnly: readOnly), kind: .key)
        }
        let odd = "a*?\"\\\n${aws:username}/"
        let policy = try key(odd)
        #expect(policy.allows(.putObject, "media/\(odd)1"))
        #expect(!policy.allows(.putObject, "media/abc\"\\\nalice/1", by: alice))
        #expect(policy.allows(.listBucket, "media") { $0.overrides[.prefix] = odd + "1" })
        #expect(policy.allows(.listBucket, "media") { $0.overrides[.maxKeys] = "0" })
        #expect(!policy.allows(.listBucket, "media"))
        #expect(
            !policy.allows(.listBucketMultipartUploads, "media") {
                $0.query = try? S3Query("max-keys=0")
            })
        let (writer, reader) = (try key(nil), try key(nil, readOnly: true))
        #expect(reader.allows(.listBucket, "media") && reader.allows(.getObject, "media/a"))
        for action in PolicyAction.allCases {
            let path = action.scope == .object ? "/a" : ""
            let reads = action.name.hasPrefix("s3:Get") || action.name.hasPrefix("s3:List")
            #expect(!writer.allows(action, "media2" + path))
            #expect(reads || !reader.allows(action, "media" + path))
            #expect(reads || action.scope == .object || !writer.allows(action, "media"))
        }
        #expect(throws: S3Error.self) { try key("") }
        #expect(throws: S3Error.self) {
            try Policy.keyDocument(bucket: "*", prefix: nil, readOnly: true)
        }
    }
}
