package struct PermissionRoutes: Sendable {
    package let show = AdminRoute<NoBody, CallerReport>(
        "GET /permissions", nil, "Describe the caller")
    package let check = AdminRoute<PermissionQuery, PermissionResults>(
        "POST /permissions", nil, "Check what the caller may do in a bucket", bodyBytesMax: 1 << 20)
}

/// Who the caller is, and which pages the console offers it.
package struct CallerReport: Codable, Sendable {
    package let account: String
    package let isRoot: Bool
    /// Of an IAM principal.
    package var name: String?
    package var actions: [String] = []

    package init(account: String, isRoot: Bool) { (self.account, self.isRoot) = (account, isRoot) }
}

package struct PermissionQuery: Decodable, Sendable {
    /// One action, with the parts of its request that a client chooses. The caller, its address
    /// and the time are always the real ones.
    package struct Check: Decodable, Sendable {
        package let action: String
        package let key: String?
        package let versionId: String?
        /// Percent-encoded, as in a URL.
        package let query: String?
        package let headers: [String: String]?
    }

    package let bucket: String
    /// The bucket is yet to be created, so only the policies of the caller apply.
    package let isNew: Bool?
    package let checks: [Check]
}

package struct PermissionResults: Codable, Sendable {
    /// For each check.
    package let allowed: [Bool]

    package init(allowed: [Bool]) { self.allowed = allowed }
}
