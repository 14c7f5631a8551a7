import Core
import Logging
import Synchronization

/// Verifies the tokens of one issuer, with its cached keys.
package final class IdentityProvider: Sendable {
    private struct State {
        var cache = KeyCache()
        /// The one fetch in flight. It outlives the request that caused it.
        var fetch: Task<Void, Never>?
    }

    let client: ProviderClient
    let redemptions = Atomic<Int>(0)
    private let clocks: any Clocks
    private let logger: Logger
    private let state = Mutex(State())

    init(client: ProviderClient, clocks: any Clocks, logger: Logger) {
        self.client = client
        self.clocks = clocks
        self.logger = logger
    }

    var issuer: Issuer { client.issuer }
    /// The error of the last fetch of its keys.
    package var failure: OIDCError? { state.withLock { $0.cache.failure } }
    private var cached: ProviderMetadata? {
        state.withLock { $0.cache.metadata(at: clocks.monotonic) }
    }

    /// The caller checks the audience, with ``WebIdentity/addressed(to:)``.
    package func verify(_ token: IdentityToken) async throws(OIDCError) -> WebIdentity {
        guard try await isAuthentic(token) else {
            throw .invalidToken("its signature matches no current key of \(issuer.url)")
        }
        return try token.identity(from: issuer, now: clocks.wall)
    }

    private func isAuthentic(_ token: IdentityToken) async throws(OIDCError) -> Bool {
        if let keys = cached?.keys {
            if await keys.verifies(token) { return true }
            if let id = token.keyID, keys.has(keyID: id) { return false }
        }
        return try await latest(for: .unknownKey).keys.verifies(token)
    }

    /// Fetches if the rate allows. Never waits for a provider that is known to be down.
    func latest(for demand: KeyCache.Demand) async throws(OIDCError) -> ProviderMetadata {
        if let failure { throw failure }
        await fetch { $0.admit(demand, at: $1) }?.value
        if let failure { throw failure }
        guard let cached else { throw issuer.unavailable("its keys are out of date") }
        return cached
    }

    @discardableResult
    func refreshIfDue() -> Task<Void, Never>? { fetch { $0.needsRefresh(at: $1) } }

    private func fetch(if isWanted: (inout KeyCache, MonotonicTime) -> Bool) -> Task<Void, Never>? {
        state.withLock { state in
            if state.fetch == nil, isWanted(&state.cache, clocks.monotonic) {
                state.fetch = Task { await self.load() }
            }
            return state.fetch
        }
    }

    private func load() async {
        let result: Result<ProviderMetadata, OIDCError>
        do {
            result = .success(try await client.metadata())
            if failure != nil {
                logger.notice("identity provider recovered", metadata: ["issuer": "\(issuer.url)"])
            }
        } catch {
            result = .failure(error)
            if failure == nil {
                logger.warning("identity provider is unavailable", metadata: ["error": "\(error)"])
            }
        }
        state.withLock {
            $0.cache.record(result, at: clocks.monotonic)
            $0.fetch = nil
        }
    }
}
