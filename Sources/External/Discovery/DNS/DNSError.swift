/// Why ``DNSResolver`` could not resolve a name, which is the first payload. A name that does not
/// exist is not an error.
package enum DNSError: Error, Equatable, Sendable, CustomStringConvertible {
    case noResponse(String, reason: String)
    /// The server returned an error. `code` is the name of the RCODE.
    case refused(String, code: String)

    package var description: String {
        switch self {
        case .noResponse(let name, let reason):
            "no DNS server responds for \(name) (\(reason)); check /etc/resolv.conf or "
                + "DISCOVERY_DNS_SERVER"
        case .refused(let name, let code): "the DNS server returned \(code) for \(name)"
        }
    }
}
