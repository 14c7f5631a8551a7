import Core
import Foundation
import NIOCore
import S3
import Wire

/// The other end of a connection: a client, or a proxy that forwards the requests of clients.
struct HTTPPeer: Sendable {
    let usesTLS: Bool
    /// `nil` unless the client's own TLS ends at this gateway.
    let tlsVersion: NegotiatedTLSVersion?
    private let address: IPAddress?
    private let addressText: String
    /// Empty unless the peer itself is a trusted proxy.
    private let trustedProxies: [IPRange]

    init(address: IPAddress?, usesTLS: Bool, trustedProxies: [IPRange]) {
        self.address = address
        self.usesTLS = usesTLS
        addressText = address?.description ?? ""
        let isTrusted = address.map { own in trustedProxies.contains { $0.contains(own) } }
        self.trustedProxies = isTrusted == true ? trustedProxies : []
        tlsVersion = usesTLS && isTrusted != true ? NegotiatedTLSVersion() : nil
    }

    /// Call it on the channel's event loop, while it is open.
    init(_ channel: any Channel, trustedProxies: [IPRange]) {
        self.init(
            address: channel.remoteAddress?.ipAddress.flatMap { IPAddress($0) },
            usesTLS: HTTPSPipeline.isInstalled(on: channel), trustedProxies: trustedProxies)
    }

    func clientAddress(_ headers: S3Headers) -> String {
        trustedProxies.isEmpty ? addressText : clientIP(headers)?.description ?? ""
    }

    /// The last address in `X-Forwarded-For` that is not a trusted proxy's. Each proxy appends the
    /// address of its own peer, so the client can forge the entries before that one.
    func clientIP(_ headers: S3Headers) -> IPAddress? {
        guard !trustedProxies.isEmpty, var client = address else { return address }
        for entry in Self.entries("x-forwarded-for", headers).reversed() {
            // Some proxies add the port.
            guard let next = IPAddress(HostPort(entry, defaultPort: 1)?.host ?? entry) else {
                break
            }
            client = next
            if !trustedProxies.contains(where: { $0.contains(next) }) { break }
        }
        return client
    }

    /// Whether the client used HTTPS. A proxy may append to a forged `X-Forwarded-Proto`, so every
    /// entry must say so.
    func isSecure(_ headers: S3Headers) -> Bool {
        guard !trustedProxies.isEmpty else { return usesTLS }
        let schemes = Self.entries("x-forwarded-proto", headers)
        return schemes.isEmpty ? usesTLS : schemes.allSatisfy { $0.lowercased() == "https" }
    }

    /// The comma-separated entries of all fields with the name.
    private static func entries(_ name: String, _ headers: S3Headers) -> [String] {
        headers.filter { $0.name == name }.flatMap { field in
            field.value.utf8.split(separator: UInt8(ascii: ",")).map { entry in
                String(decoding: entry, as: UTF8.self).trimmingCharacters(in: .whitespaces)
            }
        }
    }
}
