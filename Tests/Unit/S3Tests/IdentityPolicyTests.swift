import Core
import S3
import Testing

/// S3 requests of IAM principals.
struct IdentityPolicyTests: IdentityFixture {
    @Test func `ownership, ACLs and uploads give nothing without an identity policy`() throws {
        var bucket = BucketRules(owner: "alice")
        bucket.acl = ACL(
            owner: "alice", grants: [.init(grantee: .user("bob"), permission: .fullControl)])
        for account in ["alice", "bob"] {
            let (none, all) = (
                try caller(principal(of: account)), try caller(principal(of: account), allow())
            )
            var omitted = none
            omitted.requester.identityPolicies = nil
            for object in [
                ObjectFacts.new, .stored(ACL(privateTo: account)), .upload(initiator: account),
            ] {
                for action in PolicyAction.allCases {
                    for rules in [bucket, nil] {
                        #expect(decide(none, action, in: rules, object)?.isAllowed == false)
                        #expect(decide(omitted, action, in: rules, object)?.isAllowed == false)
                        let ofAccount = decide(key(of: account), action, in: rules, object)
                        #expect(
                            decide(all, action, in: rules, object)?.isAllowed
                                == ofAccount?.isAllowed)
                    }
                }
            }
        }
    }

    @Test func `any Deny wins, and the decision names its policy`() throws {
        var dev = try caller(principal(of: "alice"), allow(), deny("s3:GetObject"))
        #expect(decide(dev, .putObject)?.description == "allowed by Statement[0] of group 0")
        #expect(decide(dev, .getObject)?.description == "denied by Statement[0] of group 1")
        #expect(decide(dev, .getObjectVersion)?.isAllowed == false)
        #expect(try !reads(dev, allow("*", to("*"))))
        dev.requester.sessionPolicy = try policy(.session, [allow("s3:Get*")])
        #expect(decide(dev, .putObject) == .notAllowed(by: .sessionPolicy))
    }

    @Test func `a Deny applies to each of its resources, whatever they begin with`() throws {
        let pairs = [
            ("pail/a", "a"), ("pail/ab*", "abc"), ("p?il/é", "é"), ("*z", "z"),
            ("pail/${aws:username}", "dev"),
            ("pail/0123456789abc", "0123456789abc"),
        ]
        for (first, key) in pairs {
            for (second, other) in pairs {
                let list = "'Resource': ['arn:aws:s3:::\(first)', 'arn:aws:s3:::\(second)']"
                let dev = try caller(principal(of: "alice"), allow(), deny(on: nil, list))
                #expect(try !reads(dev, key: key) && !reads(dev, key: other))
                #expect(try reads(dev, key: "0123456789abd"))
            }
        }
    }

    @Test func `a condition on tags waits for the object`() throws {
        let dev = try caller(
            principal(of: "alice"), allow(),
            deny("*", when("StringEquals s3:ExistingObjectTag/a b")))
        let tags = try TagSet([.init(key: "a", value: "b")], of: .object)
        #expect(dev.usesCondition(.existingObjectTag, in: BucketRules(owner: "alice")))
        #expect(decide(dev, .getObject, .unknown) == nil)
        #expect(decide(dev, .getObject, .stored(nil, tags: tags))?.isAllowed == false)
        #expect(try reads(dev))
    }

    @Test(arguments: [
        (IAMPrincipal.Kind.user, "arn:aws:iam::#%:user/dev"), (.user, "arn:aws:iam::%:user/DSTK2"),
        (.role, "arn:aws:iam::%:role/dev"), (.role, "arn:aws:sts::#%:assumed-role/dev/run"),
        (.federated, "arn:aws:sts::#%:federated-user/dev"),
        (.federated, "arn:aws:iam::#%:oidc-provider/idp.example/realm"),
    ])
    func `naming a principal suffices only in its own account`(kind: IAMPrincipal.Kind, arn: String)
        throws
    {
        for account in ["alice", "bob"] {
            let name = to(
                arn.replacing("%", with: account), type: arn.contains("oidc") ? "Federated" : "AWS")
            let (none, all) = (
                try caller(principal(kind, of: account)),
                try caller(principal(kind, of: account), allow())
            )
            #expect(try reads(none, allow("*", name)) == (account == "alice"))
            #expect(try reads(all, allow("*", name)))
            #expect(try !reads(all, allow("*", to("*")), deny("*", name)))
            #expect(
                try reads(
                    all, allow("*", to("*")),
                    deny("*", name.replacing("Principal", with: "NotPrincipal"))))
            #expect(try !reads(caller(principal(kind, of: "carol"), allow()), allow("*", name)))
            #expect(try !reads(key(of: "bob"), allow("*", name)))
        }
    }

    @Test(arguments: ["%", "#%", "arn:aws:iam::#%:root", "arn:aws:iam:::user/%"])
    func `naming an account delegates to it, and exempts only its keys`(arn: String) throws {
        for account in ["alice", "bob"] {
            let name = to(arn.replacing("%", with: account))
            let others = deny("*", name.replacing("Principal", with: "NotPrincipal"))
            let all = try caller(principal(of: account), allow())
            #expect(try !reads(caller(principal(of: account)), allow("*", name)))
            #expect(try reads(all, allow("*", name)))
            #expect(try !reads(all, allow("*", to("*")), deny("*", name)))
            #expect(try !reads(all, allow("*", name), others))
            #expect(try reads(key(of: account), allow("*", name), others))
        }
    }

    @Test func `a blocked public policy gives the owner's IAM users nothing`() throws {
        var dev = try caller(principal(of: "alice"))
        #expect(try reads(dev, allow("*", to("*"))))
        dev.blocksPublicAccess = true
        #expect(try !reads(dev, allow("*", to("*"))))
    }

    @Test(arguments: [
        "StringEquals aws:username carol", "StringLike aws:userid *carol",
        "StringLike aws:userid A*",
        "ArnEquals aws:PrincipalArn arn:aws:iam:::user/carol",
        "ArnLike aws:PrincipalArn arn:aws:iam::*:user/carol",
        "StringLike aws:PrincipalArn *carol", "ArnLike aws:PrincipalArn arn:aws:iam::bob:user/car*",
        "StringEquals aws:PrincipalTag/team red", "Null aws:PrincipalTag/team false",
        "StringEquals jwt:sub k",
        "StringLike aws:PrincipalAccount ????????????",
        "ArnLike aws:PrincipalArn arn:aws:iam::????????????:root",
    ])
    func `another account gains nothing by the names that it chooses`(test: String) throws {
        #expect(try !reads(key(of: "bob"), allow("*", to("*"), when(test))))
        for kind in [IAMPrincipal.Kind.user, .role, .federated] {
            var named = principal(kind, "carol", of: "bob")
            named.sessionName = "carol"
            let tenant = try caller(named, allow())
            #expect(try !reads(tenant, allow("*", to("*"), when(test))))
            let negated = test.replacing("Equals", with: "NotEquals").replacing(
                "Like", with: "NotLike"
            ).replacing("false", with: "true")
            #expect(try !reads(tenant, allow("*", to("*")), deny("*", to("*"), when(negated))))
        }
    }

    @Test func `an IAM user does not pass for an access key or an account`() throws {
        let tenant = try caller(principal(.user, "carol", of: "bob"), allow())
        for arn in ["carol", "arn:aws:iam:::user/carol", "arn:aws:iam::bob:user/carol"] {
            #expect(try !reads(tenant, allow("*", to(arn))))
        }
        #expect(
            try !reads(tenant, allow("*", to("*")), deny("*", to("arn:aws:iam::bob:user/carol"))))
        let homes = allow(on: "arn:aws:s3:::pail/${aws:username}", to("*"))
        #expect(try !reads(tenant, key: "carol", homes) && reads(tenant, key: "bob", homes))
        #expect(
            try !reads(
                tenant, key: "bob", homes, deny(on: "arn:aws:s3:::pail/${aws:userid}", to("*"))))
        #expect(try reads(caller(principal(of: "alice")), key: "dev", homes))
        for account in ["alice", "#alice"] {
            for name in ["dev", "DSTK1"] {
                let own = try caller(principal(.user, name, of: "alice"))
                #expect(
                    try reads(own, allow("*", to("arn:aws:iam::\(account):user/\(name)")))
                        == (name == "dev"))
            }
        }
    }

    @Test(arguments: [
        "StringEquals aws:username bob", "StringEquals aws:userid bob",
        "StringEquals aws:PrincipalAccount #bob",
        "ArnEquals aws:PrincipalArn arn:aws:iam:::user/bob",
        "ArnEquals aws:PrincipalArn arn:aws:iam::#bob:root",
        "ArnLike aws:PrincipalArn arn:aws:iam::bob:user/*", "StringEquals aws:PrincipalType User",
    ])
    func `a Deny of an account covers its principals`(test: String) throws {
        let callers = try [.user, .role, .federated].map {
            try caller(principal($0, of: "bob"), allow())
        }
        for tenant in callers + [key(of: "bob")] {
            #expect(try reads(tenant, allow("*", to("*"))))
            #expect(try !reads(tenant, allow("*", to("*")), deny("*", to("*"), when(test))))
        }
    }

    @Test(arguments: [
        ("StringLike aws:userid AROA1:*", true), ("Null aws:username true", true),
        ("ArnEquals aws:PrincipalArn arn:aws:iam::#alice:role/dev", true),
        ("ArnEquals aws:PrincipalArn arn:aws:iam::#alice:root", false),
        ("StringEquals aws:PrincipalType AssumedRole", true),
        ("StringEquals aws:ResourceAccount #alice", true),
        ("StringEquals AWS:principaltag/Team red", true),
        ("StringEquals aws:PrincipalTag/team Red", false),
        ("StringEquals idp.example/realm:sub ${jwt:sub}", true),
        ("StringEquals other.example/realm:sub k", false),
        ("ForAnyValue:StringEquals jwt:groups b", true),
        ("ForAllValues:StringEquals jwt:groups b", false),
        ("StringNotEquals jwt:groups b", false), ("StringEquals jwt:groups ${jwt:groups}", false),
        ("StringLike jwt:sub ${jwt:empty}*", false),
        ("StringLike aws:FederatedProvider *:oidc-provider/idp.*", true),
    ])
    func `a role session has the expected condition keys`(test: String, holds: Bool) throws {
        let session = principal(.role, of: "alice")
        #expect(try reads(caller(session, allow("*", when(test)))) == holds)
        #expect(try reads(caller(session), allow("*", to("*"), when(test))) == holds)
    }

    private var directory: CallerDirectory {
        let principals = [principal(of: "bob"), principal(.role, "ci", of: "alice")]
        return CallerDirectory(
            users: ["dstorage", "alice", "bob", "111122223333"], principals: principals
        ) { _ in nil }
    }

    private func admission(_ statement: String) -> String {
        do {
            try policy(.bucket("pail"), [statement]).checkDenies(against: directory, owner: "alice")
        } catch { return error.message }
        return "accepted"
    }

    @Test(arguments: [
        ("#bob", "accepted"), ("999999999999", "no user"),
        ("arn:aws:iam::bob:user/dev", "accepted"),
        ("arn:aws:iam::#bob:user/Dev", "did you mean"),
        ("arn:aws:iam::#bob:user/a/dev", "did you mean"),
        ("arn:aws:iam::alice:user/dev", "no access key or IAM user"),
        ("arn:aws:iam:::role/ci", "accepted"),
        ("arn:aws:sts::alice:assumed-role/ci/any", "accepted"),
        ("arn:aws:iam::bob:role/ci", "no role"),
        ("StringEquals aws:username dev", "accepted"),
        ("StringEquals aws:username dve", "no caller"),
        ("StringLike aws:userid AROA1:*", "accepted"),
        ("StringLike aws:userid AROA2:*", "no caller"),
        ("StringEquals aws:PrincipalType AssumedRole", "accepted"),
        ("StringEquals aws:PrincipalType Role", "no caller"),
        ("ArnLike aws:PrincipalArn arn:aws:iam::*:role/tmp-*", "accepted"),
        ("ArnLike aws:PrincipalArn arn:aws:iam::#bob:user/tmp/*", "accepted"),
        ("ArnLike aws:PrincipalArn arn:aws:iam::bbo:role/*", "no caller"),
        ("ArnEquals aws:PrincipalArn arn:aws:sts::alice:assumed-role/ci/run", "no caller"),
    ])
    func `a Deny must name a principal that exists`(text: String, result: String) {
        #expect(
            admission(text.contains(" ") ? deny("*", to("*"), when(text)) : deny("*", to(text)))
                .contains(result))
    }

    @Test func `an Allow that would miss an IAM user is refused with the right ARN`() {
        #expect(
            admission(allow("*", to("arn:aws:iam::bob:user/dev"))).hasSuffix(
                expanded("#bob:user/dev")))
        #expect(admission(allow("*", to("arn:aws:iam::#bob:user/dev"))) == "accepted")
    }

    @Test(arguments: [
        "#bob", "arn:aws:iam::bob:role/r", "arn:aws:iam::bob:user/a/b",
        "StringEquals aws:PrincipalAccount #bob", "StringEquals idp.example/realm:sub k",
        "111122223333", "999999999999", "arn:aws:iam::bob:user/K",
    ])
    func `a policy that names its callers is not public`(text: String) throws {
        let policy = try policy(
            .bucket("pail"),
            [text.contains(" ") ? allow("*", to("*"), when(text)) : allow("*", to(text))])
        #expect(!policy.isPublic)
    }
}
