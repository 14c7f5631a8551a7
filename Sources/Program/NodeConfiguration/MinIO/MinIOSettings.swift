import Core
import Foundation
import NodeSettings

/// Translates the command and variables of a MinIO service into variables of a node that runs all
/// roles. A single-role node ignores them: it may share its environment with a MinIO.
struct MinIOSettings {
    /// The given environment with the translated variables.
    private(set) var environment: [String: String]
    /// Of each translated variable, by name.
    private(set) var origins: [String: Origin] = [:]
    private(set) var problems: [ConfigurationProblem] = []
    private(set) var warnings: [ConfigurationProblem] = []
    var service = MinIOService()

    /// A value, and its place as messages name it.
    typealias Given = (text: String, place: String)

    /// `nil` unless the command is `server`.
    let arguments: MinIOArguments?
    let sources: ConfigurationSources
    private let yaml: [String: String]
    private var unread: [String]

    /// - Parameter environment: That of `sources`, normalized.
    /// - Parameter locatesData: Whether to find the data directory. It may wait for DNS or disks.
    init(
        _ sources: ConfigurationSources, environment: [String: String], yaml: [String: String],
        locatesData: Bool = false
    ) {
        self.sources = sources
        self.environment = environment
        self.yaml = yaml
        arguments = sources.machine.serverArguments.map(MinIOArguments.init)
        unread = MinIOVariables.names(in: environment)
        guard arguments != nil || !unread.isEmpty || hasMinIODefaults else { return }
        let type =
            own(.node.type) ?? (arguments == nil ? environment[NodeType.defaultVariable] : "all")
        // A tool that reads a backup has no node type.
        if type == nil, locatesData { translateStaticKey() }
        guard type?.lowercased() == "all" else {
            if arguments != nil {
                refuse("server", "runs all roles, but NODE_TYPE differs", "use `dstnode start`")
            } else if !unread.isEmpty {
                warn(
                    "environment \(unread.joined(separator: ", "))", "ignored",
                    "only a node with NODE_TYPE=all reads MinIO's variables")
            }
            return
        }
        translate(locatesData: locatesData)
    }

    private mutating func translate(locatesData: Bool) {
        problems += arguments?.problems ?? []
        let hasRootKey = translateRootKey()
        // Bitnami's image runs without a command, and has defaults of its own.
        let isBitnami =
            hasRootKey && arguments == nil && sources.machine.isImage
        if hasRootKey, hasMinIODefaults, environment[Setting.keys.encryptionKey.name] != nil {
            warn(
                "environment ENCRYPTION_KEY", "encrypts this store, which needs it at every start",
                "if it comes from an application's env_file, keep a copy and rotate to a key of "
                    + "your own in ENCRYPTION_KEY_FILE")
        }
        if arguments != nil { set(Setting.node.type.name, ("all", "server")) }
        if let json = flag("json") { set(Setting.log.format.name, ("json", json.place)) }
        map(.s3.region, take("SITE_REGION", "REGION", "REGION_NAME"))
        map(.s3.domain, take("DOMAIN"))
        map(.http.console, take("BROWSER"))
        map(.http.consoleRedirect, take("BROWSER_REDIRECT"))
        map(.http.metricsAuth, take("PROMETHEUS_AUTH_TYPE"))
        map(.http.corsOrigins, take("API_CORS_ALLOW_ORIGIN"))
        if hasMinIODefaults { setDefault(.http.corsOrigins, "*") }
        translateAddresses(isBitnami: isBitnami)
        translateCertificates()
        translateStaticKey()
        translateRedundancy()
        translateTargets()
        if locatesData {
            translateDataPath(isBitnami: isBitnami || hasMinIODefaults && sources.machine.isImage)
        }
        service.isService = arguments != nil || hasRootKey || hasMinIODefaults
        service.printsBanner = hasMinIODefaults && flag("json") == nil && flag("quiet") == nil
        service.hasRandomETags = flag("no-compat") != nil
        if locatesData { translateBuckets() }
        for name in unread {
            if let refusal = MinIOVariables.refusal(
                of: name, in: environment, hasCommand: arguments != nil && service.serverCount == 0)
            {
                refuse("environment \(name)", refusal.text, refusal.advice)
            } else if !MinIOVariables.mayOverrideStoredSetting(name, environment[name]) {
                warn("environment \(name)", "is ignored", MinIOVariables.advice(for: name))
            }
        }
    }

    private mutating func translateTargets() {
        service.authorityDirectory = authorityDirectory
        let targets = MinIOTargets(environment, authorities: service.authorityDirectory)
        service.targets = Redacted(targets.changes)
        unread.removeAll(where: targets.read.contains)
        for (variable, text, advice) in targets.warnings {
            warn("environment \(variable)", text, advice)
        }
    }

    private mutating func translateAddresses(isBitnami: Bool) {
        translateAddress(
            .node.listenAddress, flag: "address", take("ADDRESS", "API_PORT_NUMBER", "PORT_NUMBER"))
        translateAddress(
            .http.consoleAddress, flag: "console-address",
            take("CONSOLE_ADDRESS", "CONSOLE_PORT_NUMBER"))
        if isBitnami, !isSet(.node.type), !isSet(.http.consoleAddress), !isSet(.node.listenAddress)
        {
            set(Setting.http.consoleAddress.name, ("0.0.0.0:9001", "default of a MinIO service"))
        }
    }

    private mutating func translateAddress(
        _ setting: Setting, flag name: String, _ variable: Given?
    ) {
        guard var address = flag(name) ?? variable else { return }
        if Int(address.text) != nil { address.text = ":" + address.text }
        // MinIO picks a free port, which no client can depend on.
        if setting == .http.consoleAddress, address.text.hasSuffix(":0") { return }
        if address.text.hasPrefix(":") { address.text = "0.0.0.0" + address.text }
        if flag(name) == nil { map(setting, address) } else { set(setting.name, address) }
    }

    // MARK: Reading and recording

    var hasMinIODefaults: Bool { own(.node.defaultsProfile)?.lowercased() == "minio" }

    /// The text that the node's own flags, variables or file give for a setting.
    func own(_ setting: Setting) -> String? { own(key: setting.key) }

    func own(key: String) -> String? {
        [sources.flags[key], environment[key.uppercased()], yaml[key]]
            .compactMap { $0?.trimmed }.first { !$0.isEmpty }
    }

    /// A default value does not count: the image sets some as variables.
    func isSet(_ setting: Setting) -> Bool {
        own(setting).map { $0 != setting.defaultText } ?? (own(key: setting.fileKey) != nil)
    }

    func flag(_ name: String) -> Given? {
        arguments?.flags[name].map { ($0, "flag --\(name)") }
    }

    /// The first of these variables that is set. The names lack the prefix.
    mutating func take(_ names: String...) -> Given? {
        for name in names.map({ MinIOVariables.prefix + $0 }) {
            guard let text = environment[name] else { continue }
            unread.removeAll { $0 == name }
            return (text, "environment \(name)")
        }
        return nil
    }

    /// Gives a setting its value, and refuses if it has a different one.
    mutating func map(_ setting: Setting, _ given: Given?) {
        guard let given else { return }
        if !isSet(setting) { return set(setting.name, given) }
        let areBothOff = MinIOVariables.isOff(given.text) && MinIOVariables.isOff(own(setting))
        if own(setting) != given.text, !areBothOff {
            refuse(given.place, "conflicts with \(setting.name)", "keep one of them")
        }
    }

    mutating func setDefault(
        _ setting: Setting, _ text: String, place: String = "DEFAULTS_PROFILE=minio"
    ) {
        if own(setting) == nil { set(setting.name, (text, place)) }
    }

    mutating func set(_ name: String, _ given: Given) {
        environment[name] = given.text
        origins[name] = .minio(given.place)
    }

    mutating func refuse(_ place: String, _ text: String, _ advice: String) {
        problems.append(ConfigurationProblem(place: place, name: "", text: text, advice: advice))
    }

    mutating func warn(_ place: String, _ text: String, _ advice: String) {
        warnings.append(ConfigurationProblem(place: place, name: "", text: text, advice: advice))
    }
}
