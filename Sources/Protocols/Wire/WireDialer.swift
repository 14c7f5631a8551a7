import Core
import NIOCore

/// How a ``WirePool`` connects to peers and authenticates them.
package enum WireDialer: Sendable {
    /// TCP with mutual TLS.
    case tcp
    /// An unencrypted channel in a simulation. The closure returns the channel with the peer's
    /// identity, and passes the other end to ``WireServer/accept(_:from:)``.
    case simulated(
        @Sendable (HostPort, any EventLoop) -> EventLoopFuture<(any Channel, PeerIdentity)>)
}

/// The nodes that run in this process, which are reached without a socket or TLS.
package struct LocalNodes: Sendable {
    let address: String
    let server: @Sendable (NodeID?) -> WireServer?
    /// Lists the coordinators in this process, because a call by address reaches only one of them.
    package var coordinators: @Sendable () -> [NodeID] = { [] }

    /// - Parameters:
    ///   - address: The address that these nodes advertise. It need not be reachable from here.
    ///   - server: Returns a node's server, or `nil` while that node is not running. Its argument
    ///     is `nil` for a call by address.
    package init(address: String, server: @escaping @Sendable (NodeID?) -> WireServer?) {
        self.address = address
        self.server = server
    }
}
