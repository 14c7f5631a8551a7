import Cloud
import Core

/// A source of addresses at which cluster nodes may be, such as a seed list, DNS or a cloud API. It
/// does not decide liveness or membership: the caller contacts each address, and may find no node.
package protocol DiscoveryPlugin: Sendable {
    /// `static`, `dns`, `aws`, …: also the ``Peer/source`` of what it finds.
    var name: String { get }
    var cost: DiscoveryCost { get }
    /// The running total of API calls, including those of failed queries. A failed query returns no
    /// ``Discovered/callCount``, so its calls are measured by the growth of this total.
    var callCount: Int { get }

    /// Queries the source once.
    ///
    /// - Returns: Peers in any order, which may or may not include this node.
    /// - Throws: ``DiscoveryError`` if the source is unavailable. The caller retries later.
    func find() async throws(DiscoveryError) -> Discovered
}

extension DiscoveryPlugin {
    /// The default for a plugin that calls no API.
    package var callCount: Int { 0 }
}

/// The cost of querying a source, which determines how often ``DiscoverySchedule`` allows it.
package enum DiscoveryCost: Sendable, Equatable {
    /// Free: queried whenever a caller asks for peers, with no pause after a successful query.
    case free
    /// Costs network traffic: queried at most once per ``DiscoveryLimits/packetsPause``.
    case packets
    /// Costs API calls from a quota that is shared with other clients.
    case apiQuota
}

/// An address at which a node of the cluster may be.
package struct Peer: Sendable, Hashable {
    package var address: HostPort
    /// `nil` if the source does not know the role.
    package var role: NodeRole?
    package var zone: String?
    package var source: String

    package init(address: HostPort, role: NodeRole? = nil, zone: String? = nil, source: String) {
        self.address = address
        self.role = role
        self.zone = zone
        self.source = source
    }

    /// Whether a node may be able to join through this peer, which requires a coordinator.
    package var isCandidate: Bool { role == nil || role == .coordinator }
}

/// An entry that a source found but that is not used, with the reason.
package struct LeftOut: Sendable, Hashable {
    /// A machine, a name or an address.
    package var what: String
    package var reason: String
    package var source: String

    package init(what: String, reason: String, source: String) {
        self.what = what
        self.reason = reason
        self.source = source
    }
}

/// The result of one query of one source.
package struct Discovered: Sendable, Equatable {
    package var peers: [Peer] = []
    package var leftOut: [LeftOut] = []
    /// Whether the list is incomplete. It may then add peers, but must not remove any.
    package var isPartial = false
    /// The number of API calls of this query alone, unlike ``DiscoveryPlugin/callCount``.
    package var callCount = 0

    package init() {}

    /// All entries through which a node cannot join, each with the reason.
    package var notCandidates: [LeftOut] {
        leftOut
            + peers.filter { !$0.isCandidate }.map { peer in
                LeftOut(
                    what: "\(peer.address)", reason: "role is \(peer.role?.rawValue ?? "unknown")",
                    source: peer.source)
            }
    }
}

/// A source could not be queried. The caller keeps using its last result.
package enum DiscoveryError: Error, Equatable, CustomStringConvertible {
    case unavailable(String)
    case cloud(CloudError)
    case dns(DNSError)

    package var description: String {
        switch self {
        case .unavailable(let text): text
        case .cloud(let error): "\(error)"
        case .dns(let error): "\(error)"
        }
    }

    /// Consecutive errors of the same kind are logged only once.
    package var kind: String {
        switch self {
        case .unavailable(let text): text
        case .cloud(let error): error.kind
        case .dns(let error): "\(error)"
        }
    }

    /// The delay that the source requested before a retry.
    package var retryAfter: Duration? {
        if case .cloud(let error) = self { error.retryAfter } else { nil }
    }
}
