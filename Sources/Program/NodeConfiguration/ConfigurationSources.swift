import Core

/// The sources of settings, in order of precedence: flags, environment, YAML, the service manager's
/// credentials (for secrets), and defaults.
package struct ConfigurationSources: Sendable {
    /// The facts about this machine that some defaults depend on.
    package struct Machine: Sendable {
        package var hostName: String
        /// The address of the interface with a route to other machines; `nil` if there is none.
        package var address: String?
        /// The arguments of the node's `server` command; `nil` if it has another command.
        package var serverArguments: [String]?
        /// Whether this is a container of the dstorage image.
        package var isImage = false
        /// Whether a path outlasts that container.
        package var isOnVolume: @Sendable (String) -> Bool = { _ in false }
        /// Whether a path is on a volume that the container engine created for this container.
        package var isOnAnonymousVolume: @Sendable (String) -> Bool = { _ in false }
        /// Those of the hosts that resolve to an address of the listener. May block.
        package var localHosts: @Sendable ([String], _ listen: HostPort) -> [String] = { _, _ in []
        }

        package init(hostName: String, address: String?) {
            self.hostName = hostName
            self.address = address
        }
    }

    /// By ``Setting/key`` or ``Setting/fileKey``.
    package var flags: [String: String]
    package var environment: [String: String]
    /// `--config`; `nil`: the file that `DST_CONFIG` names, if any.
    package var yamlPath: String?
    package var machine: Machine

    package init(
        flags: [String: String], environment: [String: String], yamlPath: String?, machine: Machine
    ) {
        self.flags = flags
        self.environment = environment
        self.yamlPath = yamlPath
        self.machine = machine
    }

    /// The normalized environment, with the settings that MinIO's command and variables stand for.
    package var translatedEnvironment: [String: String] {
        MinIOSettings(self, environment: SettingText.normalized(environment), yaml: [:]).environment
    }
}

/// Where one value was found.
package enum Origin: Sendable, Equatable, CustomStringConvertible {
    case flag(String)
    case environment(String)
    case yaml(path: String, line: Int)
    /// A credential file from the service manager.
    case credential(String)
    /// MinIO's flag or variable, as messages name it.
    case minio(String)
    case standard
    /// Derived from other values, which the text names.
    case derived(String)

    static let hostName = Origin.derived("the host name")

    package var description: String {
        switch self {
        case .flag(let name): "flag --\(name)"
        case .environment(let name): "environment \(name)"
        case .yaml(let path, let line): "\(path):\(line)"
        case .credential(let path): path
        case .minio(let place): place
        case .standard: "default"
        case .derived(let from): "default: \(from)"
        }
    }

    var isMinIO: Bool {
        if case .minio = self { true } else { false }
    }

    /// A source with a smaller rank takes precedence.
    var rank: Int {
        switch self {
        case .flag: 0
        case .environment, .minio: 1
        case .yaml: 2
        case .credential: 3
        case .standard, .derived: 4
        }
    }
}
