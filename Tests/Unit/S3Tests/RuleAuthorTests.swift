import Core
import Testing

@testable import S3

struct RuleAuthorTests: IdentityFixture {
    private let pail = "arn:aws:s3:::pail"
    private let target = "arn:dstorage:replication::peer:photos"

    private func user(_ statements: String...) throws -> Authorizer {
        try caller(principal(of: "alice"), statements.joined(separator: ", "))
    }

    private func author(_ caller: Authorizer, bucketPolicy: [String] = []) throws -> RuleAuthor {
        var rules = BucketRules(owner: "alice")
        if !bucketPolicy.isEmpty { rules.policy = try policy(.bucket("pail"), bucketPolicy) }
        return RuleAuthor(caller, bucket: "pail", rules: rules)
    }

    private func sends(
        _ caller: Authorizer, _ prefix: String = "", suffix: String = "",
        bucketPolicy: [String] = []
    ) throws -> Bool {
        var author = try author(caller, bucketPolicy: bucketPolicy)
        let keys = RuleAuthor.Keys(prefix: prefix.utf8, suffix: suffix.utf8)
        return (try? author.requireReading(keys, by: [.getObject, .getObjectVersion])) != nil
    }

    private func uses(_ caller: Authorizer, accounts: [String] = ["alice"]) throws -> Bool {
        let author = try author(caller)
        return (try? author.requireUse(ofTarget: target, allowsAccount: accounts.contains)) != nil
    }

    @Test func `a target needs its own right, for each destination`() throws {
        #expect(try !uses(user(allow("s3:*"))))
        #expect(try !uses(user(allow("*", on: pail))))
        #expect(try !uses(user(allow("dstorage:UseTarget", on: target + "-copy"))))
        #expect(try uses(user(allow("dstorage:UseTarget", on: target))))
        #expect(try !uses(user(allow(), deny("dstorage:*", on: target))))
        #expect(try uses(key(of: "alice")))
        #expect(try !uses(key(of: "bob")))
        var restricted = key(of: "alice")
        restricted.requester.keyPolicy = try policy(.key, [allow("s3:*")])
        #expect(try !uses(restricted))
        var session = try user(allow())
        session.requester.sessionPolicy = try policy(.session, [allow("s3:*")])
        #expect(try !uses(session))
        var anonymous = key(of: "alice")
        anonymous.requester.user = nil
        #expect(try !uses(anonymous))
    }

    @Test(arguments: ["a/secret/*", "a/one", "*.pem", "?/s*", "a/${aws:username}/*", "*/x/*"])
    func `a Deny of any selected key refuses the rule`(keys: String) throws {
        let denial = deny("s3:GetObject", on: "\(pail)/\(keys)")
        #expect(try !sends(user(allow("s3:*"), denial), "a/"))
        #expect(try sends(user(allow("s3:*"), denial), "bb/") == !keys.hasPrefix("*"))
        #expect(try !sends(user(allow("s3:List*"), allow("s3:Get*", on: "!\(pail)/\(keys)"))))
        let stated = deny("s3:GetObject", on: "\(pail)/\(keys)", to("*"))
        #expect(try !sends(user(allow("s3:*")), "a/", bucketPolicy: [stated]))
        #expect(try sends(key(of: "alice"), "a/", bucketPolicy: [stated]))
    }

    @Test func `an Allow must cover all selected keys`() throws {
        func reader(_ keys: String, _ more: String = "'Sid': 'a'") throws -> Authorizer {
            try user(allow("s3:ListBucket"), allow("s3:Get*", on: "\(pail)/\(keys)", more))
        }
        #expect(try sends(reader("a/*"), "a/b"))
        for keys in ["a/*", "?", "??*", "*.jpg"] { #expect(try !sends(reader(keys))) }
        #expect(try sends(reader("*.jpg"), suffix: ".jpg"))
        #expect(try sends(reader("é?/*"), "éü/"))
        #expect(try !sends(reader("*", when("StringEquals s3:ExistingObjectTag/a b"))))
        #expect(try !sends(user(allow("s3:Get*"))))
        #expect(try !sends(user(allow("s3:*"), deny("s3:Get*", on: "!\(pail)/a/*"))))
        let configurer = allow("s3:PutReplicationConfiguration", on: pail, to("bob"))
        #expect(try !sends(key(of: "bob"), bucketPolicy: [configurer]))
    }

    @Test(arguments: ["StringEquals s3:VersionId v1", "StringLike s3:VersionId v?x*"])
    func `a condition on the version counts for every version`(condition: String) throws {
        let versions = deny("s3:*Version", on: "\(pail)/a/*", when(condition))
        #expect(try !sends(user(allow("s3:*"), versions)))
        #expect(try sends(user(allow("s3:*"), versions), "b/"))
        let others = when(condition.replacing("String", with: "StringNot"))
        let reader = allow("s3:GetObjectVersion", on: "*", others)
        #expect(try !sends(user(allow("s3:ListBucket"), allow("s3:GetObject"), reader)))
        var expirer = try author(user(allow("s3:*"), versions))
        let all = RuleAuthor.Keys(prefix: "".utf8)
        #expect((try? expirer.requireNoDenial(of: [.deleteObjectVersion], on: all)) == nil)
        try expirer.requireNoDenial(of: [.deleteObject], on: all)
    }

    @Test func `a bucket policy binds an author who cannot replace it`() throws {
        func expires(_ caller: Authorizer) throws -> Bool {
            let kept = deny("s3:DeleteObject", on: "\(pail)/*", to("*"))
            var author = try author(caller, bucketPolicy: [kept])
            let all = RuleAuthor.Keys(prefix: "".utf8)
            return (try? author.requireNoDenial(of: [.deleteObject], on: all)) != nil
        }
        #expect(try !expires(user(allow("s3:PutLifecycleConfiguration"))))
        #expect(try expires(user(allow("s3:*"))))
        #expect(try expires(key(of: "alice")))
    }

    @Test func `a rule does not write or decrypt what its author is denied`() throws {
        var limited = try author(user(allow(), deny("s3:Put*", on: "arn:aws:s3:::photos/a/*")))
        let (all, other) = (RuleAuthor.Keys(prefix: "".utf8), RuleAuthor.Keys(prefix: "b/".utf8))
        #expect((try? limited.requireNoDenial(of: [.putObject], on: all, in: "photos")) == nil)
        try limited.requireNoDenial(of: [.putObject], on: other, in: "photos")
        try limited.requireNoDenial(of: [.putObject], on: all)
        let tagged = deny("s3:PutObject", on: "*", when("StringEquals s3:RequestObjectTag/a b"))
        var tagger = try author(user(allow(), tagged))
        #expect((try? tagger.requireNoDenial(of: [.putObject], on: all, in: "photos")) == nil)
        try limited.requireDecrypting()
        try author(user(allow(), deny("*", on: pail))).requireDecrypting()
        for denial in [
            deny("kms:*"), deny("kms:Decrypt", on: "arn:aws:kms:*:*:key/a"),
            deny("kms:*", on: "*", when("StringEquals kms:EncryptionContext:team red")),
        ] {
            let author = try author(user(allow(), denial))
            #expect(throws: S3Error.self) { try author.requireDecrypting() }
        }
    }
}
