import Foundation

/// An IPv4 or IPv6 address. An IPv4 address equals its IPv4-mapped form, `::ffff:a.b.c.d`.
package struct IPAddress: Hashable, Sendable, CustomStringConvertible {
    fileprivate let bits: UInt128

    private static let mappedPrefix: UInt128 = 0xFFFF << 32

    package init?(_ text: some StringProtocol) {
        // inet_pton would stop at a NUL and ignore the rest.
        guard !text.utf8.contains(0) else { return nil }
        var ipv4: UInt32 = 0
        var ipv6: UInt128 = 0
        if inet_pton(AF_INET, String(text), &ipv4) == 1 {
            bits = Self.mappedPrefix | UInt128(UInt32(bigEndian: ipv4))
        } else if inet_pton(AF_INET6, String(text), &ipv6) == 1 {
            bits = UInt128(bigEndian: ipv6)
        } else {
            return nil
        }
    }

    package var isIPv4: Bool { Self.isMapped(bits) }

    fileprivate static func isMapped(_ bits: UInt128) -> Bool { bits >> 32 == mappedPrefix >> 32 }

    package var description: String {
        if isIPv4 {
            return [24, 16, 8, 0].map { String(UInt8(truncatingIfNeeded: bits >> $0)) }
                .joined(separator: ".")
        }
        var ipv6 = bits.bigEndian
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        inet_ntop(AF_INET6, &ipv6, &text, socklen_t(INET6_ADDRSTRLEN))
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self)
    }
}

/// A CIDR range such as `10.0.0.0/8`, or a single address.
package struct IPRange: Hashable, Sendable {
    private let network: UInt128
    private let mask: UInt128

    /// Host bits are ignored: `10.1.2.3/8` is `10.0.0.0/8`.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let address = IPAddress(parts[0]) else { return nil }
        var hostBits = 0
        if parts.count == 2 {
            let width = parts[0].contains(":") ? 128 : 32
            guard parts[1].allSatisfy(\.isNumber), let length = Int(parts[1]), length <= width
            else { return nil }
            hostBits = width - length
        }
        mask = UInt128.max << hostBits
        network = address.bits & mask
    }

    /// It contains IPv4 addresses only.
    package var isIPv4: Bool { IPAddress.isMapped(network) }

    /// The number after the slash.
    package var prefixLength: Int { (isIPv4 ? 32 : 128) - mask.trailingZeroBitCount }

    package func contains(_ address: IPAddress) -> Bool { address.bits & mask == network }
}
