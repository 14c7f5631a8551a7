import Cloud
import Core

/// One entry of `DISCOVERY_DNS_NAMES`.
package enum DNSDiscoveryName: Hashable, Sendable {
    /// `name:port`: the name's A and AAAA records, each with that port.
    case host(HostPort)
    /// `_dst._tcp.name`: the name's SRV records, and the addresses of their targets.
    case service(String)

    /// - Returns: `nil` if `text` has neither form.
    package init?(_ text: String) {
        if text.hasPrefix("_") {
            guard text.contains("."), !text.contains(":") else { return nil }
            self = .service(text)
        } else {
            // A trailing dot disables the search domains. `HostPort` does not parse one, so it is
            // removed first and restored afterwards.
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            let isAbsolute = parts.count == 2 && parts[0].hasSuffix(".")
            let plain = isAbsolute ? "\(parts[0].dropLast()):\(parts[1])" : text
            guard let parsed = HostPort(plain) else { return nil }
            self = .host(
                isAbsolute ? HostPort(host: parsed.host + ".", port: parsed.port) : parsed)
        }
    }

    package var description: String {
        switch self {
        case .host(let address): "\(address)"
        case .service(let name): name
        }
    }
}

/// The discovery plugin `dns`, which resolves `DISCOVERY_DNS_NAMES` to peers. DNS provides neither
/// roles nor zones.
package struct DNSDiscovery: DiscoveryPlugin {
    private let names: [DNSDiscoveryName]
    private let resolver: DNSResolver

    package init(names: [DNSDiscoveryName], resolver: DNSResolver) {
        self.names = Array(names.prefix(DiscoveryLimits.dnsNamesMax))
        self.resolver = resolver
    }

    package var name: String { "dns" }
    package var cost: DiscoveryCost { .packets }

    /// The result of resolving one name.
    private struct Outcome: Sendable {
        let name: DNSDiscoveryName
        var addresses: [HostPort] = []
        /// `nil` if the lookup succeeded.
        var error: DNSError?

        mutating func add(_ records: DNSResolver.Records?, _ address: (HostPort) -> HostPort?) {
            switch records {
            case .success(let all):
                addresses += all.compactMap(address).sorted { "\($0)" < "\($1)" }
            case .failure(let failure): error = failure
            case nil: break
            }
        }
    }

    /// Resolves all names concurrently. If only some fail, the result is partial.
    ///
    /// - Throws: If every lookup fails.
    package func find() async throws(DiscoveryError) -> Discovered {
        let outcomes = await resolve().sorted { $0.name.description < $1.name.description }
        if let error = outcomes.first?.error, outcomes.allSatisfy({ $0.error != nil }) {
            throw .dns(error)
        }
        var found = Discovered()
        var seen: Set<HostPort> = []
        for outcome in outcomes {
            if let error = outcome.error {
                found.isPartial = true
                leaveOut(outcome, "\(error)", &found)
            } else if outcome.addresses.isEmpty {
                leaveOut(outcome, Self.noAddressReason, &found)
            }
            for address in outcome.addresses where seen.insert(address).inserted {
                found.peers.append(Peer(address: address, source: name))
            }
        }
        return found
    }

    private static let noAddressReason =
        "no such name, or it has no address; check DISCOVERY_DNS_NAMES and the name's zone"

    private func leaveOut(_ outcome: Outcome, _ reason: String, _ found: inout Discovered) {
        found.leftOut.append(
            LeftOut(what: outcome.name.description, reason: reason, source: name))
    }

    /// Looks up the SRV names, and then the addresses of all hosts. The priority and weight of an
    /// SRV record are ignored, because every node is contacted.
    private func resolve() async -> [Outcome] {
        var services: [DNSQuestion] = []
        for case .service(let name) in names {
            services.append(DNSQuestion(name: name, type: .srv))
        }
        let targets = await resolver.find(services)
        let hosts: [Outcome] = names.map { name in
            switch name {
            case .host(let host): return Outcome(name: name, addresses: [host])
            case .service(let text):
                var outcome = Outcome(name: name)
                // A target is fully qualified, so the trailing dot keeps search domains from being
                // appended.
                outcome.add(targets[DNSQuestion(name: text, type: .srv)]) {
                    HostPort(host: $0.host + ".", port: $0.port)
                }
                outcome.addresses = Array(outcome.addresses.prefix(DiscoveryLimits.dnsTargetsMax))
                return outcome
            }
        }
        let records = await resolver.find(hosts.flatMap(\.addresses).flatMap(questions))
        return hosts.map { hosts in
            var outcome = Outcome(name: hosts.name, error: hosts.error)
            for host in hosts.addresses {
                if questions(about: host).isEmpty { outcome.addresses.append(host) }
                for question in questions(about: host) {
                    outcome.add(records[question]) { CloudPeers.address($0.host, port: host.port) }
                }
            }
            // A failed query is ignored if another one returns addresses.
            if !outcome.addresses.isEmpty { outcome.error = nil }
            return outcome
        }
    }

    /// None if the host is an address already.
    private func questions(about host: HostPort) -> [DNSQuestion] {
        let isAddress =
            host.host.contains(":") || host.host.utf8.allSatisfy("0123456789.".utf8.contains)
        return isAddress ? [] : [.a, .aaaa].map { DNSQuestion(name: host.host, type: $0) }
    }
}
