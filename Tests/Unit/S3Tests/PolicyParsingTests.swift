import Testing

@testable import S3

struct PolicyParsingTests {
    /// The message of the refusal.
    private func refusal(_ text: String, kind: Policy.Kind = .bucket("media")) -> String {
        do {
            _ = try Policy(Array(text.utf8), kind: kind)
            return "accepted"
        } catch {
            #expect(error.code == .malformedPolicy && error.status == 400)
            return error.message
        }
    }

    /// A valid statement in which the given elements are replaced, added or, if empty, removed.
    private func document(_ changes: [String: String]) -> String {
        let valid = [
            "Effect": #""Allow""#, "Principal": #""*""#, "Action": #""s3:GetObject""#,
            "Resource": #""arn:aws:s3:::media/*""#,
        ]
        let members = valid.merging(changes) { $1 }.filter { !$0.value.isEmpty }
            .map { #""\#($0.key)": \#($0.value)"# }.sorted().joined(separator: ", ")
        return #"{"Version": "2012-10-17", "Statement": {\#(members)}}"#
    }

    @Test func `a refusal has the line, the column, the element and the reason`() {
        let text = """
            {"Statement": [
              {"Effect": "Deny", "Action": "*", "Resource": "*"},
              {"Sid": "é", "Effect": "Allow", "Action": ["s3:GetObject", "s3:Get"],
               "Resource": "*"}
            ]}
            """
        #expect(
            refusal(text, kind: .key)
                == "line 3, column 62 (Statement[1].Action): the action 's3:Get' is unknown or not "
                + "supported")
    }

    @Test(arguments: [
        ("", "the document ends"), ("[]", "expected a JSON object"), ("{}", "Statement is missing"),
        ("{} x", "column 4: invalid JSON"), (#"{"Id": "a",}"#, "a name in double quotes"),
        (#"{"Id": "a", "\u0049d": "b"}"#, "'Id' appears twice"), (#"{"Id": 01}"#, "invalid JSON"),
        (#"{"Id": "\ud800"}"#, "surrogate"), (#"{"Id": "\x"}"#, "escape"),
        ("{\"Id\": \"\n\"}", "closing"), (#"{"Id": 1}"#, "must be a string"),
        (#"{"Version": "2012-10-18"}"#, "Version must be"), (#"{"Statement": []}"#, "empty"),
        (#"{"statement": []}"#, "unknown element"), (#"{"Statement": [null]}"#, "JSON object"),
        (String(repeating: "[", count: 9), "deeper than 8"),
        (String(repeating: " ", count: 20481), "too large"),
    ])
    func `malformed documents are refused`(text: String, reason: String) {
        #expect(refusal(text).contains(reason))
    }

    private static let statements: [([String: String], String)] = [
        ([:], "accepted"), (["Effect": #""allow""#], "Allow or Deny"),
        (["Effect": ""], "Allow or Deny"), (["Conditions": "{}"], "unknown element"),
        (["Principal": ""], "Principal is missing"), (["Principal": "{}"], "expected"),
        (["Principal": #"{"Servce": "logging.s3.amazonaws.com"}"#], "not supported"),
        (["Principal": #"{"AWS": "arn:aws:iam::*:root"}"#], "invalid principal"),
        (["Principal": #"{"AWS": "arn:aws:iam::a:group/b"}"#], "invalid principal"),
        (["Principal": "", "NotPrincipal": #"{"AWS": "a"}"#], "requires the Effect Deny"),
        (["NotAction": #""*""#], "exclude each other"), (["Action": "[]"], "empty"),
        (["Action": "[1]"], "expected a string"), (["Action": #""iam:""#], "not supported"),
        (["Action": #""s3:Nothing*""#], "not supported"),
        (["Action": #""s3:RestorObject""#], "did you mean s3:RestoreObject?"),
        (["Action": #""s4:GetObject""#], "did you mean s3:GetObject?"),
        (["Action": #""GetObject""#], "did you mean s3:GetObject?"),
        (["Action": #""s3:HeadObject""#], "did you mean s3:GetObject?"),
        (["Action": #""s3:GetObjects""#], "did you mean s3:GetObject?"),
        (["Resource": #""arn:aws:s4:::media/*""#], "invalid resource"),
        (["Resource": #""arn:aws:s3:eu-west-1:1:media/*""#], "invalid resource"),
        (["Resource": #""arn:aws:kms:*:*:key/1""#], "does not apply to any resource"),
        (["Action": #""s3:ListAllMyBuckets""#], "no effect"),
        (["Action": #""s3:ListBucket""#], "does not apply to any resource"),
        (["Resource": #""arn:aws:s3:::media""#], "such as arn:aws:s3:::media/*"),
        (["Resource": #""arn:aws:s3:::media2/*""#], "outside the bucket"),
        (["Resource": #""media/*""#], "invalid resource"), (["Resource": ""], "is missing"),
        (["Resource": #""arn:aws:s3:::media/${aws:nothing}""#], "variable 'aws:nothing'"),
        (["Resource": #""arn:aws:s3:::media/${aws:username""#], "closing"),
        (["Resource": #""arn:aws:s3:::media/${aws:username, x}""#], "single quotes"),
    ]

    @Test(arguments: statements)
    func `statements that cannot be honoured are refused`(changes: [String: String], reason: String)
    {
        #expect(refusal(document(changes)).contains(reason))
    }

    @Test(arguments: [
        (#""StringMatches": {"s3:prefix": "a"}"#, "operator 'StringMatches'"),
        (#""NullIfExists": {"s3:prefix": true}"#, "operator"), (#""Bool": {}"#, "condition key"),
        (#""StringEquals": {"aws:SorceVpc": "a"}"#, "did you mean aws:SourceVpc?"),
        (#""IpAddress": {"asw:SourceIp": "::1"}"#, "did you mean aws:SourceIp?"),
        (#""StringEquals": {"aws:PrincipalTags/a": "a"}"#, "did you mean aws:PrincipalTag/KEY?"),
        (#""StringEqual": {"s3:prefix": "a"}"#, "did you mean StringEquals?"),
        (#""StringEquals": {"s3:ExistingObjectTag/": "a"}"#, "not supported"),
        (#""StringEquals": {"s3:RequestObjectTagKeys/a": "a"}"#, "not supported"),
        (#""StringEquals": {"s3:prefix": null}"#, "expected a string"),
        (#""IpAddress": {"s3:prefix": "10.0.0.1"}"#, "cannot compare"),
        (#""IpAddress": {"aws:SourceIp": "10.0.0.0/33"}"#, "CIDR"),
        (#""NumericEquals": {"s3:max-keys": "nan"}"#, "not a number"),
        (#""DateLessThan": {"aws:CurrentTime": "2030-02-30"}"#, "not a date"),
        (#""Bool": {"aws:SecureTransport": "yes"}"#, "true or false"),
        (#""ArnLike": {"aws:PrincipalArn": "alice"}"#, "not an ARN"),
    ])
    func `conditions that cannot be evaluated are refused`(condition: String, reason: String) {
        #expect(refusal(document(["Condition": "{\(condition)}"])).contains(reason))
    }

    @Test func `key and session policies have no principal, and their own limits`() {
        #expect(refusal(document([:]), kind: .key).contains("only a bucket policy"))
        let padded = document(["Principal": ""]) + String(repeating: " ", count: 2048)
        #expect(refusal(padded, kind: .key) == "accepted")
        #expect(refusal(padded, kind: .session).contains("too large"))
    }

    /// What putting a `Deny` gets where alice has the key DSTK1. The policy must load in any case.
    private func admission(_ changes: [String: String]) throws -> String {
        let text = document(["Effect": #""Deny""#].merging(changes) { $1 })
        let policy = try Policy(Array(text.utf8), kind: .bucket("media"))
        let callers = CallerDirectory(users: ["dstorage", "alice"]) {
            $0 == "DSTK1" ? "alice" : nil
        }
        do { try policy.checkDenies(against: callers) } catch { return error.message }
        return "accepted"
    }

    @Test(arguments: [
        ("alice", "accepted"), ("arn:aws:iam::alice:user/DSTK1", "accepted"),
        ("arn:aws:iam::alcie:root", "no user 'alcie'"), ("Alice", "no user"),
        ("arn:aws:iam::dstorage:user/alice", "did you mean arn:aws:iam:::user/alice?"),
        ("arn:aws:iam::111122223333:user/alice", "did you mean arn:aws:iam:::user/alice?"),
        ("arn:aws:iam::alice:user/alice", "no access key"),
        ("arn:aws:iam::dstorage:user/DSTK1", "no access key"),
    ])
    func `only a Deny needs its principals to exist`(name: String, reason: String) throws {
        let principal = #"{"AWS": ["alice", "\#(name)"]}"#
        #expect(try admission(["Principal": principal]).contains(reason))
        #expect(try admission(["Principal": "", "NotPrincipal": principal]).contains(reason))
        #expect(try admission(["Principal": principal, "Effect": #""Allow""#]) == "accepted")
    }

    @Test func `a Deny of services, of unknown roles or of all but everyone is refused`() throws {
        for principal in [#""*""#, #"{"AWS": ["alice", "*"]}"#] {
            #expect(
                try admission(["Principal": "", "NotPrincipal": principal]).contains("no caller"))
        }
        for principal in [
            #"{"Service": "s3.amazonaws.com"}"#, #"{"Federated": "accounts.google.com"}"#,
        ] {
            let text = document(["Effect": #""Deny""#, "Principal": principal])
            #expect(refusal(text).contains("no caller"))
        }
        let role = #"{"AWS": "arn:aws:iam::1:role/r"}"#
        #expect(try admission(["Principal": role]).contains("no caller"))
    }

    @Test(arguments: [
        ("ArnEquals PrincipalArn arn:aws:iam:::user/alice", true),
        ("ArnEquals PrincipalArn arn:aws:iam::alice:user/DSTK1", true),
        ("ArnLike PrincipalArn arn:aws:iam::*:user/alice", true),
        ("ArnLike PrincipalArn arn:aws:iam::alice:user/DSTK*", true),
        ("ArnLike PrincipalArn arn:aws:iam::temp-*:root", true),
        ("ArnNotEquals PrincipalArn arn:aws:iam::1:role/admin", true),
        ("ArnEquals PrincipalArn arn:aws:iam::dstorage:user/alice", false),
        ("ArnLike PrincipalArn arn:aws:iam::dstorage:user/ali*", true),
        ("ArnLike PrincipalArn arn:aws:iam::*:role/*", true),
        ("StringEquals PrincipalArn alice", false), ("StringEquals username ali*", false),
        ("StringLike username temp-*", true), ("StringEqualsIgnoreCase username ALICE", true),
        ("StringEquals username ALICE", false), ("StringEqualsIfExists username alcie", false),
        ("StringEquals userid anonymous", true), ("StringLike userid AROA1:*", false),
        ("StringNotLike userid *", false), ("StringEquals PrincipalAccount 111122223333", false),
        ("StringEquals PrincipalType User", true),
        ("StringEquals PrincipalType AssumedRole", true),
    ])
    func `a Deny's condition on the caller must be able to hold`(test: String, holds: Bool) throws {
        let words = test.split(separator: " ")
        let condition = #"{"\#(words[0])": {"aws:\#(words[1])": "\#(words[2])"}}"#
        #expect(try admission(["Condition": condition]).contains(holds ? "accepted" : "no caller"))
    }

    private static let foreignStatements: [[String: String]] = [
        ["Action": #"["s3:GetObject", "s3:RestoreObject"]"#], ["Action": #""s3:*Torrent""#],
        ["Action": #""s3:PutBucketLogging""#, "Resource": #""*""#],
        ["Action": "", "NotAction": #""iam:*""#], ["Action": #""admin:*""#, "Resource": "[]"],
        ["Resource": #"["*", "arn:aws:kms:*"]"#], ["Resource": #""arn:aws-cn:s3:::media/*""#],
        ["Resource": #""arn:aws:s3:::media/${jwt:sub}/*""#],
        ["Principal": #"{"Service": "s3.amazonaws.com"}"#],
        ["Condition": #"{"StringEquals": {"aws:SourceVpc": "a"}}"#],
        ["Condition": #"{"StringEquals": {"aws:RequestedRegion": "a"}}"#],
        ["Condition": #"{"StringEquals": {"s3:prefix": "${aws:PrincipalTag/a}"}}"#],
        ["Condition": #"{"DateLessThan": {"aws:CurrentTime": "2030-01-31T12:00:00+0000"}}"#],
    ]

    @Test(arguments: foreignStatements)
    func `elements that were written for AWS or MinIO are accepted`(changes: [String: String])
        throws
    {
        _ = try Policy(Array(document(changes).utf8), kind: .bucket("media"))
    }

    @Test func `the policy of mc and dates in several forms are accepted`() throws {
        let dates = #"{"DateLessThan": {"aws:CurrentTime": ["2030-01-31T12:00:00.5+01:00", 1]}}"#
        for text in [Self.mc, document(["Action": #""s3:Get*""#, "Condition": dates])] {
            _ = try Policy(Array(text.utf8), kind: .bucket("media"))
        }
    }

    @Test func `actions are named as in AWS, and fit their set`() {
        #expect(PolicyAction.getBucketCORS.name == "s3:GetBucketCORS")
        #expect(PolicyAction(name: "putobjectacl") == .putObjectAcl)
        #expect(PolicyAction.allCases.count <= UInt128.bitWidth)
    }

    /// In the shape that `mc anonymous set public media/up` writes.
    private static let mc = """
        {"Version":"2012-10-17","Statement":[{"Action":["s3:GetBucketLocation",
        "s3:ListBucketMultipartUploads"],"Effect":"Allow","Principal":{"AWS":["*"]},
        "Resource":["arn:aws:s3:::media"],"Sid":""},{"Action":["s3:ListBucket"],
        "Condition":{"StringEquals":{"s3:prefix":["up"]}},"Effect":"Allow",
        "Principal":{"AWS":["*"]},"Resource":["arn:aws:s3:::media"],"Sid":""},
        {"Action":["s3:AbortMultipartUpload",
        "s3:DeleteObject","s3:GetObject","s3:ListMultipartUploadParts","s3:PutObject"],
        "Effect":"Allow","Principal":{"AWS":["*"]},"Resource":["arn:aws:s3:::media/up*"],"Sid":""}]}
        """

    /// Public reads without listing, as Mastodon and PeerTube need.
    private static let publicRead = """
        {"Version": "2012-10-17", "Id": "Public", "Statement": [{"Effect": "Allow",
        "Principal": {"AWS": "*"}, "Action": ["s3:GetObject", "s3:GetObjectVersion"],
        "Resource": "arn:aws:s3:::media/*"}]}
        """

    /// The guards that Terraform modules attach.
    private static let guards = [
        #""Bool": {"aws:SecureTransport": "false", "aws:PrincipalIsAWSService": "false"}"#,
        #""NumericLessThan": {"s3:TlsVersion": 1.2}"#,
        #""StringNotEquals": {"s3:x-amz-server-side-encryption": ["AES256", "aws:kms"]}"#,
        #""Null": {"s3:x-amz-server-side-encryption-customer-algorithm": false}"#,
        #""Null": {"s3:if-none-match": true}, "Bool": {"s3:ObjectCreationOperation": true}"#,
        #""StringNotEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}"#,
    ]

    @Test func `policies of common tools are accepted`() throws {
        for text in [Self.mc, Self.publicRead, "\u{FEFF}" + Self.publicRead] {
            #expect(try Policy(Array(text.utf8), kind: .bucket("media")).isPublic)
        }
        for condition in Self.guards {
            let text = document([
                "Effect": #""Deny""#, "Action": #""s3:*""#, "Condition": "{\(condition)}",
                "Resource": #"["arn:aws:s3:::media", "arn:aws:s3:::media/*"]"#,
            ])
            #expect(try !Policy(Array(text.utf8), kind: .bucket("media")).isPublic)
        }
    }
}
