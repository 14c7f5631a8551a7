import Core
import Messages
import S3
import Synchronization

/// Session tokens that were decrypted, so that a session's policy is not compiled per request. It
/// decides nothing: the parent key and the expiry are checked every time.
final class SessionCache: Sendable {
    struct Entry: Sendable {
        let accessKey: String
        package let secret: String
        /// Empty for a web identity, whose `parentSecret` is `nil`.
        let parentKey: String
        let parentSecret: String?
        /// The key that a role's token is encrypted under.
        var clusterKey: [UInt8]?
        let session: Authenticator.Identity.Session
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var bytes = 0
    }

    private let state = Mutex(State())

    /// - Parameter accessKey: The id that the request names.
    /// - Returns: The credentials of a token, and its parent key as it is now.
    /// - Throws: `InvalidToken`; `InvalidAccessKeyId` if the parent key is gone.
    func resolve(
        _ text: String, accessKey: String, in keys: AccessKeys
    ) throws(S3Error) -> (Entry, AccessKeys.Entry?) {
        if let entry = state.withLock({ $0.entries[text] }), entry.accessKey == accessKey,
            case let parent = keys.entry(entry.parentKey), parent?.secret == entry.parentSecret,
            entry.clusterKey.map({ keys.secretEncryptionKeys().contains($0) }) != false
        {
            return (entry, parent)
        }
        let (entry, parent): (Entry, AccessKeys.Entry?)
        if let token = SessionToken(text), token.accessKey == accessKey {
            let key = try Self.parent(token.parentKey, of: accessKey, in: keys)
            (entry, parent) = (try Self.decrypt(token, parentSecret: key.secret), key)
        } else if let token = RoleToken(text), token.accessKey == accessKey {
            (entry, parent) = try Self.decrypt(token, with: keys)
        } else {
            throw S3Error(.invalidToken)
        }
        let bytes =
            AccessLimits.sessionEntryBytes + 2 * text.utf8.count
            + (entry.session.policy?.memoryBytes ?? 0)
        state.withLock { state in
            if state.bytes + bytes > AccessLimits.sessionCacheBytes { state = State() }
            state.entries[text] = entry
            state.bytes += bytes
        }
        return (entry, parent)
    }

    private static func parent(
        _ id: String, of accessKey: String, in keys: AccessKeys
    ) throws(S3Error) -> AccessKeys.Entry {
        guard let parent = keys.entry(id) else {
            throw S3Error(.invalidAccessKeyID, details: [("AWSAccessKeyId", accessKey)])
        }
        return parent
    }

    private static func decrypt(
        _ token: RoleToken, with keys: AccessKeys
    ) throws(S3Error) -> (Entry, AccessKeys.Entry?) {
        for clusterKey in keys.secretEncryptionKeys() {
            guard let role = token.decrypt(clusterKey: clusterKey) else { continue }
            let source =
                role.sourceKey.isEmpty
                ? nil : try parent(role.sourceKey, of: token.accessKey, in: keys)
            if let source, Authenticator.sourceCheck(secret: source.secret) != role.sourceCheck {
                break
            }
            let session = Authenticator.Identity.Session(
                policy: try policy(Array(role.policy)),
                issued: WallTime(milliseconds: role.issuedMs),
                expires: WallTime(milliseconds: role.expiresMs), generation: role.sourceGeneration,
                subject: .session(role))
            let entry = Entry(
                accessKey: token.accessKey, secret: token.secret(clusterKey: clusterKey),
                parentKey: role.sourceKey, parentSecret: source?.secret, clusterKey: clusterKey,
                session: session)
            return (entry, source)
        }
        throw S3Error(.invalidToken)
    }

    private static func policy(_ document: [UInt8]) throws(S3Error) -> Policy? {
        if document.isEmpty { return nil }
        do {
            return try Policy(document, kind: .session)
        } catch {
            throw S3Error(.accessDenied, "This gateway cannot evaluate the session policy.")
        }
    }

    private static func decrypt(_ token: SessionToken, parentSecret: String) throws(S3Error)
        -> Entry
    {
        guard let content = token.decrypt(parentSecret: parentSecret) else {
            throw S3Error(.invalidToken)
        }
        return Entry(
            accessKey: token.accessKey, secret: token.secret(parentSecret: parentSecret),
            parentKey: token.parentKey, parentSecret: parentSecret,
            session: .init(
                policy: try policy(content.policy), issued: content.issued,
                expires: content.expires,
                generation: content.generation))
    }
}
