import Core
import IAM
import S3
import Testing

@testable import IAMAPI

struct IAMAuthorizationTests {
    let model: IAMModel
    let root = UserName.builtIn
    let allOfIAM = statement("Allow", "iam:*")

    init() throws { model = try IAMModel() }

    /// One request for each action. Its values need not be valid, since authorization comes first.
    private func forms(where includes: (IAMAction) -> Bool = { _ in true }) -> [String] {
        IAMAction.byName.values.filter(includes).map { action in
            ([action.name] + action.required.map { $0 == "UserName" ? "UserName=ann" : $0 })
                .joined(separator: "&")
        }
    }

    @Test func `every action needs an Allow`() throws {
        try model.act(in: "acme", with: reading)
        for form in forms() { model.refuses(form) }
    }

    @Test func `no action reaches another account without cluster rights`() throws {
        for form in forms() { model.refuses("\(form)&Account=\(root)") }
        try model.act(in: root, with: policy(statement("Allow", "*")))
        for form in forms() { model.refuses("\(form)&Account=acme") }
        model.refuses("GetPolicy&PolicyArn=arn:aws:iam::acme:policy/p", .noSuchEntity)
    }

    @Test func `changes need every admin action, and reads only one`() throws {
        let nearly = policy(
            allOfIAM, statement("Allow", "admin:*"), statement("Deny", "admin:SetHold"))
        try model.act(in: root, with: nearly, isUnrestrictedKey: false)
        for form in forms(where: { !$0.isRead }) {
            model.refuses(form)
            model.refuses("\(form)&Account=acme")
        }
        try model.act(in: root, with: policy(statement("Allow", "admin:ListIdentities")))
        #expect(try model.run("ListUsers&Account=acme").texts("UserName") == ["ann"])
    }

    @Test func `a Deny binds an administrator`() throws {
        try model.act(
            in: root, with: policy(statement("Allow", "admin:*"), statement("Deny", "iam:Delete*")))
        try model.run("CreateUser&UserName=bob&Account=acme")
        model.refuses("DeleteUser&UserName=bob&Account=acme")
    }

    @Test func `a user of the built-in account rotates only its own keys`() throws {
        model.manage(root)
        try model.run("CreateUser&UserName=boss")
        try model.run("CreateAccessKey&UserName=boss")
        try model.act(in: root, with: policy(allOfIAM))
        try model.run("CreateAccessKey")
        try model.run("DeleteAccessKey&AccessKeyId=K1&UserName=ann")
        model.refuses("CreateAccessKey&UserName=boss")
        model.refuses("DeleteAccessKey&AccessKeyId=K0", .noSuchEntity)
        model.refuses("AttachUserPolicy&UserName=ann&PolicyArn=\(builtIn)administrator")
    }

    @Test func `users and roles do not reach account keys`() throws {
        try model.run("CreateAccessKey")
        model.addKey(of: "other")
        model.refuses("DeleteAccessKey&AccessKeyId=K1", .noSuchEntity)
        model.refuses("GetAccessKeyLastUsed&AccessKeyId=K1", .noSuchEntity)
        try model.act(in: "acme", with: policy(allOfIAM))
        model.refuses("DeleteAccessKey&AccessKeyId=K0&Account=acme", .noSuchEntity)
        model.refuses("CreateAccessKey&UserName=", .validationError)
        try model.act(in: "acme", with: policy(allOfIAM), isRole: true)
        model.refuses("CreateAccessKey&Account=acme", .validationError)
    }

    @Test func `the resource is the stored ARN, before and after a rename`() throws {
        let denial = statement("Deny", "iam:*", on: "arn:aws:iam::acme:user/staff/*")
        try model.act(in: "acme", with: policy(allOfIAM, denial))
        model.refuses("GetUser&UserName=ANN")
        model.refuses("UpdateUser&UserName=ann&NewPath=/")
        model.refuses("CreateUser&UserName=bob&Path=/staff/")
        try model.run("CreateUser&UserName=bob")
        model.refuses("UpdateUser&UserName=bob&NewPath=/staff/")
    }

    @Test func `conditions see the attached policy and tags in any spelling`() throws {
        try model.run("TagRole&RoleName=r&Tags.member.1.Key=team&Tags.member.1.Value=a")
        let document = policy(
            allOfIAM, statement("Deny", "iam:TagUser"),
            statement(
                "Deny", "iam:*", if: #""ArnEquals": {"iam:PolicyARN": "\#(builtIn)readwrite"}"#),
            statement("Deny", "iam:*", if: #""ForAnyValue:StringEquals": {"aws:TagKeys": "team"}"#),
            statement("Deny", "iam:Delete*", if: #""StringEquals": {"aws:ResourceTag/team": "a"}"#))
        try model.act(in: "acme", with: document)
        try model.run("AttachUserPolicy&UserName=ann&PolicyArn=\(builtIn)readonly")
        model.refuses("AttachUserPolicy&UserName=ann&PolicyArn=\(builtIn)READWRITE")
        model.refuses("UntagRole&RoleName=r&TagKeys.member.1=TEAM")
        model.refuses("DeleteRole&RoleName=r")
        model.refuses("CreateUser&UserName=bob&Tags.member.1.Key=a&Tags.member.1.Value=b")
    }

    @Test func `cluster policies and new issuers are only for the built-in account`() throws {
        let status = policy(statement("Allow", "admin:GetStatus"))
        let mapping = #"{"mappings": [{"claim": "a", "value": "b", "policies": ["viewer"]}]}"#
        let forms: [(String, S3ErrorCode)] = [
            ("AttachGroupPolicy&GroupName=g&PolicyArn=\(builtIn)administrator", .invalidInput),
            ("PutRolePolicy&RoleName=r&PolicyName=a&PolicyDocument=\(status)", .invalidInput),
            ("CreatePolicyVersion&\(ownPolicy)&PolicyDocument=\(status)", .invalidInput),
            ("PutOpenIDConnectProviderSettings&\(ownProvider)&Settings=\(mapping)", .invalidInput),
            (
                "PutOpenIDConnectProviderSettings&\(ownProvider)&Settings="
                    + #"{"jwksUrl": "https://keys.example"}"#, .invalidInput
            ),
            ("CreateOpenIDConnectProvider&Url=https://other.example", .accessDenied),
        ]
        for (form, code) in forms { model.refuses(form, code) }
        model.manage(root)
        for (form, _) in forms { try model.run(form) }
    }
}
