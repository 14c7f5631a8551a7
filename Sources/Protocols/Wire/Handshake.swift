import Core
import Messages

/// The reason that a handshake is refused, worded for the operator of either node.
struct HandshakeRefusal: Error, Equatable, CustomStringConvertible {
    var text: String

    var description: String { text }
}

/// Builds and validates the HELLO messages that two nodes exchange before the first call. They
/// carry protocol versions, identity, cluster and flow-control windows. Does no I/O.
enum Handshake {
    static let alpn = "dst/1"
    private static let serverNameSuffix: String = ".node.invalid"

    /// The TLS server name by which a client selects one of the nodes that share a port.
    static func serverName(of node: NodeID) -> String { node.hex + serverNameSuffix }

    static func node(named serverName: String) -> NodeID? {
        guard serverName.hasSuffix(serverNameSuffix) else { return nil }
        return NodeID(hex: String(serverName.dropLast(serverNameSuffix.count)))
    }

    /// The versions of the node protocol that this binary supports.
    static let versions: ClosedRange<UInt32> = 1...1

    /// - Parameter lane: The connection's traffic class, control or bulk.
    static func hello(
        identity: PeerIdentity, cluster: ClusterID?, lane: Lane, settings: WireSettings
    ) -> ProtoHello {
        var hello = ProtoHello()
        hello.versionMin = versions.lowerBound
        hello.versionMax = versions.upperBound
        hello.cluster = .init(cluster?.bytes ?? [])
        hello.node = .init(identity.node.bytes)
        hello.role = ProtoRole(identity.role)
        hello.lane = UInt32(lane.rawValue)
        hello.streamWindow = UInt32(settings.streamWindowBytes)
        hello.connectionWindow = UInt32(settings.connectionWindowBytes)
        hello.messageBytesMax = UInt32(settings.messageBytesMax)
        return hello
    }

    /// Validates the peer's HELLO.
    ///
    /// - Parameters:
    ///   - certificate: The identity in the peer's certificate.
    ///   - cluster: This node's cluster, if it is in one.
    ///   - expected: The node that was dialled, if known.
    /// - Returns: The peer's cluster, or `nil` if it is not in one.
    static func check(
        _ hello: ProtoHello, certificate: PeerIdentity, cluster: ClusterID?, expected: NodeID?
    ) throws(HandshakeRefusal) -> ClusterID? {
        guard hello.versionMin <= versions.upperBound, hello.versionMax >= versions.lowerBound
        else {
            throw HandshakeRefusal(
                text:
                    "the peer supports versions \(hello.versionMin) to \(hello.versionMax) of the "
                    + "node protocol, this node \(versions.lowerBound) to \(versions.upperBound)")
        }
        guard let node = NodeID(bytes: hello.node), let role = hello.role.nodeRole,
            PeerIdentity(node: node, role: role) == certificate
        else {
            throw HandshakeRefusal(
                text: "the peer's hello does not name the node of its certificate, \(certificate)")
        }
        if let expected, expected != node {
            throw HandshakeRefusal(text: "wanted node \(expected), found \(certificate)")
        }
        guard hello.streamWindow > 0, hello.connectionWindow > 0, hello.messageBytesMax > 0 else {
            throw HandshakeRefusal(text: "the peer's flow-control windows are zero")
        }
        let theirs = ClusterID(bytes: hello.cluster)
        guard hello.cluster.isEmpty || theirs != nil else {
            throw HandshakeRefusal(text: "the peer's cluster UUID is malformed")
        }
        if let cluster, let theirs, cluster != theirs {
            throw HandshakeRefusal(
                text:
                    "the peer belongs to cluster \(theirs), this node to cluster \(cluster): correct "
                    + "SEED_NODES. Keep both data directories: if blank coordinators formed a new "
                    + "cluster, the old one needs `dstnode restore` or `dstnode recover`")
        }
        return theirs
    }
}

extension ProtoRole {
    package init(_ role: NodeRole) {
        self =
            switch role {
            case .coordinator: .coordinator
            case .storage: .storage
            case .gateway: .gateway
            }
    }

    package var nodeRole: NodeRole? {
        switch self {
        case .coordinator: .coordinator
        case .storage: .storage
        case .gateway: .gateway
        case .unknown, .UNRECOGNIZED: nil
        }
    }
}
