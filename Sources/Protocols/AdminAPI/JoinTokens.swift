package struct TokenRoutes: Sendable {
    package let list = AdminRoute<NoBody, JoinTokenList>(
        "GET /tokens", .listJoinTokens, "List join tokens")
    package let create = AdminRoute<NewJoinToken, CreatedJoinToken>(
        "POST /tokens", .administer, "Create a join token, which is shown once")
    package let revoke = AdminRoute<NoBody, NoBody>(
        "DELETE /tokens/{id}", .revokeJoinToken, "Revoke a join token, which stays listed")
}

/// A join token without its secret.
package struct JoinTokenReport: Codable, Sendable, Equatable {
    /// 16 hex digits, which are also part of the token.
    package var id: String
    /// `storage` or `gateway`.
    package var role: String
    package var label: String
    /// Milliseconds since 1970, UTC.
    package var createdMilliseconds: Int64
    package var expiresMilliseconds: Int64
    /// `valid`, `expired` or `revoked`.
    package var state: String

    package init(
        id: String, role: String, label: String, createdMilliseconds: Int64,
        expiresMilliseconds: Int64, state: String
    ) {
        self.id = id
        self.role = role
        self.label = label
        self.createdMilliseconds = createdMilliseconds
        self.expiresMilliseconds = expiresMilliseconds
        self.state = state
    }
}

package struct JoinTokenList: Codable, Sendable, Equatable {
    package var tokens: [JoinTokenReport]

    package init(tokens: [JoinTokenReport]) { self.tokens = tokens }
}

/// The request to create a join token.
package struct NewJoinToken: Codable, Sendable, Equatable {
    /// A minute to ten years.
    package static let secondsRange: ClosedRange<Int> = 60...10 * 366 * 86_400
    package static let rule: String =
        #"The body must be {"role": "storage" or "gateway", "expiresSeconds": "#
        + #"\#(secondsRange.lowerBound) to \#(secondsRange.upperBound), "label": TEXT}."#

    /// `storage` or `gateway`.
    package var role: String
    package var expiresSeconds: Int
    /// A description of 0 to 64 characters.
    package var label: String

    package init(role: String, expiresSeconds: Int, label: String) {
        self.role = role
        self.expiresSeconds = expiresSeconds
        self.label = label
    }
}

/// A new join token. This is the only response that shows it.
package struct CreatedJoinToken: Codable, Sendable, Equatable {
    package var id: String
    /// For `JOIN_TOKEN`.
    package var token: String
    package var expiresMilliseconds: Int64

    package init(id: String, token: String, expiresMilliseconds: Int64) {
        self.id = id
        self.token = token
        self.expiresMilliseconds = expiresMilliseconds
    }
}
