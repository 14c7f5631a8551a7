import Core
import Foundation
import NIOCore
import NodeConfiguration

/// The machine's network is not up yet, as while it boots. The address that a node tells others is
/// settled when it starts, so it ends, to be started again.
struct MissingNetwork: Error, Equatable, CustomStringConvertible {
    /// What others would be told.
    let advertised: HostPort

    var description: String {
        "the network is not up yet: there is no route to SEED_NODES, and peers would look for "
            + "this node at \(advertised); retry, or set ADVERTISE_ADDRESS"
    }

    /// Where a coordinator is, as seen from here.
    enum Way: Sendable {
        case here, open, closed
    }

    /// Refuses only a node that has nothing but its host name to tell, and nobody to tell it to. A
    /// cluster that lives on one machine goes on without a network, and one on a network without a
    /// way out goes on by names.
    static func check(
        _ loaded: LoadedConfiguration, way: (HostPort) -> Way = MissingNetwork.way(to:)
    ) throws(MissingNetwork) {
        let configuration = loaded.configuration
        guard loaded.advertisesHostName, configuration.discovery.methods == [.static] else {
            return
        }
        let ways = configuration.seeds.map(way)
        if ways.contains(.closed), !ways.contains(.open) {
            throw MissingNetwork(advertised: configuration.advertiseAddress)
        }
    }

    /// A UDP socket is pointed at the place, which sends nothing. Waits for the name's look-up.
    static func way(to place: HostPort) -> Way {
        guard
            let address = try? SocketAddress.makeAddressResolvingHost(place.host, port: place.port),
            let text = address.ipAddress
        else { return .closed }
        if text.hasPrefix("127.") || text == "::1" { return .here }
        let descriptor = socket(address.protocol.rawValue, Int32(SOCK_DGRAM.rawValue), 0)
        guard descriptor >= 0 else { return .closed }
        defer { close(descriptor) }
        let isPointed = address.withSockAddr { connect(descriptor, $0, socklen_t($1)) == 0 }
        return isPointed ? .open : .closed
    }
}
