import Core
import Foundation
import IAM
import Messages
import S3
import Testing

@testable import IAMAPI

struct IAMActionTests {
    let model: IAMModel
    let putSettings = "PutOpenIDConnectProviderSettings&\(ownProvider)&Settings="

    init() throws { model = try IAMModel() }

    @Test func `bad input is refused with the code that AWS has`() {
        model.refuses("CreateLoginProfile&UserName=ann", .invalidAction)
        model.refuses("CreateUser&UserName=ANN", .entityAlreadyExists)
        model.refuses("DeletePolicy&PolicyArn=\(builtIn)readonly")
        model.refuses("DetachUserPolicy&UserName=ann&\(ownPolicy)", .noSuchEntity)
        model.refuses("ListMFADevices&UserName=bob", .noSuchEntity)
        model.refuses("GetPolicy&PolicyArn=p", .invalidInput)
        model.refuses("UpdateAssumeRolePolicy&RoleName=r&PolicyDocument=", .malformedPolicyDocument)
        model.refuses(
            "CreatePolicy&PolicyName=q&PolicyDocument=\(trusting)", .malformedPolicyDocument)
        let extras = [
            "PermissionsBoundary=x", "UserName=b", "Tags.member.2.Key=a", "Path=%ff",
            "Tags.member.1.Key=a&Tags.member.2.Key=A",
        ]
        for extra in extras { model.refuses("CreateUser&UserName=a&\(extra)", .invalidInput) }
        let invalid = [
            "CreateUser", "CreateUser&UserName=a/b", "CreateUser&UserName=é",
            "CreateUser&UserName=DSTKA",
            "CreateUser&UserName=" + String(repeating: "a", count: 65),
            "CreateUser&UserName=a&Path=/a",
            "UpdateGroup&GroupName=g&NewPath=/*/", "TagUser&UserName=ann&Tags.member.1.Key=aws:a",
            "UpdateRole&RoleName=r&MaxSessionDuration=43201",
            "UpdateRole&RoleName=r&Description=%00",
            "ListUsers&MaxItems=0", "ListUsers&Marker=!", "ListPolicies&Scope=Mine",
        ]
        for form in invalid { model.refuses(form, .validationError) }
    }

    @Test func `an issuer uses https, except on loopback`() throws {
        for name in ["localhost:8080/a", "127.0.0.2", "[::1]:80/"] {
            #expect(try IAMSyntax.providerName(ofURL: "http://\(name)") == name)
        }
        let urls = [
            "http://idp.example", "http://127.0.0.1.example", "http://localhost@idp.example",
            "https://",
            "https://a.example?b", "https://a.example#b", "https://a.example:0", "a.example",
        ]
        for url in urls {
            model.refuses("CreateOpenIDConnectProvider&Url=\(url)", .validationError)
        }
    }

    @Test func `a URL is returned as Terraform compares it`() throws {
        model.manage(UserName.builtIn)
        try model.run("CreateOpenIDConnectProvider&Url=https://idp.example:8443")
        let get = "GetOpenIDConnectProvider&\(ownProvider)"
        #expect(try model.run(get).texts("Url") == ["idp.example"])
        #expect(try model.run("\(get):8443").texts("Url") == ["https://idp.example:8443"])
    }

    @Test func `an entity that is in use is not deleted`() throws {
        let (user, group, policy) = (
            "User&UserName=ann", "Group&GroupName=g", "Policy&\(ownPolicy)"
        )
        let member = "Group&GroupName=g&UserName=ann"
        let attached = "GroupPolicy&GroupName=g&\(ownPolicy)"
        let inline = "UserPolicy&UserName=ann&PolicyName=a"
        let mapping = #"{"claim": "a", "value": "b", "policies": ["p"], "groups": ["g"]}"#
        let uses: [(begin: String, end: String, held: [String])] = [
            ("AddUserTo\(member)", "RemoveUserFrom\(member)", [user, group]),
            ("Attach\(attached)", "Detach\(attached)", [group, policy]),
            ("Put\(inline)&PolicyDocument=\(reading)", "Delete\(inline)", [user]),
            ("CreateAccessKey&UserName=ann", "DeleteAccessKey&UserName=ann&AccessKeyId=K0", [user]),
            (#"\#(putSettings){"mappings": [\#(mapping)]}"#, "\(putSettings){}", [group, policy]),
            (
                "CreatePolicyVersion&\(ownPolicy)&PolicyDocument=\(reading)",
                "DeletePolicyVersion&\(ownPolicy)&VersionId=v2",
                [policy, "PolicyVersion&\(ownPolicy)&VersionId=v1"]
            ),
        ]
        for use in uses {
            try model.run(use.begin)
            for entity in use.held { model.refuses("Delete\(entity)", .deleteConflict) }
            try model.run(use.end)
        }
        for entity in [user, group, policy] {
            try model.run("Delete\(entity)")
            model.refuses("Get\(entity)", .noSuchEntity)
        }
    }

    @Test func `versions are limited, and their numbers are not reused`() throws {
        let create = "CreatePolicyVersion&\(ownPolicy)&PolicyDocument="
        for _ in 2...5 { try model.run(create + reading) }
        model.refuses(create + reading, .limitExceeded)
        try model.run("DeletePolicyVersion&\(ownPolicy)&VersionId=v5")
        let long = "arn:aws:s3:::" + String(repeating: "a", count: 6_144)
        model.refuses(create + policy(statement("Allow", "s3:*", on: long)), .limitExceeded)
        try model.run(create + reading + String(repeating: " ", count: 6_144))
        let ids = try model.run("ListPolicyVersions&\(ownPolicy)").texts("VersionId")
        #expect(ids == ["v6", "v4", "v3", "v2", "v1"])
    }

    @Test func `a tenant cannot use up the access keys of other tenants and administrators`() throws
    {
        for _ in 1..<IAMLimits.keysPerAccountMax { model.addKey(of: "acme") }
        try model.run("CreateAccessKey")
        model.refuses("CreateAccessKey&UserName=ann", .limitExceeded)
        model.manage("small")
        try model.run("CreateAccessKey")
        while model.keys.count < IAMLimits.selfServiceKeysMax { model.addKey(of: "others") }
        model.refuses("CreateAccessKey", .limitExceeded)
        model.manage(UserName.builtIn)
        try model.run("CreateAccessKey&Account=acme")
    }

    @Test func `groups are limited for a user and for an account`() throws {
        let groups = (1..<IAMLimits.countMax(of: .group)).map {
            IAMEntity(.group, named: "g\($0)", account: "acme", now: WallTime(milliseconds: 0))
        }
        model.directory.apply(IAMChange(put: groups), to: "acme")
        model.refuses("CreateGroup&GroupName=more", .limitExceeded)
        model.refuses("UpdateGroup&GroupName=g&NewGroupName=G1", .entityAlreadyExists)
        for number in 1...10 { try model.run("AddUserToGroup&UserName=ann&GroupName=g\(number)") }
        model.refuses("AddUserToGroup&UserName=ann&GroupName=g", .limitExceeded)
    }

    @Test func `a listing continues after a deleted item`() throws {
        for name in ["Bob", "ann-2", "cy"] { try model.run("CreateUser&UserName=\(name)") }
        let first = try model.run("ListUsers&MaxItems=2")
        try model.run("DeleteUser&UserName=ann-2")
        let marker = PercentCoding.encoded(first.texts("Marker").joined())
        let pages = first + (try model.run("ListUsers&MaxItems=2&Marker=\(marker)"))
        #expect(pages.texts("UserName") == ["ann", "ann-2", "Bob", "cy"])
        #expect(pages.texts("IsTruncated") == ["true", "false"])
    }

    @Test func `settings can be read and put back, without the secret`() throws {
        model.manage(UserName.builtIn)
        func stored() -> ProtoOIDCProvider {
            model.directory[account: UserName.builtIn].all(.provider)[0].provider
        }
        let json = """
            {"mappings": [{"claim": "a", "value": "b", "policies": ["readonly", "p"]}],
             "console": {"clientId": "c", "clientSecret": "hidden"}, "policyClaim": "policy"}
            """
        try model.run(putSettings + json)
        let before = stored()
        #expect(before.console.encryptedClientSecret == Data("neddih".utf8))
        try model.run("CreatePolicy&PolicyName=readonly&PolicyDocument=\(reading)")
        let read = try model.run("GetOpenIDConnectProviderSettings&\(ownProvider)")[0].text
        #expect(!read.contains("clientSecret"))
        try model.run(putSettings + read)
        #expect(stored() == before)
        try model.run(putSettings + #"{"console": {"clientId": "another"}}"#)
        #expect(stored().console.encryptedClientSecret.isEmpty)
        let invalid = [
            "{", "[]", #"{"console": {}}"#, #"{"console": {"clientId": "c", "secret": "s"}}"#,
            #"{"mappings": [{"claim": "a", "value": "b"}]}"#, #"{"caCertificates": "text"}"#,
        ]
        for text in invalid { model.refuses(putSettings + text, .invalidInput) }
    }

    @Test func `the reference lists exactly the actions`() throws {
        let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(4)
        let path = (root + ["docs/access/iam.md"]).joined(separator: "/")
        let sections = try String(contentsOfFile: path, encoding: .utf8).components(
            separatedBy: "\n## ")
        let table = try #require(sections.first { $0.hasPrefix("Actions") })
        let listed = table.split(separator: "\n").filter { $0.hasPrefix("| ") }.dropFirst()
            .flatMap { $0.split(separator: "|")[1].split { !$0.isLetter }.map(String.init) }
        #expect(Set(listed).symmetricDifference(IAMAction.byName.keys) == [])
    }
}
