package struct LimitRoutes: Sendable {
    package let show = AdminRoute<NoBody, UserReport>(
        "GET /users/{name}/limits", .getAccountLimits, "Show an account's limits and usage")
    package let set = AdminRoute<AccountLimits, UserReport>(
        "PUT /users/{name}/limits", .setAccountLimits, "Replace all limits of an account")
}

/// The limits of an account, for the whole cluster; `nil` for none.
package struct AccountLimits: Codable, Sendable, Equatable {
    /// Of all its buckets, as ``BucketQuota/bytes`` counts them.
    package var bytes: UInt64?
    package var requestsPerSecond: UInt64?
    /// Of uploads, downloads and copies together.
    package var bytesPerSecond: UInt64?

    package init(
        bytes: UInt64? = nil, requestsPerSecond: UInt64? = nil, bytesPerSecond: UInt64? = nil
    ) {
        self.bytes = bytes
        self.requestsPerSecond = requestsPerSecond
        self.bytesPerSecond = bytesPerSecond
    }
}

/// `nil` keeps a limit, and `.some(nil)` removes it.
package struct AccountLimitsChange: Sendable, Equatable {
    package var bytes: UInt64??
    package var requestsPerSecond: UInt64??
    package var bytesPerSecond: UInt64??

    package init() {}

    package func applied(to limits: AccountLimits) -> AccountLimits {
        var limits = limits
        if let bytes { limits.bytes = bytes }
        if let requestsPerSecond { limits.requestsPerSecond = requestsPerSecond }
        if let bytesPerSecond { limits.bytesPerSecond = bytesPerSecond }
        return limits
    }
}
