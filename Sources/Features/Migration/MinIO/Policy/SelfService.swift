/// The admin actions that MinIO's users may perform on themselves unless a policy denies it.
package enum SelfService: String, CaseIterable, Sendable {
    case getUser = "GetUser"
    case changeSecret = "CreateUser"
    case listKeys = "ListServiceAccounts"
    case createKey = "CreateServiceAccount"
    case deleteKey = "RemoveServiceAccount"

    /// What a translated policy denies instead.
    package var action: String {
        switch self {
        case .getUser: "iam:GetUser"
        case .changeSecret: "iam:ChangePassword"
        case .listKeys: "iam:ListAccessKeys"
        case .createKey: "iam:CreateAccessKey"
        case .deleteKey: "iam:DeleteAccessKey"
        }
    }

    package var isRead: Bool { self == .getUser || self == .listKeys }
}
