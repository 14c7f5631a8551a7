package struct KeyRoutes: Sendable {
    package let list = AdminRoute<NoBody, AccessKeyList>(
        "GET /keys", .listIdentities, "List access keys")
    package let create = AdminRoute<NewAccessKey, CreatedAccessKey>(
        "POST /keys", .administer, "Create an unrestricted key of the built-in account")
    package let enable = AdminRoute<NoBody, NoBody>(
        "POST /keys/{id}/enable", .administer, "Enable a key")
    package let disable = AdminRoute<NoBody, NoBody>(
        "POST /keys/{id}/disable", .disableAccess, "Disable a key")
    package let setExpiry = AdminRoute<AccessKeyExpiry, NoBody>(
        "PUT /keys/{id}/expiry", .administer, "Set a key's expiry, counted from now")
    package let clearExpiry = AdminRoute<NoBody, NoBody>(
        "DELETE /keys/{id}/expiry", .administer, "Remove a key's expiry")
    package let delete = AdminRoute<NoBody, NoBody>(
        "DELETE /keys/{id}", .administer, "Delete a key")
    package let reseal = AdminRoute<NoBody, ResealedAccessKeys>(
        "POST /keys/reseal", .administer, "Re-encrypt secrets under the first CLUSTER_SECRET")
}

/// An access key without its secret.
package struct AccessKeyReport: Codable, Sendable, Equatable {
    package var id: String
    package var label: String
    package var isEnabled: Bool
    /// Milliseconds since 1970, UTC.
    package var createdMilliseconds: Int64
    /// `nil`: never.
    package var expiresMilliseconds: Int64?
    /// By the gateway's clock.
    package var isExpired = false
    /// The last request that it authenticated, to about a minute; `nil` if none is recorded.
    package var lastUsedMilliseconds: Int64?
    package var user = ""
    package var isUserDisabled = false
    package var hasPolicy = false
    /// The name of its IAM user; `nil` for an account key.
    package var iamUser: String?

    package init(id: String, label: String, isEnabled: Bool, createdMilliseconds: Int64) {
        self.id = id
        self.label = label
        self.isEnabled = isEnabled
        self.createdMilliseconds = createdMilliseconds
    }
}

package struct AccessKeyList: Codable, Sendable, Equatable {
    package var keys: [AccessKeyReport]

    package init(keys: [AccessKeyReport]) { self.keys = keys }
}

/// The request to create an access key.
package struct NewAccessKey: Codable, Sendable, Equatable {
    /// A description of 0 to 64 characters.
    package var label: String
    /// `nil`: it never expires.
    package var expiresSeconds: Int64?
    /// JSON text that narrows the key; only for ``UserRoutes/createKey``.
    package var policy: String?
    /// The name of an IAM user of the account; only for ``UserRoutes/createKey``.
    package var iamUser: String?

    package init(label: String, expiresSeconds: Int64? = nil, policy: String? = nil) {
        self.policy = policy
        self.label = label
        self.expiresSeconds = expiresSeconds
    }
}

/// A new expiry for an existing key, counted from now.
package struct AccessKeyExpiry: Codable, Sendable, Equatable {
    /// Up to 100 years.
    package static let secondsRange: ClosedRange<Int64> = 1...3_155_760_000

    package var expiresSeconds: Int64

    package init(expiresSeconds: Int64) { self.expiresSeconds = expiresSeconds }
}

/// A new access key. This is the only response that shows its secret.
package struct CreatedAccessKey: Codable, Sendable, Equatable {
    package var id: String
    package var secret: String
    /// `nil`: never.
    package var expiresMilliseconds: Int64?

    package init(id: String, secret: String) {
        self.id = id
        self.secret = secret
    }
}

/// The result of re-encrypting the keys' secrets under the current CLUSTER_SECRET.
package struct ResealedAccessKeys: Codable, Sendable, Equatable {
    /// The number that were re-encrypted. The others already used the current secret.
    package var count: Int
    /// Ids of the keys that no CLUSTER_SECRET of the gateway decrypts, and that it therefore
    /// refuses.
    package var unreadable: [String]

    package init(count: Int, unreadable: [String]) {
        self.count = count
        self.unreadable = unreadable
    }
}
