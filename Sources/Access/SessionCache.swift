import Core
import S3
import Synchronization

/// Session tokens that were decrypted, so that a session's policy is not compiled per request. It
/// decides nothing: the parent key and the expiry are checked every time.
final class SessionCache: Sendable {
    struct Entry: Sendable {
        let accessKey: String
        package let secret: String
        let parentKey: String
        let parentSecret: String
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
    ) throws(S3Error) -> (Entry, AccessKeys.Entry) {
        if let entry = state.withLock({ $0.entries[text] }), entry.accessKey == accessKey,
            let parent = keys.entry(entry.parentKey), parent.secret == entry.parentSecret
        {
            return (entry, parent)
        }
        guard let token = SessionToken(text), token.accessKey == accessKey else {
            throw S3Error(.invalidToken)
        }
        guard let parent = keys.entry(token.parentKey) else {
            throw S3Error(.invalidAccessKeyID, details: [("AWSAccessKeyId", accessKey)])
        }
        let entry = try Self.open(token, parentSecret: parent.secret)
        let bytes =
            AccessLimits.sessionEntryBytes + text.utf8.count
            + (entry.session.policy?.memoryBytes ?? 0)
        state.withLock { state in
            if state.bytes + bytes > AccessLimits.sessionCacheBytes { state = State() }
            state.entries[text] = entry
            state.bytes += bytes
        }
        return (entry, parent)
    }

    private static func open(_ token: SessionToken, parentSecret: String) throws(S3Error) -> Entry {
        guard let content = token.open(parentSecret: parentSecret) else {
            throw S3Error(.invalidToken)
        }
        var policy: Policy?
        if !content.policy.isEmpty {
            do {
                policy = try Policy(content.policy, kind: .session)
            } catch {
                throw S3Error(.accessDenied, "This gateway cannot evaluate the session policy.")
            }
        }
        return Entry(
            accessKey: token.accessKey, secret: token.secret(parentSecret: parentSecret),
            parentKey: token.parentKey, parentSecret: parentSecret,
            session: .init(
                policy: policy, issued: content.issued, expires: content.expires,
                generation: content.generation))
    }
}
