import Core
import Logging
import NodeConfiguration
import NodeSettings
import Synchronization

/// The cluster's record of join tokens, as the system range's leader has it.
protocol TokenRegistry: Sendable {
    var leadsSystemRange: Bool { get }
    /// - Returns: `nil` for a token that the cluster does not accept, whatever the time.
    func expiry(of token: JoinToken) async throws -> WallTime?
    func createJoinToken(for role: NodeRole, expiry: WallTime) async throws -> JoinToken
}

/// Keeps a valid join token for one role in a secret store, while this coordinator leads.
///
/// The store is the only state, so any leader can continue. A token is registered before it is
/// written, and the previous one stays valid until it expires.
final class TokenPublisher: Sendable {
    /// Between two checks of the published token against the catalogue, which detect a revocation.
    static let checkPause = Duration.seconds(2)
    /// Between two reads of the store, which cost money.
    static let readMilliseconds: UInt64 = 60_000
    static let retryPauseMax = Duration.seconds(60)

    /// What one leader remembers between rounds.
    struct Memory {
        /// Reused after a failed write, so that failures do not fill the catalogue with tokens.
        var token: JoinToken?
        /// Until when ``token`` is trusted to be in the store.
        var storedUntil: UInt64 = 0
    }

    private let role: NodeRole
    private let store: any TokenStore
    private let lifetimeMilliseconds: Int64
    private let clocks: any Clocks
    private let logger: Logger
    private let failure = Mutex<String?>(nil)

    init(
        role: NodeRole, store: any TokenStore, lifetime: Duration, clocks: any Clocks,
        logger: Logger
    ) {
        self.role = role
        self.store = store
        lifetimeMilliseconds = Int64(lifetime.wholeMilliseconds)
        self.clocks = clocks
        self.logger = logger
    }

    /// One for each of `STORAGE_TOKEN_TARGET` and `GATEWAY_TOKEN_TARGET` that is set.
    static func all(of base: NodeBase) -> [TokenPublisher] {
        let settings = base.configuration.tokenStore
        return settings.targets.sorted { $0.key.rawValue < $1.key.rawValue }.map {
            TokenPublisher(
                role: $0, store: TokenSecret(reference: $1, base: base),
                lifetime: base.configuration.settings[.node.joinTokenLifetime], clocks: base.clocks,
                logger: base.logger)
        }
    }

    /// Until cancelled.
    static func run(_ publishers: [TokenPublisher], _ registry: any TokenRegistry) async {
        await withDiscardingTaskGroup { group in
            for publisher in publishers { group.addTask { await publisher.run(registry) } }
        }
    }

    /// For the node's heartbeats, and so for `dstnode status`.
    var problem: String? {
        failure.withLock { $0 }.map { "cannot publish the \(role.rawValue) join token: \($0)" }
    }

    private func run(_ registry: any TokenRegistry) async {
        var memory = Memory()
        let backoff = Backoff(from: Self.checkPause, to: Self.retryPauseMax)
        var failures = 0
        while !Task.isCancelled {
            do {
                if registry.leadsSystemRange {
                    try await reconcile(registry, &memory)
                } else {
                    memory.storedUntil = 0
                }
                failures = 0
                failure.withLock { $0 = nil }
            } catch {
                failures += 1
                // A single failure is usually an election.
                if failures > 1, !Task.isCancelled { report(error) }
            }
            try? await clocks.sleep(for: backoff.delay(afterRetries: failures - 1))
        }
    }

    private func report(_ error: any Error) {
        guard failure.withLock({ exchange(&$0, with: "\(error)") }) == nil else { return }
        logger.warning(
            "cannot publish a join token; retrying",
            metadata: ["role": "\(role.rawValue)", "secret": "\(store)", "error": "\(error)"])
    }

    /// One round: replaces the stored token unless it is valid for half a lifetime more.
    func reconcile(_ registry: any TokenRegistry, _ memory: inout Memory) async throws {
        let now = clocks.monotonic.milliseconds
        let held = try await fresh(memory.token, registry)
        if held != nil, now < memory.storedUntil { return }
        memory.storedUntil = 0
        let text = try await store.read() ?? ""
        if let stored = try await fresh(JoinToken(text), registry) {
            memory = Memory(token: stored, storedUntil: now + Self.readMilliseconds)
            return
        }
        guard !Self.looksLikeKey(text) else {
            throw TokenStoreError(
                description: "\(store) seems to hold a key, which is not overwritten; name "
                    + "another secret, or set this one to 'pending'")
        }
        let expiry = WallTime(milliseconds: clocks.wall.milliseconds + lifetimeMilliseconds)
        let token =
            if let held { held } else {
                try await registry.createJoinToken(for: role, expiry: expiry)
            }
        memory.token = token
        try await store.write(token)
        memory.storedUntil = now + Self.readMilliseconds
        logger.notice(
            "join token published",
            metadata: [
                "role": "\(role.rawValue)", "token": "\(Hex.encode(token.id))",
                "secret": "\(store)",
            ])
    }

    /// - Returns: `token` if it needs no renewal.
    private func fresh(_ token: JoinToken?, _ registry: any TokenRegistry) async throws
        -> JoinToken?
    {
        guard let token, token.role == role, let expiry = try await registry.expiry(of: token)
        else { return nil }
        let left = expiry.milliseconds - clocks.wall.milliseconds
        return left > lifetimeMilliseconds / 2 ? token : nil
    }

    /// Whether the text has the form of CLUSTER_SECRET or ENCRYPTION_KEY. A misconfigured target
    /// must not cause one of those to be overwritten.
    private static func looksLikeKey(_ text: String) -> Bool {
        text.split { $0 == "," || $0.isWhitespace }.contains { Hex.decode($0.utf8)?.count == 32 }
    }
}
