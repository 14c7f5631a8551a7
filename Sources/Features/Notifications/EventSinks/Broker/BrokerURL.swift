import Core
import Delivery

/// `SCHEME://HOST[:PORT][,HOST...][/PATH]`. Further hosts may repeat the scheme.
struct BrokerURL: Sendable {
    private static let serversMax = 16

    let isSecure: Bool
    let servers: [HostPort]
    /// Without the slash.
    let path: String

    init(_ settings: SinkSettings, plain: String, secure: String, port: Int) throws(InvalidTarget) {
        let url = settings.url.lowercased()
        isSecure = url.hasPrefix(secure + "://")
        let scheme = (isSecure ? secure : plain) + "://"
        guard url.hasPrefix(scheme) else { throw settings.invalidURL }
        let rest = url.dropFirst(scheme.count).replacing("," + scheme, with: ",")
        let authority = rest.prefix { $0 != "/" }
        let names = authority.split(separator: ",", omittingEmptySubsequences: false)
        servers = names.compactMap { HostPort($0, defaultPort: port) }
        path = String(rest.dropFirst(authority.count + 1))
        guard servers.count == names.count else { throw settings.invalidURL }
        guard servers.count <= Self.serversMax else {
            throw InvalidTarget("the URL may name at most \(Self.serversMax) servers")
        }
    }
}
