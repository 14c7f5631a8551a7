import Core

/// The credentials that the Security Token Service issues for a session.
package struct TemporaryCredentials: Sendable {
    package let accessKey: String
    package let secret: String
    package let token: String
    package let expires: WallTime

    package init(accessKey: String, secret: String, token: String, expires: WallTime) {
        self.accessKey = accessKey
        self.secret = secret
        self.token = token
        self.expires = expires
    }
}
