import Core

/// The last result of every discovery source, for status output and metrics.
package struct DiscoveryReport: Sendable, Equatable {
    package struct Source: Sendable, Equatable {
        package var name: String
        /// When the last round (query of the source) ended; `nil` before the first.
        package var lastRoundAt: WallTime?
        /// The error of the last round; `nil` if it succeeded.
        package var error: String?
        /// When the current series of failures began.
        package var failingSince: WallTime?
        /// The last known peers. A failed or empty round leaves them unchanged.
        package var peers: [Peer] = []
        /// The entries that the last successful round found but could not use.
        package var leftOut: [LeftOut] = []
        /// Whether that round returned only part of the source's list.
        package var isPartial = false
        package var roundCount = 0
        package var failureCount = 0
        /// The total number of API calls.
        package var callCount = 0

        package init(name: String) { self.name = name }
    }

    package var sources: [Source]

    package init(sources: [Source]) { self.sources = sources }

    /// One line for operators per failing source.
    package var problems: [String] {
        sources.compactMap { source in source.error.map { "discovery \(source.name): \($0)" } }
    }
}

/// The result or error of querying one source once.
package struct DiscoveryOutcome: Sendable {
    package let name: String
    package let result: Result<Discovered, DiscoveryError>
    /// The API calls of a failed query. A successful result carries its own count.
    package let callCount: Int

    package init(name: String, result: Result<Discovered, DiscoveryError>, callCount: Int = 0) {
        self.name = name
        self.result = result
        self.callCount = callCount
    }
}

/// Queries several sources concurrently, as `dstnode discover` does. A failure of one does not
/// affect the others.
package enum CombinedDiscovery {
    package static func query(_ plugins: [any DiscoveryPlugin]) async -> [DiscoveryOutcome] {
        await withTaskGroup(of: (Int, DiscoveryOutcome).self) { group in
            for (index, plugin) in plugins.enumerated() {
                group.addTask { (index, await query(plugin)) }
            }
            var outcomes: [(Int, DiscoveryOutcome)] = []
            for await outcome in group { outcomes.append(outcome) }
            return outcomes.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    static func query(_ plugin: any DiscoveryPlugin) async -> DiscoveryOutcome {
        let before = plugin.callCount
        do throws(DiscoveryError) {
            return DiscoveryOutcome(name: plugin.name, result: .success(try await plugin.find()))
        } catch {
            return DiscoveryOutcome(
                name: plugin.name, result: .failure(error), callCount: plugin.callCount - before)
        }
    }
}
