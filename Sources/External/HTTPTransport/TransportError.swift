/// Why no complete response arrived. The request may still have taken effect.
package enum TransportError: Error, Equatable, Sendable, CustomStringConvertible {
    case unreachable(String, reason: String, cause: ConnectionFailure.Cause = .other)
    case late(String)
    case tooLong(String, bytesMax: Int)
    case cancelled

    package var description: String {
        switch self {
        case .unreachable(let host, let reason, _):
            "\(host) can't be reached (\(reason)); check the route, the firewall and, for a "
                + "private endpoint, its DNS name"
        case .late(let host): "\(host) did not respond in time"
        case .tooLong(let host, let max):
            "\(host) returned more than \(max) bytes; check what listens there"
        case .cancelled: "cancelled"
        }
    }
}
