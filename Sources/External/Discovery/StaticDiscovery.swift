import Core

/// The discovery plugin `static`, which returns the list in `SEED_NODES`. Host names are resolved
/// on each connection attempt, not here, so an unresolvable name does not affect the others.
package struct StaticDiscovery: DiscoveryPlugin {
    private let seeds: [HostPort]

    package init(seeds: [HostPort]) { self.seeds = seeds }

    package var name: String { "static" }
    package var cost: DiscoveryCost { .free }

    package func find() async throws(DiscoveryError) -> Discovered {
        var found = Discovered()
        found.peers = seeds.map { Peer(address: $0, source: name) }
        return found
    }
}
