import Core
import S3
import Testing

/// Conditions on tags, locks and versions, as the authorizer decides them for bob.
@Suite struct TagConditionTests {
    private func bucket(_ statements: (effect: String, action: String, condition: String)...) throws
        -> BucketRules
    {
        let list = statements.map {
            """
            {"Effect": "\($0.effect)", "Principal": {"AWS": "bob"}, "Action": "s3:\($0.action)",
            "Resource": "arn:aws:s3:::pail/*", "Condition": {\($0.condition)}}
            """
        }
        let text = "{\"Statement\": [\(list.joined(separator: ","))]}"
        var rules = BucketRules(owner: "alice")
        rules.policy = try Policy(Array(text.utf8), kind: .bucket("pail"))
        return rules
    }

    private func allows(
        _ action: PolicyAction, _ bucket: BucketRules, _ object: ObjectFacts = .new,
        _ change: (inout PolicyContext) -> Void = { _ in }
    ) -> Bool? {
        var context = PolicyContext(
            principal: .user(name: "bob", accessKeyID: "K"), now: WallTime(milliseconds: 0))
        change(&context)
        return Authorizer(
            requester: Requester(user: "bob"), context: context, blocksPublicAccess: false
        ).decide(action, on: .init(bucket: "pail", key: [1]), in: bucket, object: object)?.isAllowed
    }

    @Test func `a decision on tags waits for the tags`() throws {
        let secret = #""StringEquals": {"s3:ExistingObjectTag/class": "secret"}"#
        let rules = try bucket(("Allow", "*Object", ""), ("Deny", "*Object", secret))
        #expect(allows(.getObject, rules, .unknown) == nil)
        #expect(allows(.getObject, rules, .stored(nil, tags: nil)) == nil)
        #expect(allows(.getObject, rules, .stored(nil)) == true)
        for (header, expected) in [("class=secret", false), ("Class=secret", false), ("a=b", true)]
        {
            let object = ObjectFacts.stored(nil, tags: try TagSet(header: header))
            #expect(allows(.getObject, rules, object) == expected)
            #expect(allows(.deleteObject, rules, object) == true)
        }
        #expect(code { _ = try bucket(("Deny", "DeleteObject", secret)) } == .malformedPolicy)
    }

    @Test(arguments: [
        ("ForAllValues:StringEquals", [true, true, false, false]),
        ("ForAnyValue:StringEquals", [false, true, true, false]),
        ("ForAllValues:StringNotEquals", [true, false, false, true]),
        ("ForAnyValue:StringNotEquals", [false, false, true, true]),
        ("StringNotEquals", [true, false, false, true]),
    ]) func `tag keys are a set`(test: String, expected: [Bool]) throws {
        let condition = #""\#(test)": {"s3:RequestObjectTagKeys": ["a", "b"]}"#
        let rules = try bucket(("Allow", "PutObject", condition))
        let actual = ["", "a=1&b=1", "a=1&c=1", "c=1"].map { header in
            allows(.putObject, rules) {
                $0.headers = S3Headers([("x-amz-tagging", header)])
                $0.readSettings(of: .putObject)
            } == true
        }
        #expect(actual == expected)
    }

    @Test func `a header that the operation ignores satisfies no condition`() throws {
        let rules = try bucket(("Allow", "*", #""StringEquals": {"s3:RequestObjectTag/a": "1"}"#))
        let operations: [S3Operation] = [.putObject, .copyObject, .deleteObject, .putObjectTagging]
        for operation in operations {
            let isAllowed = allows(.putObject, rules) {
                $0.headers = S3Headers([("x-amz-tagging", "a=1")])
                $0.readSettings(of: operation, document: TagSet.empty.document)
            }
            #expect(isAllowed == (operation == .putObject))
        }
    }

    @Test func `a retention is limited by its remaining days`() throws {
        let limit = #""NumericLessThanEquals": {"s3:object-lock-remaining-retention-days": 10}"#
        let rules = try bucket(("Allow", "PutObjectRetention", limit))
        for extra: Int64 in [0, 1] {
            let until = WallTime(milliseconds: 10 * 86_400_000 + extra)
            let document = Retention(mode: .governance, until: until).document
            let isAllowed = allows(.putObjectRetention, rules, .unknown) {
                $0.readSettings(of: .putObjectRetention, document: document)
            }
            #expect(isAllowed == (extra == 0))
        }
    }

    @Test func `a deny of the plain action binds the null version only`() throws {
        let rules = try bucket(("Allow", "*", ""), ("Deny", "DeleteObject", ""))
        #expect(allows(.deleteObjectVersion, rules) { $0.overrides[.versionID] = "null" } == false)
        #expect(allows(.deleteObjectVersion, rules) { $0.overrides[.versionID] = "01" } == true)
    }
}
