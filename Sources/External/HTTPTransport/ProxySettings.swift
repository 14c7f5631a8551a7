import Core
import Foundation
import S3Base

/// `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, in either case. Pure, but for ``current``.
package struct ProxySettings: Sendable {
    package struct Server: Sendable, Hashable {
        package let address: HostPort
        /// Base64 of `USER:PASSWORD`.
        package let credentials: String?
    }

    /// A variable that names no usable proxy. It does not repeat the value, which has a password.
    package struct Invalid: Error, Equatable, CustomStringConvertible {
        let name: String
        package var description: String { "\(name) is not http://[USER:PASSWORD@]HOST:PORT" }
    }

    private enum Exemption: Sendable {
        case all
        case range(IPRange)
        /// With its subdomains.
        case domain(String, port: Int?)
    }

    package static let current = ProxySettings(environment: ProcessInfo.processInfo.environment)

    /// This machine and the metadata services, which are never reached through a proxy.
    private static let local =
        "localhost,127.0.0.0/8,::1,0.0.0.0,169.254.0.0/16,fd00:ec2::/32,metadata.google.internal"

    let secure: Result<Server, Invalid>?
    let plain: Result<Server, Invalid>?
    private let exemptions: [Exemption]

    package init(environment: [String: String]) {
        func value(_ name: String) -> String? {
            [name, name.lowercased()].compactMap { environment[$0] }
                .map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }.first { !$0.isEmpty }
        }
        func server(_ name: String) -> Result<Server, Invalid>? {
            value(name).map {
                Self.server($0).map { .success($0) } ?? .failure(Invalid(name: name))
            }
        }
        (secure, plain) = (server("HTTPS_PROXY"), server("HTTP_PROXY"))
        exemptions = "\(Self.local),\(value("NO_PROXY") ?? "")".lowercased()
            .split { $0 == "," || $0.isWhitespace }.map(Self.exemption)
    }

    /// - Returns: `nil` for a direct connection.
    package func server(for endpoint: HTTPEndpoint) -> Result<Server, Invalid>? {
        guard let server = endpoint.isSecure ? secure : plain else { return nil }
        let host = endpoint.host.trimmingCharacters(in: CharacterSet(charactersIn: "[]."))
        let address = IPAddress(host)
        let port = endpoint.port ?? (endpoint.isSecure ? 443 : 80)
        let isExempt = exemptions.contains {
            switch $0 {
            case .all: true
            case .range(let range): address.map(range.contains) ?? false
            case .domain(let name, let only):
                (only ?? port) == port
                    && (host == name || address == nil && host.hasSuffix("." + name))
            }
        }
        return isExempt ? nil : server
    }

    private static func server(_ text: String) -> Server? {
        let scheme = "http://"
        var rest = text.lowercased().hasPrefix(scheme) ? text.dropFirst(scheme.count) : text[...]
        guard !rest.contains("://") else { return nil }
        var credentials: String?
        if let mark = rest.lastIndex(of: "@") {
            guard let pair = PercentCoding.decode(rest[..<mark].utf8) else { return nil }
            let colon = UInt8(ascii: ":")
            credentials = Base64.encode(pair.contains(colon) ? pair : pair + [colon])
            rest = rest[mark...].dropFirst()
        }
        if rest.last == "/" { rest.removeLast() }
        return HostPort(rest, defaultPort: 80).map { Server(address: $0, credentials: credentials) }
    }

    private static func exemption(_ text: Substring) -> Exemption {
        if text == "*" { return .all }
        if let range = IPRange(text) { return .range(range) }
        var name = text
        var port = Int?.none
        if let colon = text.lastIndex(of: ":"), let number = Int(text[colon...].dropFirst()) {
            name = text[..<colon]
            port = number
        }
        return .domain(name.trimmingCharacters(in: CharacterSet(charactersIn: "*.[]")), port: port)
    }
}
