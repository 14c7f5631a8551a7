import Foundation
import NodeConfiguration

extension ConfigurationSources.Machine {
    /// Reads the facts about this machine that the settings' defaults depend on.
    package static func current() -> Self {
        var name = [CChar](repeating: 0, count: 256)
        let result = gethostname(&name, name.count - 1)
        let hostName = result == 0 ? text(of: name) : "localhost"
        var machine = Self(hostName: hostName, address: outwardAddress())
        machine.serverArguments = Container.serverArguments
        machine.isImage = Container.isImage
        machine.isOnVolume = Container.isOnVolume
        machine.isOnAnonymousVolume = Container.isOnAnonymousVolume
        let arguments = ProcessArguments.current
        let startsNode = arguments.first == "start" || MinIOArguments.words(in: arguments) != nil
        machine.localHosts = { LocalHosts.among($0, listen: $1, waits: startsNode) }
        return machine
    }

    /// The source IPv4 address of packets to other machines. It is the local address of a UDP
    /// socket that is connected to a documentation address (RFC 5737), which sends nothing.
    private static func outwardAddress() -> String? {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(9).bigEndian
        inet_pton(AF_INET, "198.51.100.1", &address.sin_addr)
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isConnected = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                connect(descriptor, generic, length) == 0
                    && getsockname(descriptor, generic, &length) == 0
            }
        }
        guard isConnected else { return nil }
        var text = [CChar](repeating: 0, count: Int(INET_ADDRSTRLEN))
        guard inet_ntop(AF_INET, &address.sin_addr, &text, socklen_t(text.count)) != nil else {
            return nil
        }
        return Self.text(of: text)
    }

    /// Decodes a C string, up to its zero byte.
    private static func text(of characters: [CChar]) -> String {
        String(decoding: characters.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
