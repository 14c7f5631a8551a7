import Core
import Foundation
import NIOCore
import NodeConfiguration

/// The machine's network is not up yet, as during boot. A node fixes its advertised address when it
/// starts, so it exits in order to be restarted.
struct MissingNetwork: Error, Equatable, CustomStringConvertible {
    /// The address that the node would advertise.
    let advertised: HostPort

    var description: String {
        "the network is not up yet: there is no route to SEED_NODES, and peers would look for "
            + "this node at \(advertised); retry, or set ADVERTISE_ADDRESS"
    }

    /// Whether a seed is on this machine, has a route, or has none.
    enum Route: Sendable {
        case local, reachable, unreachable
    }

    /// Refuses to start only if the node would advertise its host name for lack of an address, and
    /// has no route to any remote seed. A cluster on one machine therefore starts without a
    /// network, and one on a network without a default route starts with host names.
    static func check(
        _ loaded: LoadedConfiguration, route: (HostPort) -> Route = MissingNetwork.route(to:)
    ) throws(MissingNetwork) {
        let configuration = loaded.configuration
        guard loaded.advertisesHostName, configuration.discovery.methods == [.static] else {
            return
        }
        let routes = configuration.seeds.map(route)
        if routes.contains(.unreachable), !routes.contains(.reachable) {
            throw MissingNetwork(advertised: configuration.advertiseAddress)
        }
    }

    /// Tests for a route by connecting a UDP socket, which sends nothing. Blocks on the name
    /// lookup.
    static func route(to place: HostPort) -> Route {
        guard
            let address = try? SocketAddress.makeAddressResolvingHost(place.host, port: place.port),
            let text = address.ipAddress
        else { return .unreachable }
        if text.hasPrefix("127.") || text == "::1" { return .local }
        let descriptor = socket(address.protocol.rawValue, Int32(SOCK_DGRAM.rawValue), 0)
        guard descriptor >= 0 else { return .unreachable }
        defer { close(descriptor) }
        let isConnected = address.withSockAddr { connect(descriptor, $0, socklen_t($1)) == 0 }
        return isConnected ? .reachable : .unreachable
    }
}
