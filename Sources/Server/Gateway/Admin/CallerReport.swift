import AdminAPI
import Core
import S3

extension CallerReport {
    /// The IAM actions that create an entity, with the resource type of each.
    private static let creations: KeyValuePairs = [
        "iam:CreateUser": "user", "iam:CreateGroup": "group", "iam:CreateRole": "role",
        "iam:CreatePolicy": "policy", "iam:CreateOpenIDConnectProvider": "oidc-provider",
    ]
    private static let listing = "iam:GetAccountAuthorizationDetails"

    init(account: String, _ authorizer: Authorizer) {
        self.init(account: account, isRoot: authorizer.requester.isRoot)
        let isAdministrator = authorizer.isAdministrator
        actions = AdminAction.allCases.filter {
            $0 == .administer ? isAdministrator : authorizer.decide($0).isAllowed
        }.map(\.name)
        if case .iam(let principal, _) = authorizer.context.principal { name = principal.name }
        if authorizer.decide(serviceAction: Self.listing, on: "*").isAllowed {
            actions.append(Self.listing)
        }
        guard isAdministrator || account != UserName.builtIn else { return }
        for (action, type) in Self.creations {
            let arn = "arn:aws:iam::\(AccountID.of(account)):\(type)/any-name"
            if isAdministrator || authorizer.decide(serviceAction: action, on: arn).isAllowed {
                actions.append(action)
            }
        }
    }
}
