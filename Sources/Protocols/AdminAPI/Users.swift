package struct UserRoutes: Sendable {
    package let list = AdminRoute<NoBody, UserList>(
        "GET /users", .listIdentities, "List accounts", query: [.text("usage")])
    package let create = AdminRoute<NewUser, UserReport>(
        "POST /users", .administer, "Create an account")
    package let enable = AdminRoute<NoBody, NoBody>(
        "POST /users/{name}/enable", .administer, "Enable an account")
    package let disable = AdminRoute<NoBody, NoBody>(
        "POST /users/{name}/disable", .disableAccess, "Disable an account")
    package let delete = AdminRoute<NoBody, NoBody>(
        "DELETE /users/{name}", .administer, "Delete an account that owns no bucket, with its keys")
    package let createKey = AdminRoute<NewAccessKey, CreatedAccessKey>(
        "POST /users/{name}/keys", .administer, "Create a key of an account or an IAM user")
    package let keyPolicy = AdminRoute<NoBody, AccessKeyPolicy>(
        "GET /keys/{id}/policy", .listIdentities, "Show a key's policy")
}

package struct NewUser: Codable, Sendable, Equatable {
    package var name: String
    package var email: String?
    /// Accepts the name of a deleted user.
    package var reuseName: Bool?

    package init(name: String, email: String?, reuseName: Bool?) {
        self.name = name
        self.email = email
        self.reuseName = reuseName
    }
}

package struct UserReport: Codable, Sendable, Equatable {
    package var name: String
    package var email: String?
    /// The 12 digits in its ARNs.
    package var accountId = ""
    package var isEnabled: Bool
    /// Milliseconds since 1970, UTC; `nil` for the built-in user.
    package var createdMilliseconds: Int64?
    /// Without the root key.
    package var keyCount = 0
    package var bucketCount = 0
    /// Absent in the response that creates the account.
    package var limits: AccountLimits?
    /// What ``AccountLimits/bytes`` limits; `nil` unless it was asked for and could be read.
    package var storedBytes: UInt64?

    package init(name: String, email: String?, isEnabled: Bool, createdMilliseconds: Int64?) {
        self.name = name
        self.email = email
        self.isEnabled = isEnabled
        self.createdMilliseconds = createdMilliseconds
    }
}

package struct UserList: Codable, Sendable, Equatable {
    /// By name, the built-in user included.
    package var users: [UserReport]

    package init(users: [UserReport]) { self.users = users }
}

package struct AccessKeyPolicy: Codable, Sendable, Equatable {
    /// The JSON text that the key was created with; `nil` if it has no policy.
    package var policy: String?

    package init(policy: String?) { self.policy = policy }
}
