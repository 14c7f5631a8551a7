import Core
import NodeSettings

/// Server URLs and redundancy.
extension MinIOSettings {
    /// Bitnami's list of servers as URLs; `nil` unless its distributed mode is on.
    mutating func takeBitnamiServers() -> Given? {
        guard let mode = take("DISTRIBUTED_MODE_ENABLED"), !MinIOVariables.isOff(mode.text) else {
            return nil
        }
        guard let nodes = take("DISTRIBUTED_NODES") else {
            refuse(mode.place, "needs a list of servers", "set MINIO_DISTRIBUTED_NODES")
            return nil
        }
        let scheme = environment["MINIO_SCHEME"]?.lowercased() ?? "http"
        let path = take("DATA_DIR")?.text ?? volumes.first ?? fallbackPath
        let urls = nodes.text.replacing(";", with: ",").listItems.map {
            ($0.contains("://") ? $0 : "\(scheme)://\($0)") + ($0.contains("/") ? "" : path)
        }
        return (urls.joined(separator: " "), nodes.place)
    }

    /// Sets this node's name, address and seeds.
    ///
    /// - Returns: Its drives; `nil` after a refusal.
    mutating func translateServers(_ urls: [String], place: String) -> [String]? {
        // An invalid address is refused when the setting is read.
        let listen =
            own(.node.listenAddress).flatMap { HostPort($0) }
            ?? HostPort(host: "0.0.0.0", port: HostPort.defaultPort)
        let list: ServerList
        do { list = try ServerList(urls, defaultPort: listen.port) } catch {
            refuse(place, error.text, error.advice)
            return nil
        }
        if list.usesTLS, !isSet(.http.tlsCertFile) {
            refuse(
                place, "has https URLs, but there is no certificate",
                "put public.crt and private.key into the directory of --certs-dir")
        }
        if list.usesTLS { setDefault(.http.tlsRequired, "true", place: place) }
        guard let local = localServer(in: list, listen: listen, place: place) else { return nil }
        guard list.servers.count > 1 else { return local.drives }
        service.driveCounts = list.servers.map(\.drives.count)
        setDefault(.node.type, "all", place: place)
        map(.node.seedNodes, (list.servers.map { "\($0.address)" }.joined(separator: ","), place))
        setDefault(.node.advertiseAddress, "\(local.address)", place: place)
        setDefault(.node.id, Self.nodeName(local.address), place: place)
        return local.drives
    }

    private mutating func localServer(
        in list: ServerList, listen: HostPort, place: String
    ) -> ServerList.Server? {
        let advertised = own(.node.advertiseAddress).flatMap {
            HostPort($0.lowercased(), defaultPort: listen.port)
        }
        if let named = list.servers.first(where: { $0.address == advertised }) { return named }
        let found = list.local(listen: listen, machine: sources.machine)
        if found.count == 1 { return found[0] }
        refuse(
            place,
            "\(found.isEmpty ? "none" : "more than one") of its servers is this machine with port "
                + "\(listen.port)",
            "check the host names and --address, or set ADVERTISE_ADDRESS to this server's "
                + "host:port as in the URLs")
        return nil
    }

    /// Host names of containers change, and several servers may share one.
    private static func nodeName(_ address: HostPort) -> String {
        let port = address.port == HostPort.defaultPort ? "" : "-\(address.port)"
        return NodeName.shortened(address.host.replacing(":", with: "-") + port, atMost: 43)
    }

    mutating func translateRedundancy() {
        if let trial = take("CI_CD"), !MinIOVariables.isOff(trial.text) {
            setDefault(.node.requireMounts, "false", place: trial.place)
        }
        // The setting wins, and the variables are then reported as ignored.
        guard own(.node.erasureCoding) == nil else { return }
        if let size = take("ERASURE_SET_DRIVE_COUNT") {
            if let count = Int(size.text), (2...ErasureProfile.widthMax).contains(count) {
                service.erasure.widthMax = count
            } else {
                refuse(size.place, "is not a number from 2 to 16", "correct or remove it")
            }
        }
        guard !MinIOVariables.isOff(environment["MINIO_STORAGE_CLASS_STANDARD"]),
            let standard = take("STORAGE_CLASS_STANDARD")
        else { return }
        guard standard.text.hasPrefix("EC:"), let parity = Int(standard.text.dropFirst(3)),
            (1...8).contains(parity)
        else { return refuse(standard.place, "is not a parity", "use a value such as EC:2") }
        service.erasure.parity = parity
    }
}
