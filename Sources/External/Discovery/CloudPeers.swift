import Cloud
import Core
import Foundation

/// Converts a cloud's instance list into peers for ``CloudDiscovery``, and records why each
/// unusable instance was left out.
enum CloudPeers {
    /// - Parameter port: The port of every peer, since instance lists have none.
    static func discovered(
        _ list: CloudInstanceList, port: Int, source: String
    ) -> Discovered {
        var found = Discovered()
        found.isPartial = list.isPartial
        found.callCount = list.callCount
        found.leftOut = list.notes.map {
            LeftOut(what: "part of the list", reason: $0, source: source)
        }
        var seen: Set<HostPort> = []
        for instance in list.instances {
            switch peer(instance, port: port, source: source) {
            case .success(let peer):
                // Keep one peer per address. The node at that address identifies itself when
                // contacted.
                if seen.insert(peer.address).inserted { found.peers.append(peer) }
            case .failure(let reason):
                guard found.leftOut.count < DiscoveryLimits.leftOutMax else { continue }
                found.leftOut.append(
                    LeftOut(what: instance.name, reason: reason.text, source: source))
            }
        }
        return found
    }

    private struct Reason: Error { let text: String }

    private static func peer(
        _ instance: CloudInstance, port: Int, source: String
    ) -> Result<Peer, Reason> {
        if case .gone(let state) = instance.state {
            return .failure(Reason(text: "not running (\(state))"))
        }
        guard let text = instance.addresses.first else {
            return .failure(Reason(text: "no address yet"))
        }
        guard let address = address(text, port: port) else {
            return .failure(Reason(text: "'\(text.prefix(64))' is not an address"))
        }
        let tag = instance.tags[CloudTag.role] ?? ""
        let role = NodeRole(rawValue: tag)
        guard tag.isEmpty || role != nil else {
            return .failure(
                Reason(
                    text: "\(CloudTag.role)=\(tag.prefix(64)) is not a role; use coordinator, "
                        + "storage or gateway"))
        }
        return .success(Peer(address: address, role: role, zone: instance.zone, source: source))
    }

    /// - Returns: `nil` if `host` is not an IPv4 or IPv6 address.
    static func address(_ host: String, port: Int) -> HostPort? {
        var buffer = in6_addr()
        let family = host.contains(":") ? AF_INET6 : AF_INET
        guard inet_pton(family, host, &buffer) == 1 else { return nil }
        return HostPort(host: host, port: port)
    }
}
