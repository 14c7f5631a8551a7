import Core

/// The servers and drives of `server http://node{1...4}/data{1...2}`. Pure.
///
/// Pools are merged: a cluster spreads its data over all disks.
struct ServerList: Sendable, Equatable {
    struct Server: Sendable, Equatable {
        let address: HostPort
        var drives: [String]
    }

    typealias Defect = PathList.Defect

    /// Each runs a coordinator, and a Raft group has no more members.
    static let serversMax = 31
    private static let patternBytesMax = 600

    /// In the order of their first URLs.
    private(set) var servers: [Server] = []
    let usesTLS: Bool

    /// - Parameter defaultPort: For a URL without a port.
    init(_ patterns: [String], defaultPort: Int) throws(Defect) {
        usesTLS = patterns.first?.hasPrefix("https://") == true
        let scheme = usesTLS ? "https://" : "http://"
        var urls: [String] = []
        for pattern in patterns {
            // Not quoted: it may hold a password.
            guard pattern.hasPrefix(scheme), pattern.utf8.count <= Self.patternBytesMax,
                !pattern.contains(where: "@?#,".contains)
            else {
                throw Defect(
                    text: "has an entry that is not \(scheme)HOST[:PORT]/PATH",
                    advice: "give only directories, or only URLs with the same scheme")
            }
            try PathList.expand(pattern, into: &urls, countMax: Self.serversMax * PathList.countMax)
        }
        for url in urls {
            let rest = url.dropFirst(scheme.count)
            let authority = rest.prefix { $0 != "/" }
            guard let address = HostPort(authority.lowercased(), defaultPort: defaultPort),
                !address.isWildcard, authority.count < rest.count
            else {
                throw Defect(
                    text: "'\(url.printable)' does not name a server and a directory",
                    advice: "use URLs such as http://node{1...4}:9000/data{1...2}")
            }
            try add(try PathList.normalized(String(rest.dropFirst(authority.count))), to: address)
        }
        for server in servers { _ = try PathList.parse(server.drives.joined(separator: ",")) }
    }

    private mutating func add(_ drive: String, to address: HostPort) throws(Defect) {
        if let index = servers.firstIndex(where: { $0.address == address }) {
            return servers[index].drives.append(drive)
        }
        guard servers.count < Self.serversMax else {
            throw Defect(
                text: "names more than \(Self.serversMax) servers",
                advice: "add the others as storage nodes, as in \"Grow a cluster\" in the manual")
        }
        servers.append(Server(address: address, drives: [drive]))
    }

    /// The servers that may be this process. Names are compared before any is resolved, because
    /// Kubernetes publishes a pod's name only after the pod has started.
    func local(listen: HostPort, machine: ConfigurationSources.Machine) -> [Server] {
        let candidates = servers.filter { $0.address.port == listen.port }
        let own = machine.hostName.lowercased()
        let tests: [(String) -> Bool] = [
            { $0 == listen.host.lowercased() }, { $0 == own },
            { $0.hasPrefix(own + ".") || own.hasPrefix($0 + ".") },
        ]
        for test in tests {
            let matches = candidates.filter { test($0.address.host) }
            if matches.count == 1 { return matches }
        }
        let hosts = machine.localHosts(candidates.map(\.address.host), listen)
        return candidates.filter { hosts.contains($0.address.host) }
    }
}
