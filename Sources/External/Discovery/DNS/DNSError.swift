/// Why ``DNSResolver`` could not resolve a name. A name that does not exist is not an error. The
/// first payload is the name, except in `noServer`.
package enum DNSError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The file at this path (/etc/resolv.conf) has no `nameserver` line.
    case noServer(String)
    /// No server responded in time. `reason` describes the last attempt.
    case noResponse(String, reason: String)
    /// The servers that responded returned an error. `code` is the last RCODE.
    case refused(String, code: UInt8)
    case aliasLoop(String)
    case cancelled

    package var description: String {
        switch self {
        case .noServer(let path):
            "\(path) lists no name server; set DISCOVERY_DNS_SERVER to host:port of one"
        case .noResponse(let name, let reason):
            "no DNS server responds for \(name) (\(reason)); check /etc/resolv.conf or "
                + "DISCOVERY_DNS_SERVER"
        case .refused(let name, let code):
            "the DNS server returned \(Self.rcodeName(code)) for \(name)"
        case .aliasLoop(let name):
            "\(name) has too many aliases (CNAME), or they form a loop; check its zone"
        case .cancelled: "cancelled"
        }
    }

    private static func rcodeName(_ code: UInt8) -> String {
        switch code {
        case 1: "FORMERR"
        case 2: "SERVFAIL"
        case 4: "NOTIMP"
        case 5: "REFUSED"
        default: "error \(code)"
        }
    }
}
