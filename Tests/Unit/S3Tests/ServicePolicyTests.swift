import Core
import S3
import Testing

/// Admin, IAM, STS and KMS actions.
struct ServicePolicyTests: IdentityFixture {
    private var staff: IAMPrincipal { principal(of: UserName.builtIn) }

    private func rights(_ caller: Authorizer) -> [AdminAction] {
        AdminAction.allCases.filter { caller.decide($0).isAllowed }
    }

    @Test func `cluster rights are granted by name, and only in the built-in account`() throws {
        for action in [
            "*", "!s3:GetObject", "!admin:GetStatus", "admin:CreateUser", "admin:ServerI*",
        ] {
            #expect(try rights(caller(staff, allow(action))).isEmpty)
            #expect(try !policy(.identity, [allow(action)]).allowsAdminActions)
        }
        #expect(
            try rights(caller(staff, allow("admin:ServerInfo", on: "arn:aws:s3:::*"))) == [
                .getStatus
            ])
        #expect(try rights(caller(principal(of: "alice"), allow("admin:*"))).isEmpty)
        for var other in [key(of: UserName.builtIn), try caller(staff, allow())] {
            other.requester.keyPolicy = try policy(.key, [allow("admin:*")])
            other.requester.sessionPolicy = try policy(.session, [allow("admin:*")])
            #expect(rights(other).isEmpty)
        }
    }

    @Test func `an administrator has every admin action in this request`() throws {
        let all = allow("admin:*", on: nil)
        var admin = try caller(staff, all, deny(on: "arn:aws:s3:::*"))
        #expect(admin.isAdministrator)
        #expect(decide(admin, .putBucketPolicy) == .administratorRepair)
        #expect(try !reads(caller(staff, all, allow())))
        let untraced = try caller(staff, all, deny("admin:ServerTrace"))
        #expect(untraced.isAdministrator && !rights(untraced).contains(.serverTrace))
        for denial in [
            deny(), deny("admin:DrainNode"), deny("!s3:*"), deny("admin:CreateUser"),
            deny(on: "!arn:aws:s3:::a"),
            deny("*", when("Bool aws:SecureTransport false")),
        ] {
            #expect(try !caller(staff, all, denial).isAdministrator)
        }
        for (action, count) in [
            ("*", AdminAction.allCases.count), ("s3:*", 0), ("admin:GetStatus", 1),
        ] {
            admin.requester.sessionPolicy = try policy(.session, [allow(action)])
            #expect(rights(admin).count == count)
        }
    }

    @Test func `statements that would not mean what they say are refused`() {
        let cases: [(Policy.Kind, [String], String)] = [
            (.identity, [deny("admin:DrainNod")], "did you mean admin:DrainNode?"),
            (.identity, [allow("admin:SetBucketQuota", on: "arn:aws:s3:::pail")], "whole cluster"),
            (.identity, [allow("iam:*", on: nil)], "Resource is missing"),
            (.identity, [allow("*", to("*"))], "may have Principal"),
            (.identity, [allow("*", "'Sid': 'a'"), deny("*", "'Sid': 'a'")], "repeated"),
            (.trust, [allow("*", to("*"))], "has no Resource"),
            (.trust, [allow(on: nil)], "Principal is missing"),
            (.trust, [allow("sts:AsumeRole", on: nil, to("*"))], "did you mean sts:AssumeRole?"),
            (.trust, [allow(on: nil, to("*", type: "Federated"))], "oidc-provider"),
        ]
        for (kind, statements, reason) in cases {
            let error = #expect(throws: S3Error.self) { try policy(kind, statements) }
            #expect(error?.message.contains(reason) == true, "\(reason)")
        }
    }

    private func mayCall(
        _ caller: Authorizer, on user: String = "#alice:user/dev", keys: [String: [String]] = [:]
    ) -> Bool {
        caller.decide(
            serviceAction: "iam:TagUser", on: expanded("arn:aws:iam::" + user), keys: keys
        ).isAllowed
    }

    @Test(arguments: ["", "alice", "#alice", "*"])
    func `a resource names its account in any form`(account: String) throws {
        let own = "arn:aws:iam::\(account):user/${aws:username}"
        let dev = try caller(principal(of: "alice"), allow("IAM:tag*", on: own))
        #expect(
            mayCall(dev) && !mayCall(dev, on: "#alice:user/ops")
                && !mayCall(dev, on: "#bob:user/dev"))
        #expect(try !mayCall(caller(principal(of: "alice"), allow(on: "!" + own))))
    }

    @Test func `IAM needs a managing key or an identity policy`() throws {
        #expect(mayCall(key(of: "alice", manages: true)) && !mayCall(key(of: "bob", manages: true)))
        var restricted = key(of: "alice")
        restricted.requester.keyPolicy = try policy(.key, [allow()])
        #expect(!mayCall(restricted))
        #expect(
            try !mayCall(
                caller(principal(of: "alice"), allow(on: "arn:aws:s3:::*"), allow("!iam:*"))))
        for name in ["iam:PolicyARN", "aws:RequestTag/a", "aws:TagKeys", "aws:ResourceTag/a"] {
            let dev = try caller(
                principal(of: "alice"), allow("*", when("StringEquals \(name.lowercased()) x")))
            #expect(
                mayCall(dev, keys: [name: ["x"]]) && !mayCall(dev, keys: [name: ["y"]])
                    && !mayCall(dev))
        }
    }

    @Test func `only a Deny is an explicit denial`() throws {
        var dev = try caller(
            principal(of: "alice"), deny("kms:Decrypt", on: "arn:aws:kms:*:alice:key/a"))
        dev.requester.keyPolicy = try policy(.key, [allow("s3:*")])
        dev.requester.sessionPolicy = try policy(
            .session, [deny("kms:*", on: "arn:aws:kms:*:key/b")])
        let denied = ["a", "b", "c"].filter {
            dev.explicitDenial(
                serviceAction: "kms:Decrypt", on: expanded("arn:aws:kms:r:#alice:key/\($0)")) != nil
        }
        #expect(denied == ["a", "b"])
    }

    private func assumes(_ caller: Authorizer, _ trust: String...) throws -> Bool {
        caller.decide(
            assumingRole: expanded("arn:aws:iam::#alice:role/target"), of: "alice",
            trust: try policy(.trust, trust), keys: ["sts:ExternalId": ["7"]]
        ).isAllowed
    }

    @Test(arguments: ["alice", "bob"])
    func `assuming a role depends on its trust policy and the caller's rights`(account: String)
        throws
    {
        let (none, permitted) = (
            try caller(principal(of: account)),
            try caller(
                principal(of: account), allow("sts:AssumeRole", on: "arn:aws:iam::alice:role/t*"))
        )
        let callers = [
            key(of: account, manages: true), key(of: account), none, permitted,
            try caller(principal(of: account), deny()),
        ]
        let isOwn = account == "alice"
        for (name, expected) in [
            (account, [true, false, false, true, false]), ("*", [true, false, isOwn, true, false]),
            ("arn:aws:iam::#\(account):user/dev", [false, false, isOwn, true, false]),
            ("arn:aws:iam::\(account):user/DSTK1", [true, true, false, false, false]),
            ("carol", [false, false, false, false, false]),
        ] {
            #expect(
                try callers.map { try assumes($0, allow(on: nil, to(name))) } == expected, "\(name)"
            )
        }
        #expect(try !assumes(permitted, allow(on: nil, to("*")), deny(on: nil, to(account))))
        for id in ["7", "8"] {
            #expect(
                try assumes(
                    permitted,
                    allow(on: nil, to(account), when("StringEquals sts:ExternalId \(id)")))
                    == (id == "7"))
        }
    }

    @Test func `a web identity needs a trust in its provider`() throws {
        let provider = "idp.example/realm"
        func admits(_ trust: String...) throws -> Bool {
            try policy(.trust, trust).decide(
                webIdentityOf: provider, account: "alice", keys: [provider + ":sub": ["ci"]],
                context: PolicyContext(principal: .anonymous, now: WallTime(milliseconds: 0))
            ).isAllowed
        }
        let named = to("arn:aws:iam:::oidc-provider/" + provider, type: "Federated")
        #expect(try admits(allow(on: nil, named, when("StringEquals \(provider):sub ci"))))
        #expect(try !admits(allow(on: nil, named, when("StringEquals \(provider):sub cd"))))
        #expect(
            try !admits(
                allow(on: nil, named), deny(on: nil, to("*"), when("StringEquals jwt:sub ci"))))
        #expect(try !admits(allow("sts:AssumeRole", on: nil, named)))
        for other in [to("*"), to("alice"), named.replacing(":::", with: "::bob:")] {
            #expect(try !admits(allow(on: nil, other)))
        }
        #expect(
            try !assumes(caller(principal(.federated, of: "alice"), allow()), allow(on: nil, named))
        )
        let claims = allow(
            on: "arn:aws:s3:::${jwt:a}", when("StringEquals \(provider):b ${other.example:c}"))
        #expect(try policy(.identity, [claims]).claimNames(of: provider) == ["a", "b"])
    }
}
