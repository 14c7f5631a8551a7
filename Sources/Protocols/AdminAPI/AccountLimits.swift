extension AdminPaths {
    /// `GET` returns a ``UserReport`` with its usage. `PUT` takes ``AccountLimits``, and returns
    /// the same.
    package static func limits(ofUser name: String) -> String { user(name) + "/limits" }

    package static let usersWithUsage = users + "?usage=true"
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
