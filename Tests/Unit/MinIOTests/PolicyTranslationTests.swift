import Core
import S3
import Testing

@testable import MinIO

/// What a real MinIO does not accept, and so test_iam_import.py cannot compare.
struct PolicyTranslationTests {
    private static let all = #"{"Effect":"Allow","Action":"*","Resource":"*"}"#

    private func translate(_ statements: String...) throws -> PolicyTranslation {
        let bytes = Array(Statement.document(statements).utf8)
        return PolicyTranslation(try SourcePolicy(try .read(bytes)), for: .user)
    }

    private func reads(_ bucket: String, by translation: PolicyTranslation, owner: String = "own")
        throws -> Bool
    {
        var translation = translation
        var requester = Requester(user: "own")
        requester.identityPolicies = IdentityPolicies(
            try translation.documents().map { ("", try Policy(Array($0.utf8), kind: .identity)) })
        let user = IAMPrincipal(kind: .user, account: "own", id: "id", name: "bob")
        var context = PolicyContext(
            principal: .iam(user, accessKeyID: "bob"), now: WallTime(milliseconds: 0))
        context.resourceOwner = owner
        let authorizer = Authorizer(
            requester: requester, context: context, blocksPublicAccess: false)
        #expect(!authorizer.decide(serviceAction: "sts:AssumeRole", on: "*").isAllowed)
        return authorizer.decision(.getObject, on: .init(bucket: bucket, key: [0x61]), in: nil)
            .isAllowed
    }

    @Test(arguments: [
        #""Resource":"*","Condition":{"StringNotEquals":{"aws:Unknown":"a"}}"#,
        #""Resource":"*","Condition":{"Unknown":{"s3:prefix":"a"}}"#,
        #""Resource":"*","Condition":{"StringNotLike":{"s3:prefix":"${unknown}"}}"#,
        #""Resource":"*","Unknown":1"#, #""Resource":[]"#, #""Resource":"arn:aws:s3:::${open""#,
        #""Resource":"arn:aws:s3:::${unknown}/*""#, #""NotResource":"arn:aws:s3:::${unknown}/*""#,
    ])
    func unknownElementsGrantNothing(_ rest: String) throws {
        let allow = try translate(#"{"Effect":"Allow","Action":"s3:*",\#(rest)}"#)
        let deny = try translate(Self.all, #"{"Effect":"Deny","Action":"s3:*",\#(rest)}"#)
        #expect(try !reads("data", by: allow) && !reads("data", by: deny))
        #expect(allow.losses.count == 1 && deny.losses.last?.contains("widened") == true)
    }

    /// Whichever name MinIO checks for the same request, and whether or not it knows the action.
    @Test(arguments: PolicyAction.allCases) func noDenyIsLost(_ action: PolicyAction) throws {
        let name = action.name.replacing("CORS", with: "Cors")
        #expect(ActionTable.meaning(of: name).problem == nil)
        for statements in [
            [Self.all, #"{"Effect":"Deny","Action":"\#(name)","Resource":"*"}"#],
            [#"{"Effect":"Allow","NotAction":"\#(name)","Resource":"*"}"#],
        ] {
            let value = try JSONValue.read(Array(Statement.document(statements).utf8))
            for source in [
                try SourcePolicy(value), try SourcePolicy(validating: value, isOfKey: false),
            ] {
                var translation = PolicyTranslation(source, for: .user)
                let policy = try Policy(Array(translation.documents()[0].utf8), kind: .identity)
                let resource: PolicyResource =
                    action.scope == .object
                    ? .init(bucket: "data", key: [0x61]) : .init(bucket: "data")
                let context = PolicyContext(principal: .anonymous, now: WallTime(milliseconds: 0))
                if case .allow = policy.evaluate(action, on: resource, in: context) {
                    Issue.record("\(statements) allows it")
                }
            }
        }
    }

    @Test func wildcardsStayOutOfOtherBuckets() throws {
        var translation = try translate(Self.all)
        translation.confine(to: "own", protecting: (0..<400).map { "local-bucket-\($0)" })
        #expect(translation.documents().count > 1)
        #expect(try reads("data", by: translation))
        #expect(try !reads("data", by: translation, owner: "other"))
        #expect(try !reads("local-bucket-99", by: translation))
    }

    @Test func aPlainBucketPolicyKeepsItsStatements() {
        func policy(_ actions: String, for principal: String = "*") -> [UInt8] {
            let statement =
                #"{"Effect":"Allow","Principal":{"AWS":["\#(principal)"]},"#
                + #""Action":[\#(actions)],"Resource":["arn:aws:s3:::data/*"]}"#
            return Array(Statement.document([statement]).utf8)
        }
        let plain = MinIOBucketPolicy.translate(
            policy(#""s3:PutObject","s3:GetObject""#), bucket: "data")
        #expect(plain.document == policy(#""s3:GetObject","s3:PutObject""#))
        for dropped in [policy(#""s3:*""#, for: "alice"), Array("{".utf8)] {
            let result = MinIOBucketPolicy.translate(dropped, bucket: "data")
            #expect(result.document == nil && result.omissions.count == 1)
        }
    }
}
