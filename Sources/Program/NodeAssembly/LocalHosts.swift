import Core
import Foundation
import NIOCore
import NodeConfiguration

/// Finds this machine among the hosts of server URLs. Blocks.
enum LocalHosts {
    private static let lookUpSeconds: Double = 10
    /// An orchestrator may publish a container's name well after its start.
    private static let waitMax = Duration.seconds(120)

    /// - Parameter waits: Whether to retry while none is local and some do not resolve.
    static func among(_ hosts: [String], listen: HostPort, waits: Bool) -> [String] {
        let deadline = ContinuousClock.now + (waits ? waitMax : .zero)
        var isFirst = true
        while true {
            let calls = hosts.map { host in BlockingCall { addresses(of: host) } }
            let own = listen.isWildcard ? interfaceAddresses : addresses(of: listen.host)
            let resolved = BlockingCall.values(of: calls, within: lookUpSeconds).map { $0 ?? [] }
            let local = zip(hosts, resolved).filter { _, addresses in
                addresses.contains { own.contains($0) || listen.isWildcard && $0.hasPrefix("127.") }
            }
            guard local.isEmpty, resolved.contains([]), ContinuousClock.now < deadline else {
                return local.map(\.0)
            }
            if exchange(&isFirst, with: false) {
                let line = "waiting for a host of the server URLs to resolve to this machine\n"
                _ = write(STDERR_FILENO, line, line.utf8.count)
            }
            sleep(1)
        }
    }

    private static var interfaceAddresses: [String] {
        ((try? System.enumerateDevices()) ?? []).compactMap { $0.address?.ipAddress }
    }

    /// Empty if the name does not resolve.
    private static func addresses(of host: String) -> [String] {
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, nil, &list) == 0, let first = list else { return [] }
        defer { freeaddrinfo(first) }
        return sequence(first: first) { $0.pointee.ai_next }.compactMap { entry in
            var text = [UInt8](repeating: 0, count: Int(NI_MAXHOST))
            let result = getnameinfo(
                entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil,
                0, NI_NUMERICHOST)
            return result == 0 ? String(decoding: text.prefix { $0 != 0 }, as: UTF8.self) : nil
        }
    }
}
