import Core
import Foundation
import IAM
import IAMAPI
import S3

let iamTargets = [FuzzTarget(name: "iam-api", runCount: 1_500, seeds: iamSeeds, run: feedIAM)]

private func iamSeeds() -> [[UInt8]] {
    let document = #"{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}"#
    let provider = "OpenIDConnectProviderArn=arn:aws:iam:::oidc-provider/a.example"
    let settings = #"{"mappings":[{"claim":"a","value":"b","policies":["viewer"]}]}"#
    return [
        """
        CreateUser&UserName=a&Path=/b/&Tags.member.1.Key=c&Tags.member.1.Value=d
        UpdateUser&UserName=A&NewUserName=b
        GetAccountAuthorizationDetails&Filter.member.1=User&MaxItems=1&Marker=MA%3D%3D
        """,
        """
        CreatePolicy&PolicyName=p&Description=text&PolicyDocument=\(document)
        GetPolicyVersion&PolicyArn=arn:aws:iam:::policy/p&VersionId=v1
        """,
        """
        CreateOpenIDConnectProvider&Url=https://a.example&ClientIDList.member.1=a
        PutOpenIDConnectProviderSettings&\(provider)&Settings=\(settings)
        GetOpenIDConnectProviderSettings&\(provider)
        """,
    ].map { Array($0.utf8) }
}

/// Each line is a request of the root key.
private func feedIAM(_ input: [UInt8]) {
    let (account, now) = (UserName.builtIn, WallTime(milliseconds: 0))
    var requester = Requester(user: account)
    requester.isRoot = true
    let context = PolicyContext(principal: .user(name: account, accessKeyID: "K"), now: now)
    let caller = IAMCaller(
        account: account, user: nil, managesAccount: true, isUnrestrictedKey: true,
        authorizer: Authorizer(requester: requester, context: context, blocksPublicAccess: false))
    var directory = IAMDirectory()
    for line in input.split(separator: UInt8(ascii: "\n")).prefix(8) {
        let body = Array("Version=2010-05-08&Action=".utf8) + line
        guard let request = try? IAMRequest(query: S3Query(""), body: body) else { continue }
        let call = IAMCall(request, by: caller, in: account, of: directory, now: now) { secret, _ in
            Data(secret.utf8)
        }
        check(call.authorize().refusal == nil, "the root key is refused")
        guard let outcome = try? call.run() else { continue }
        check(outcome.change.isEmpty || !request.action.isRead, "a read changes entities")
        directory.apply(outcome.change, to: account)
        let response = request.action.response(outcome.result, requestID: "1")
        check((try? XMLReader.read(response)) != nil, "the response is not XML")
    }
}
