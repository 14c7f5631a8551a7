import Core
import NIOCore

/// How connections to peers are made, and how peers prove who they are.
package enum WireDialer: Sendable {
    /// TCP, and TLS with the certificates of both.
    case tcp
    /// In simulations: whoever joins two channels knows who is at either end, and what passes is
    /// not encrypted. The peer's end goes to ``WireServer/accept(_:from:)``.
    case simulated(
        @Sendable (HostPort, any EventLoop) -> EventLoopFuture<(any Channel, PeerIdentity)>)
}

/// The nodes that run in this process, which are reached without a socket or TLS.
package struct LocalNodes: Sendable {
    let address: String
    let server: @Sendable (NodeID?) -> WireServer?
    /// A call by address reaches only one of them.
    package var coordinators: @Sendable () -> [NodeID] = { [] }

    /// - Parameters:
    ///   - address: The one that they advertise. It need not resolve or route here.
    ///   - server: Of a node, or for a call by address; `nil` while that node is not running.
    package init(address: String, server: @escaping @Sendable (NodeID?) -> WireServer?) {
        self.address = address
        self.server = server
    }
}
