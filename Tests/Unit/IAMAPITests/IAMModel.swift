import Core
import Foundation
import IAM
import Messages
import S3
import Testing

@testable import IAMAPI

func policy(_ statements: String...) -> String {
    #"{"Version": "2012-10-17", "Statement": [\#(statements.joined(separator: ","))]}"#
}

func statement(
    _ effect: String, _ action: String, on resource: String = "*", if test: String? = nil
) -> String {
    let condition = test.map { #", "Condition": {\#($0)}"# } ?? ""
    return
        #"{"Effect": "\#(effect)", "Action": "\#(action)", "Resource": "\#(resource)"\#(condition)}"#
}

let reading = policy(statement("Allow", "s3:GetObject"))
let trusting = policy(
    #"{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}"#)
let builtIn = "arn:aws:iam::aws:policy/"
let ownPolicy = "PolicyArn=arn:aws:iam:::policy/p"
let ownProvider = "OpenIDConnectProviderArn=arn:aws:iam:::oidc-provider/idp.example"

/// Runs requests as a gateway does, on a directory in memory. The built-in account and `acme` each
/// begin with the user `ann`, the group `g`, the role `r`, the policy `p` and a provider.
final class IAMModel {
    private static let now = WallTime(milliseconds: 1_800_000_000_000)
    var directory = IAMDirectory()
    var keys: [String: ProtoAccessKey] = [:]
    private var caller = IAMModel.manager(of: UserName.builtIn)

    /// The first caller is a key that manages `acme`.
    init() throws {
        for account in [UserName.builtIn, "acme"] {
            manage(account)
            try run("CreateUser&UserName=ann&Path=/staff/")
            try run("CreateGroup&GroupName=g")
            try run("CreateRole&RoleName=r&AssumeRolePolicyDocument=\(trusting)")
            try run("CreatePolicy&PolicyName=p&PolicyDocument=\(reading)")
            try run("CreateOpenIDConnectProvider&Url=https://idp.example")
        }
    }

    private static func manager(of account: String) -> IAMCaller {
        var requester = Requester(user: account)
        (requester.managesAccount, requester.isRoot) = (true, account == UserName.builtIn)
        let context = PolicyContext(principal: .user(name: account, accessKeyID: "K"), now: now)
        return IAMCaller(
            account: account, user: nil, managesAccount: true, isUnrestrictedKey: true,
            authorizer: Authorizer(
                requester: requester, context: context, blocksPublicAccess: false))
    }

    func manage(_ account: String) { caller = Self.manager(of: account) }

    /// As `ann`, or as a session of `r`.
    func act(
        in account: String, with document: String, isUnrestrictedKey: Bool = true,
        isRole: Bool = false
    ) throws {
        let entity = directory[account: account].all(isRole ? .role : .user)[0]
        var requester = Requester(user: account)
        let parsed = try Policy(Array(document.utf8), kind: .identity)
        requester.identityPolicies = IdentityPolicies([("the test's policy", parsed)])
        let principal = IAMPrincipal(
            kind: isRole ? .role : .user, account: account, id: entity.id, name: entity.name,
            path: entity.path)
        let context = PolicyContext(principal: .iam(principal, accessKeyID: "K"), now: Self.now)
        caller = IAMCaller(
            account: account, user: isRole ? nil : entity.id, managesAccount: false,
            isUnrestrictedKey: isUnrestrictedKey && !isRole,
            authorizer: Authorizer(
                requester: requester, context: context, blocksPublicAccess: false))
    }

    /// Keys get the ids `K0`, `K1` and so on.
    @discardableResult
    func run(_ form: String) throws(S3Error) -> [IAMField] {
        let body = Array("Version=2010-05-08&Action=\(form)".utf8)
        let request = try IAMRequest(query: try S3Query(""), body: body)
        let account = request.account ?? caller.account
        var call = IAMCall(request, by: caller, in: account, of: directory, now: Self.now) {
            secret, _ in
            Data(secret.utf8.reversed())
        }
        call.keys = keys
        if let refusal = call.authorize().refusal { throw refusal }
        let outcome = try call.run()
        if request.action.isRead { #expect(outcome.change.isEmpty && outcome.keyChange == nil) }
        directory.apply(outcome.change, to: account)
        switch outcome.keyChange {
        case .create(let user): addKey(of: account, user: user?.id ?? "")
        case .setEnabled(let id, let isEnabled): keys[id]?.isEnabled = isEnabled
        case .delete(let id): keys[id] = nil
        case nil: break
        }
        return outcome.result ?? []
    }

    func addKey(of account: String, user: String = "") {
        var key = ProtoAccessKey()
        (key.id, key.user, key.iamUser) = ("K\(keys.count)", account, user)
        keys[key.id] = key
    }

    func refuses(
        _ form: String, _ code: S3ErrorCode = .accessDenied,
        at place: SourceLocation = #_sourceLocation
    ) {
        var refusal: S3Error?
        do { try run(form) } catch { refusal = error }
        #expect(
            refusal?.code == code, "\(form.prefix(200)): \(refusal?.message ?? "")",
            sourceLocation: place)
    }
}

extension [IAMField] {
    /// Of the elements with that name, at any depth.
    func texts(_ name: String) -> [String] {
        flatMap { $0.name == name ? [$0.text] : $0.children.texts(name) }
    }
}
