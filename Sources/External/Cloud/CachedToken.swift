import Core
import Synchronization

/// A bearer token and the time to refresh it. Its description omits the token.
struct BearerToken: Sendable, CustomStringConvertible, CustomDebugStringConvertible {
    let text: String
    let refreshAt: WallTime

    var description: String { "bearer token" }
    var debugDescription: String { description }

    /// - Parameter lifetime: The token's lifetime. It is refreshed ``CloudLimits/refreshBefore``
    ///   before it expires, or halfway through a lifetime of less than twice that.
    init?(_ text: String, lifetime: Duration, now: WallTime) {
        // The token becomes a header value, so it must not contain a line break.
        guard !text.isEmpty, text.utf8.count <= 16 << 10,
            text.utf8.allSatisfy({ $0 > 32 && $0 < 127 })
        else { return nil }
        self.text = text
        let use = lifetime - min(CloudLimits.refreshBefore, lifetime / 2)
        refreshAt = WallTime(
            milliseconds: now.milliseconds + Int64(clamping: use.wholeMilliseconds))
    }
}

/// Caches the latest token of each audience.
final class TokenCache: Sendable {
    private let tokens = Mutex<[String: BearerToken]>([:])

    func token(_ audience: String, now: WallTime) -> BearerToken? {
        guard let token = tokens.withLock({ $0[audience] }), now < token.refreshAt else {
            return nil
        }
        return token
    }

    /// The cache needs no limit: only a handful of audiences exist.
    func store(_ token: BearerToken, for audience: String) {
        tokens.withLock { $0[audience] = token }
    }

    func forget(_ audience: String) { tokens.withLock { $0[audience] = nil } }

    /// Forgets a token that was refused.
    func drop(_ token: BearerToken, of audience: String) {
        tokens.withLock { tokens in
            if tokens[audience]?.text == token.text { tokens[audience] = nil }
        }
    }
}
