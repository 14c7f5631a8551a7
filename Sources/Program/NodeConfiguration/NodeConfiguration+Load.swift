import Core
import Foundation
import Logging

extension NodeConfiguration {
    /// Reads and checks all settings.
    ///
    /// - Throws: ``ConfigurationProblems`` with everything that is wrong, not only the first thing.
    package static func load(_ sources: ConfigurationSources) throws -> LoadedConfiguration {
        var reader = SettingReader(sources)
        let configuration = read(&reader, sources)
        guard reader.problems.isEmpty, let configuration else {
            throw ConfigurationProblems(problems: reader.problems, warnings: reader.warnings)
        }
        return LoadedConfiguration(
            configuration: configuration, warnings: reader.warnings,
            values: Setting.allCases.compactMap { reader.values[$0] })
    }

    /// - Returns: `nil` only where a problem was noted. Values that were refused are replaced by
    ///   stand-ins, so that the checks of combinations still run.
    private static func read(
        _ reader: inout SettingReader, _ sources: ConfigurationSources
    ) -> NodeConfiguration? {
        let type = NodeType(&reader, environment: sources.environment)
        let role = type?.role
        checkBackend(&reader)
        let listenAddress = reader.address(.listenAddress, defaultPort: nil)
        let domains = readDomains(&reader)
        let disks = DiskSettings(&reader, type)
        var configuration = NodeConfiguration(
            role: role ?? .gateway, isAllInOne: type == .all,
            label: readLabel(&reader) ?? "",
            listenAddress: listenAddress ?? standIn,
            advertiseAddress: readAdvertiseAddress(&reader, listen: listenAddress) ?? standIn,
            dataPath: readDataPath(&reader) ?? "", disks: disks,
            replicationFactor: reader.whole(.replicationFactor, in: 1...Limits.replicationFactorMax)
                ?? 3,
            erasureCoding: readErasureCoding(&reader), seeds: reader.addresses(.seedNodes),
            capacityBytes: disks.isSet ? nil : readCapacity(&reader, type),
            zone: reader.label(.zone) ?? "",
            clusterName: reader.label(.clusterName) ?? "",
            clusterSecrets: reader.hexKeys(.clusterSecret, countMax: 2),
            joinToken: readJoinToken(&reader),
            bootstrapExpect: readBootstrapExpect(&reader) ?? 1,
            formation: readFormation(&reader) ?? .auto,
            rootKey: readRootKey(&reader),
            encryptionKeys: reader.encryptionKeys(),
            vault: reader.vault(isUsed: role == .gateway),
            region: reader.label(.s3Region),
            domain: domains.api, websiteDomain: domains.website,
            gatewayMemoryBytes: reader.size(.gatewayMemory, min: gatewayMemoryBytesMin)
                ?? gatewayMemoryBytesMin,
            metadataRanges: reader.whole(.metadataRanges, in: 1...64) ?? 1,
            repairDelay: reader.duration(.repairDelay, in: .seconds(10)...week) ?? week,
            garbageGrace: reader.duration(.garbageGrace, in: .seconds(1)...week) ?? week,
            sweepAge: reader.duration(.sweepAge, in: .seconds(1)...year) ?? year,
            staleUploadsExpiry: readStaleUploadsExpiry(&reader),
            lifecycleDay: reader.duration(.lifecycleDay, in: .seconds(1)...day) ?? day,
            lifecycleRate: reader.whole(.lifecycleRate, in: 1...1_000_000) ?? 1,
            upgradeFinalizeAfter: readFinalizeAfter(&reader),
            backup: readBackup(&reader, role, sources), maintenance: MaintenanceSettings(&reader),
            http: HTTPSettings(&reader, role), audit: AuditSettings(&reader, role),
            provisioning: readProvisioning(&reader, role, sources),
            inlineBytesMax: readInlineLimit(&reader),
            logLevel: reader.choice(.logLevel, of: Logger.Level.self, aliases: levelAliases)
                ?? .info,
            logFormat: reader.choice(.logFormat, of: LogFormat.self) ?? .auto,
            discovery: readDiscovery(&reader),
            lifecycle: reader.choice(.lifecycle, of: Lifecycle.self) ?? .none,
            hooks: LifecycleHookSettings(&reader),
            tokenStore: TokenStoreSettings(&reader, type == .all ? .coordinator : role))
        if disks.isSet { configuration.machine = configuration.label }
        if let role, !reader.isFileUnreadable {
            if type == .all { configuration.completeAllInOne(&reader) }
            configuration.check(role, &reader)
        }
        return role == nil ? nil : configuration
    }

    /// Where the node listens, for tools beside it that need nothing else; `nil` where that is not
    /// said or makes no sense.
    package static func listenAddress(_ sources: ConfigurationSources) -> HostPort? {
        var reader = SettingReader(sources)
        return reader.address(.listenAddress, defaultPort: nil)
    }

    /// Less holds not even one segment per disk and the index.
    package static let capacityBytesMin = 64 << 20
    /// Less serves too few requests at once.
    package static let gatewayMemoryBytesMin = 96 << 20
    private static let year = Duration.seconds(365 * 86400)
    private static let week = Duration.seconds(7 * 86400)
    private static let day = Duration.seconds(86400)
    private static let levelAliases: [String: Logger.Level] = [
        "warn": .warning, "err": .error, "crit": .critical, "fatal": .critical,
    ]
    private static let standIn = HostPort(host: "0.0.0.0", port: HostPort.defaultPort)

    // MARK: Single settings

    private static func readLabel(_ reader: inout SettingReader) -> String? {
        if let label = reader.label(.nodeID) { return label }
        let host = String(reader.machine.hostName.prefix(64))
        guard reader.values[.nodeID] == nil else { return nil }
        guard reader.isLabel(host) else {
            reader.miss(
                .nodeID, "is not set and the host name is not a valid node name",
                "use 1 to 64 letters, digits, dots, hyphens or underscores")
            return nil
        }
        reader.derive(.nodeID, host, from: .hostName)
        return host
    }

    private static func readAdvertiseAddress(
        _ reader: inout SettingReader, listen: HostPort?
    ) -> HostPort? {
        if let address = reader.address(.advertiseAddress, defaultPort: listen?.port) {
            if address.isWildcard {
                reader.refuse(
                    .advertiseAddress,
                    "'\(address)' is not an address that other nodes can connect to",
                    "use this machine's address and port")
            }
            return address
        }
        guard let listen, reader.values[.advertiseAddress] == nil else { return nil }
        let address: HostPort
        let from: Origin
        if !listen.isWildcard {
            (address, from) = (listen, .derived("LISTEN_ADDRESS"))
        } else if let own = reader.machine.address {
            address = HostPort(host: own, port: listen.port)
            from = .derived("the machine's address")
        } else if let own = HostPort(reader.machine.hostName, defaultPort: listen.port) {
            (address, from) = (own, .hostName)
        } else {
            reader.miss(
                .advertiseAddress, "is not set and this machine has no address",
                "use the address and port that other nodes connect to")
            return nil
        }
        reader.derive(.advertiseAddress, "\(address)", from: from)
        return address
    }

    /// Other roles ignore the setting, so that one unit file can pass it to all.
    private static func readCapacity(_ reader: inout SettingReader, _ type: NodeType?) -> Int? {
        if type == .all, reader.text(.capacity) == nil {
            reader.derive(.capacity, "auto", from: .derived("NODE_TYPE=all"))
            return nil
        }
        if reader.text(.capacity)?.lowercased() == "auto" { return nil }
        return switch type {
        case .all, .storage: reader.gigabytes(.capacity, min: capacityBytesMin)
        case nil: reader.gigabytes(.capacity, min: 0)
        case .coordinator, .gateway: 0
        }
    }

    private static func readBootstrapExpect(_ reader: inout SettingReader) -> Int? {
        guard let text = reader.text(.bootstrapExpect) else { return nil }
        if let count = Int(text), (1...7).contains(count), count % 2 == 1 { return count }
        reader.refuse(
            .bootstrapExpect, "'\(text)' is not an odd number from 1 to 7",
            "use 3 (or 5): an even number of coordinators adds no fault tolerance"
        )
        return nil
    }

    private static func readJoinToken(_ reader: inout SettingReader) -> Redacted<JoinToken>? {
        guard let text = reader.text(.joinToken) else { return nil }
        if let token = JoinToken(text) { return Redacted(token) }
        reader.refuse(
            .joinToken, "is not a join token",
            "use the output of `dstnode token create`: dst1.ROLE. and three parts of hex digits")
        return nil
    }

    private static func readFormation(_ reader: inout SettingReader) -> Formation? {
        guard let text = reader.text(.formCluster) else { return nil }
        switch text.lowercased() {
        case "auto": return .auto
        case "never": return .never
        default: break
        }
        if let date = try? Date(text, strategy: .iso8601) {
            return .until(WallTime(milliseconds: Int64(date.timeIntervalSince1970 * 1000)))
        }
        reader.refuse(
            .formCluster, "'\(text)' is not a valid value",
            "use auto, never, or the time after which no cluster is formed, as YYYY-MM-DDThh:mm:ssZ"
        )
        return nil
    }

    /// - Returns: `nil` for never.
    private static func readStaleUploadsExpiry(_ reader: inout SettingReader) -> Duration? {
        guard let text = reader.text(.staleUploadsExpiry) else { return nil }
        if text.lowercased() == "off" || DurationText.parse(text) == .zero { return nil }
        return reader.duration(.staleUploadsExpiry, in: .seconds(1)...year)
    }

    /// - Returns: `nil` for never.
    private static func readInlineLimit(_ reader: inout SettingReader) -> Int {
        if reader.text(.inlineLimit) == "0" { return 0 }
        guard let bytes = reader.size(.inlineLimit, min: 0) else { return 0 }
        if bytes > Limits.inlineBytesMax {
            reader.refuse(
                .inlineLimit, "\(reader.text(.inlineLimit) ?? "") is too large",
                "use \(ByteSize.format(Limits.inlineBytesMax)) or less")
        }
        return bytes
    }

    private static func readFinalizeAfter(_ reader: inout SettingReader) -> Duration? {
        guard reader.text(.upgradeFinalizeAfter)?.lowercased() != "off" else { return nil }
        return reader.duration(.upgradeFinalizeAfter, in: .seconds(1)...year)
    }

    private static func readRootKey(_ reader: inout SettingReader) -> RootKey? {
        let accessKey = reader.text(.rootAccessKey)
        let secretKey = reader.text(.rootSecretKey)
        // MinIO also takes an e-mail address and a passphrase.
        let isMinIO = reader.values[.rootSecretKey]?.origin.isMinIO == true
        if let accessKey,
            accessKey.utf8.count < 3
                || !reader.isLabel(isMinIO ? accessKey.replacing("@", with: ".") : accessKey)
        {
            reader.refuse(
                .rootAccessKey, "'\(accessKey)' is not a valid access key",
                "use 3 to 64 letters, digits, dots, hyphens or underscores")
        }
        if let secretKey {
            if SettingText.isQuoted(secretKey) {
                reader.warn(
                    .rootSecretKey, "is in quotation marks, which count as part of the key",
                    "remove them unless clients use them too")
            }
            let isPrintable = secretKey.utf8.allSatisfy {
                isMinIO ? $0 >= 0x20 : (0x21...0x7E).contains($0)
            }
            if !isPrintable || !(8...256).contains(secretKey.utf8.count) {
                reader.refuse(
                    .rootSecretKey, "is not a valid secret key",
                    "use 8 to 256 printable ASCII characters without spaces")
            }
        }
        if accessKey != nil, secretKey == nil {
            reader.miss(
                .rootSecretKey, "is not set, but ROOT_ACCESS_KEY is",
                "set ROOT_SECRET_KEY or ROOT_SECRET_KEY_FILE too")
        }
        if accessKey == nil, secretKey != nil {
            reader.miss(
                .rootAccessKey, "is not set, but ROOT_SECRET_KEY is",
                "set ROOT_ACCESS_KEY or ROOT_ACCESS_KEY_FILE too")
        }
        guard let accessKey, let secretKey else { return nil }
        return RootKey(accessKey: accessKey, secretKey: Redacted(secretKey))
    }

    private static func readDomains(
        _ reader: inout SettingReader
    ) -> (api: String?, website: String?) {
        let api = readDomain(.s3Domain, example: "s3.example.com", &reader)
        let website = readDomain(.websiteDomain, example: "web.example.com", &reader)
        if website != nil, website == api {
            reader.refuse(
                .websiteDomain, "is the same as S3_DOMAIN",
                "give websites a domain of their own, such as web.example.com")
        }
        return (api, website)
    }

    private static func readDomain(
        _ setting: Setting, example: String, _ reader: inout SettingReader
    ) -> String? {
        guard let text = reader.text(setting) else { return nil }
        if let parsed = HostPort(text, defaultPort: 1), parsed.host == text {
            return text.lowercased()
        }
        reader.refuse(setting, "'\(text)' is not a domain", "use a name such as \(example)")
        return nil
    }
}
