import Core
import Logging
import NIOPosix
import Wire

extension WirePool {
    /// A coordinator's pool that knows no addresses, so that every call fails.
    static func withoutAddresses(_ logger: Logger) throws -> WirePool {
        let certificates = try NodeCertificates(
            identity: PeerIdentity(node: NodeID(high: 0, low: 9), role: .coordinator),
            secrets: [[UInt8](repeating: 7, count: 32)])
        return WirePool(
            .init(
                certificates: certificates, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger, cluster: { nil }, addressOf: { _ in nil }))
    }
}
