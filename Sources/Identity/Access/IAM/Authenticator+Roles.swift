import Core
import Foundation
import Messages
import S3

/// Sessions of roles and of federated users.
extension Authenticator {
    /// Credentials for a session that the caller has authorized.
    ///
    /// - Parameter source: The signer of the request; `nil` for a web identity. The session ends
    ///   with that signer's key or provider, and does not outlast its credentials.
    package func issue(
        _ session: ProtoRoleSession, from source: Identity?
    ) throws(S3Error) -> TemporaryCredentials {
        guard let clusterKey = keys.secretEncryptionKeys().first else {
            throw S3Error(.serviceUnavailable, "The gateway has no key to issue sessions with yet.")
        }
        var session = session
        session.issuedMs = clocks.wall.milliseconds
        session.accountGeneration = try generation(of: session.account)
        if let source { try bind(&session, to: source) }
        let token = try RoleToken(session, clusterKey: clusterKey, random: .system)
        return TemporaryCredentials(
            accessKey: token.accessKey, secret: token.secret(clusterKey: clusterKey),
            token: token.text, expires: WallTime(milliseconds: session.expiresMs))
    }

    private func bind(_ session: inout ProtoRoleSession, to source: Identity) throws(S3Error) {
        try checkStillValid(source)
        if let end = source.session?.expires {
            session.expiresMs = min(session.expiresMs, end.milliseconds)
        }
        if let first = source.session?.role {
            (session.sourceKey, session.sourceCheck) = (first.sourceKey, first.sourceCheck)
            session.sourceGeneration = first.sourceGeneration
            (session.provider, session.subject) = (first.provider, first.subject)
            session.providerAccount =
                first.providerAccount.isEmpty ? first.account : first.providerAccount
            return
        }
        let key = try entry(source.keyID)
        session.sourceKey = source.keyID
        session.sourceGeneration = key.sessionGeneration
        session.sourceCheck = Self.sourceCheck(secret: key.secret)
        if key.expiresMilliseconds != 0 {
            session.expiresMs = min(session.expiresMs, key.expiresMilliseconds)
        }
    }

    /// A fingerprint that distinguishes a key from a later one with the same id, such as the root
    /// key after a rotation.
    static func sourceCheck(secret: String) -> Data {
        Data(HMACSHA256.of("dstorage role session source".utf8, key: Array(secret.utf8)).prefix(16))
    }

    /// Checks that a session's accounts are still enabled. Its role and its provider are checked
    /// when its rights are looked up.
    func checkAccounts(of session: ProtoRoleSession) throws(S3Error) {
        if !session.providerAccount.isEmpty { _ = try generation(of: session.providerAccount) }
        guard try generation(of: session.account) == session.accountGeneration else {
            throw S3Error(
                .accessDenied, "These temporary credentials ended when their account was disabled.",
                reason: .sessionRevoked)
        }
    }

    private func generation(of account: String) throws(S3Error) -> UInt32 {
        guard let generation = keys.sessionGeneration(ofAccount: account) else {
            throw S3Error(
                .accessDenied, "The account of this session is disabled or deleted.",
                reason: .userDisabled)
        }
        return generation
    }
}
