package struct PolicyRoutes: Sendable {
    package let explain = AdminRoute<PolicyExplainRequest, PolicyExplanation>(
        "POST /policy/explain", .explainPolicy, "Explain an access decision")
}

/// An action to decide without performing it. Without a caller, it is anonymous.
package struct PolicyExplainRequest: Codable, Sendable, Equatable {
    /// Such as `s3:GetObject`.
    package var action: String
    /// `BUCKET`, `BUCKET/KEY` or an ARN; `nil` for `s3:ListAllMyBuckets` and admin actions.
    package var resource: String?
    /// An account. Without `iamUser` or `role`, the caller is its key that has no policy.
    package var user: String?
    package var accessKey: String?
    package var iamUser: String?
    package var role: String?
    /// With `role`.
    package var sessionName: String?
    /// JSON text.
    package var sessionPolicy: String?
    /// Values of condition keys.
    package var conditions: [String: String]?

    package init(action: String, resource: String?) {
        self.action = action
        self.resource = resource
    }
}

package struct PolicyExplanation: Codable, Sendable, Equatable {
    package struct Statement: Codable, Sendable, Equatable {
        /// `key`, `session`, `bucket`, `trust`, or such as `policy readonly of group dev`.
        package var policy: String
        /// `Statement[1] (KeepLogs)`
        package var statement: String
        /// `Allow` or `Deny`.
        package var effect: String
        /// Why it does not apply; `nil` if it does.
        package var mismatch: String?

        package init(policy: String, statement: String, effect: String, mismatch: String?) {
            self.policy = policy
            self.statement = statement
            self.effect = effect
            self.mismatch = mismatch
        }
    }

    package var action: String
    /// The ARN.
    package var resource: String
    /// `nil` if anonymous.
    package var user: String?
    /// The ARN of an IAM principal.
    package var principal: String?
    package var isAllowed: Bool
    /// As in the audit log.
    package var reason: String
    /// Of every policy that concerns the request.
    package var statements: [Statement] = []
    package var notes: [String] = []

    package init(action: String, resource: String, user: String?, isAllowed: Bool, reason: String) {
        self.action = action
        self.resource = resource
        self.user = user
        self.isAllowed = isAllowed
        self.reason = reason
    }
}
