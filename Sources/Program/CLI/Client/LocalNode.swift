import Core
import Foundation
import NodeConfiguration
import NodeSettings

/// The node whose settings are in this process's environment, as when a command runs in the node's
/// container.
enum LocalNode {
    /// The node's listen address, as reachable from this machine.
    static func address() -> HostPort {
        let environment = ProcessInfo.processInfo.environment
        let listen = NodeConfiguration.listenAddress(
            ConfigurationSources(
                flags: [:], environment: environment, yamlPath: nil,
                machine: .current()))
        guard let listen, !listen.isWildcard else {
            return HostPort(host: "127.0.0.1", port: listen?.port ?? HostPort.defaultPort)
        }
        return listen
    }

    /// From `environment` and the file that its `DST_CONFIG` names.
    static func tls(_ environment: [String: String]) -> ClientTLSSettings {
        ClientTLSSettings(
            ConfigurationSources(
                flags: [:], environment: environment, yamlPath: nil,
                machine: .current()))
    }

    /// Whether the settings in `environment` are a coordinator's.
    static func isCoordinator(_ environment: [String: String]) -> Bool {
        environment[Setting.node.type.name]?.lowercased() == NodeRole.coordinator.rawValue
    }

    /// The variables of standard S3 clients, derived from a gateway's own settings in
    /// `environment`. Empty if the node is not a gateway.
    ///
    /// - Parameter prefersTLS: Use HTTPS even if the gateway does not require it.
    /// - Throws: If a file that the settings name cannot be read.
    static func clientEnvironment(_ environment: [String: String], prefersTLS: Bool) throws
        -> [String: String]
    {
        let environment = ConfigurationSources(
            flags: [:], environment: environment, yamlPath: nil, machine: .current()
        ).translatedEnvironment
        let type =
            (environment[Setting.node.type.name] ?? environment[NodeType.defaultVariable])
            .flatMap { NodeType(rawValue: $0.lowercased()) }
        guard type == .gateway || type == .all else { return [:] }
        var variables: [String: String] = [:]
        let listen = environment[Setting.node.listenAddress.name].flatMap { HostPort($0) }
        let port = listen?.port ?? HostPort.defaultPort
        let host = listen.map { $0.isWildcard ? "127.0.0.1" : $0.host } ?? "127.0.0.1"
        let tls = tls(environment)
        let scheme =
            tls.certificateFile != nil && (tls.requiresTLS || prefersTLS) ? "https" : "http"
        variables["AWS_ENDPOINT_URL"] = "\(scheme)://\(HostPort(host: host, port: port))"
        variables["AWS_ACCESS_KEY_ID"] = try value(of: .keys.rootAccessKey, environment)
        variables["AWS_SECRET_ACCESS_KEY"] = try value(of: .keys.rootSecretKey, environment)
        variables["AWS_REGION"] = environment[Setting.s3.region.name]
        return variables.filter { !$0.value.isEmpty }
    }

    private static func value(
        of setting: Setting, _ environment: [String: String]
    ) throws -> String? {
        if let value = environment[setting.name], !value.isEmpty { return value }
        guard let path = environment[setting.fileName], !path.isEmpty else { return nil }
        return try CommandFailure.reading(path)
    }
}
