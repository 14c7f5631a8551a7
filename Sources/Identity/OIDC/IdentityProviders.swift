import Core
import Logging
import Synchronization

/// The registered issuers that this gateway has needed since it started. No other is contacted.
package final class IdentityProviders: Sendable {
    private let clocks: any Clocks
    private let logger: Logger
    private let registered: @Sendable () -> [Issuer]?
    private let providers = Mutex<[Issuer: IdentityProvider]>([:])

    /// - Parameter registered: Returns `nil` while the registrations are unknown.
    package init(
        clocks: any Clocks, logger: Logger, registered: @escaping @Sendable () -> [Issuer]?
    ) {
        self.registered = registered
        self.clocks = clocks
        self.logger = logger
    }

    /// Changed settings make another ``Issuer``, which starts without keys.
    package subscript(issuer: Issuer) -> IdentityProvider {
        providers.withLock { providers in
            if let known = providers[issuer] { return known }
            let client = ProviderClient(
                issuer: issuer, transport: ProviderClient.transport(for: issuer))
            let provider = IdentityProvider(client: client, clocks: clocks, logger: logger)
            providers[issuer] = provider
            return provider
        }
    }

    /// For the status.
    package var problems: [String] {
        providers.withLock { $0 }.values.compactMap(\.failure).map {
            "\($0). Check the provider, its settings, and the network from this gateway to it"
        }.sorted()
    }

    /// Refreshes keys, retries providers that are down, and drops those no longer registered.
    package func run() async throws {
        while true {
            try await clocks.tick(every: .seconds(1))
            let known = providers.withLock { $0 }
            guard !known.isEmpty, let issuers = registered() else { continue }
            for (issuer, provider) in known {
                if issuers.contains(issuer) {
                    provider.refreshIfDue()
                } else {
                    providers.withLock { $0[issuer] = nil }
                }
            }
        }
    }
}
