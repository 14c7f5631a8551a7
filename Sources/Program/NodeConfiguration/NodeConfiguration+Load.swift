import Core
import Foundation
import NodeSettings

extension NodeConfiguration {
    /// Reads and checks all settings.
    ///
    /// - Throws: ``ConfigurationProblems`` with everything that is wrong, not only the first thing.
    package static func load(_ sources: ConfigurationSources) throws -> LoadedConfiguration {
        var reader = SettingReader(sources, locatesData: true)
        let configuration = read(&reader, sources)
        guard reader.problems.isEmpty, let configuration else {
            throw ConfigurationProblems(problems: reader.problems, warnings: reader.warnings)
        }
        return LoadedConfiguration(
            configuration: configuration, warnings: reader.warnings,
            values: Setting.all.compactMap { reader.values[$0] })
    }

    /// - Returns: `nil` only if a problem was recorded. Refused values are replaced by
    ///   placeholders, so that the checks of combinations still run.
    private static func read(
        _ reader: inout SettingReader, _ sources: ConfigurationSources
    ) -> NodeConfiguration? {
        let type = NodeType(&reader, environment: sources.environment)
        let role = type?.role
        checkBackend(&reader)
        let listenAddress = reader.validValue(.node.listenAddress)
        checkDomains(&reader)
        let disks = DiskSettings(&reader, type)
        let nodeName = readNodeName(&reader) ?? ""
        let advertised = readAdvertiseAddress(&reader, listen: listenAddress) ?? placeholderAddress
        let dataPath = readDataPath(&reader) ?? ""
        // This setting is read here only to order its problem among the others.
        reader.read([.node.replicationFactor])
        let erasureCoding = readErasureCoding(&reader)
        let seeds = reader.addresses(.node.seedNodes)
        let capacity = disks.isSet ? nil : readCapacity(&reader, type)
        reader.read([.node.zone])
        let clusterName = reader.validValue(.node.clusterName) ?? ""
        let secrets = reader.hexKeys(.node.clusterSecret, countMax: 2)
        reader.read([.node.joinToken])
        let bootstrapExpect = reader.validValue(.node.bootstrapExpect) ?? 1
        let formation = readFormation(&reader) ?? .auto
        let rootKey = readRootKey(&reader, isUsed: role == .gateway)
        let keys = reader.encryptionKeys()
        let vault = reader.vault(isUsed: role == .gateway)
        reader.read([
            .s3.region, .s3.gatewayMemory, .data.metadataRanges, .data.repairDelay,
            .data.garbageGrace, .data.sweepAge, .data.staleUploadsExpiry, .data.lifecycleDay,
            .data.lifecycleRate, .data.upgradeFinalizeAfter, .data.undoWindow,
        ])
        let backup = readBackup(&reader, role, sources)
        reader.read([.data.scrubInterval, .data.fsckInterval, .data.repairRate, .data.scrubRate])
        let http = HTTPSettings(&reader, role)
        let audit = AuditDestination(&reader, role)
        let provisioning = readProvisioning(&reader, role, sources)
        reader.read([.data.inlineLimit, .log.level, .log.format])
        let discovery = readDiscovery(&reader)
        reader.read([.node.lifecycle, .node.launchHook, .node.terminationHookTimeout])
        let tokenStore = TokenStoreSettings(&reader, type == .all ? .coordinator : role)
        reader.read(Setting.all)
        guard let role else { return nil }
        var configuration = NodeConfiguration(
            settings: reader.settings, role: role, isAllInOne: type == .all, nodeName: nodeName,
            advertiseAddress: advertised, dataPath: dataPath, disks: disks,
            erasureCoding: erasureCoding, seeds: seeds, capacityBytes: capacity,
            clusterSecrets: secrets, formation: formation, rootKey: rootKey, encryptionKeys: keys,
            vault: vault, backup: backup, http: http, auditDestination: audit,
            provisioning: provisioning, discovery: discovery, tokenStore: tokenStore,
            minio: reader.minio)
        configuration.settings[.node.clusterName] = clusterName
        configuration.settings[.node.bootstrapExpect] = bootstrapExpect
        if disks.isSet { configuration.machine = configuration.nodeName }
        if !reader.isFileUnreadable {
            if type == .all { configuration.completeAllInOne(&reader) }
            configuration.check(role, &reader)
            configuration.checkComments(&reader)
            configuration.checkPlaceholders(&reader)
        }
        return configuration
    }

    /// The node's listen address, for local commands that need no other setting; `nil` if it is
    /// unset or invalid.
    package static func listenAddress(_ sources: ConfigurationSources) -> HostPort? {
        var reader = SettingReader(sources)
        return reader.validValue(.node.listenAddress)
    }

    /// A smaller capacity cannot hold one segment per disk and the index.
    package static let capacityBytesMin = 64 << 20
    private static let placeholderAddress = HostPort(host: "0.0.0.0", port: HostPort.defaultPort)

    // MARK: Single settings

    private static func readNodeName(_ reader: inout SettingReader) -> String? {
        if let nodeName = reader.parse(.node.id, as: .simpleName) { return nodeName }
        let host = String(reader.machine.hostName.prefix(64))
        guard reader.values[.node.id] == nil else { return nil }
        guard SettingFormat.isSimpleName(host) else {
            reader.reportMissing(
                .node.id, "is not set and the host name is not a valid node name",
                "use 1 to 64 letters, digits, dots, hyphens or underscores")
            return nil
        }
        reader.derive(.node.id, host, from: .hostName)
        return host
    }

    private static func readAdvertiseAddress(
        _ reader: inout SettingReader, listen: HostPort?
    ) -> HostPort? {
        if let address = reader.parse(
            .node.advertiseAddress, as: .address(defaultPort: listen?.port))
        {
            if address.isWildcard {
                reader.refuse(
                    .node.advertiseAddress,
                    "'\(address)' is not an address that other nodes can connect to",
                    "use this machine's address and port")
            }
            return address
        }
        guard let listen, reader.values[.node.advertiseAddress] == nil else { return nil }
        let address: HostPort
        let from: Origin
        if !listen.isWildcard {
            (address, from) = (listen, .derived("LISTEN_ADDRESS"))
        } else if let own = reader.machine.address {
            address = HostPort(host: own, port: listen.port)
            from = .derived("the machine's address")
        } else if let own = HostPort(reader.machine.hostName, defaultPort: listen.port) {
            address = own
            from = .hostName
        } else {
            reader.reportMissing(
                .node.advertiseAddress, "is not set and this machine has no address",
                "use the address and port that other nodes connect to")
            return nil
        }
        reader.derive(.node.advertiseAddress, "\(address)", from: from)
        return address
    }

    /// Other roles ignore the setting, so that one unit file can pass it to all.
    private static func readCapacity(_ reader: inout SettingReader, _ type: NodeType?) -> Int? {
        if type == .all, reader.text(.node.capacity) == nil {
            reader.derive(.node.capacity, "auto", from: .derived("NODE_TYPE=all"))
            return nil
        }
        if reader.text(.node.capacity)?.lowercased() == "auto" { return nil }
        return switch type {
        case .all, .storage: reader.parse(.node.capacity, as: .gigabytes(min: capacityBytesMin))
        case nil: reader.parse(.node.capacity, as: .gigabytes(min: 0))
        case .coordinator, .gateway: 0
        }
    }

    private static func readFormation(_ reader: inout SettingReader) -> Formation? {
        guard let text = reader.text(.node.formCluster) else { return nil }
        switch text.lowercased() {
        case "auto": return .auto
        case "never": return .never
        default: break
        }
        if let date = try? Date(text, strategy: .iso8601) {
            return .until(WallTime(milliseconds: Int64(date.timeIntervalSince1970 * 1000)))
        }
        reader.refuse(
            .node.formCluster, "'\(text)' is not a valid value",
            "use auto, never, or the time after which no cluster is formed, as YYYY-MM-DDThh:mm:ssZ"
        )
        return nil
    }

    /// - Parameter isUsed: If not, the secret key may come alone: systemd gives all nodes of a
    ///   machine the same credentials.
    private static func readRootKey(_ reader: inout SettingReader, isUsed: Bool) -> RootKey? {
        let accessKey = reader.text(.keys.rootAccessKey)
        let secretKey = reader.text(.keys.rootSecretKey)
        // MinIO also takes an e-mail address or Base64, and a passphrase.
        let isMinIO = reader.values[.keys.rootSecretKey]?.origin.isMinIO == true
        if let accessKey, isMinIO {
            // Commas and spaces separate the fields of an Authorization header.
            if !(3...128).contains(accessKey.utf8.count)
                || accessKey.unicodeScalars.contains(where: {
                    $0 == "," || $0 == " " || $0.isInvisible
                })
            {
                reader.refuse(
                    .keys.rootAccessKey, "'\(accessKey)' is not a valid access key",
                    "use 3 to 128 characters without commas or spaces")
            }
        } else if let accessKey, accessKey.utf8.count < 3 || !SettingFormat.isSimpleName(accessKey)
        {
            reader.refuse(
                .keys.rootAccessKey, "'\(accessKey)' is not a valid access key",
                "use 3 to 64 letters, digits, dots, hyphens or underscores")
        }
        if let secretKey {
            if SettingText.isQuoted(secretKey) {
                reader.warn(
                    .keys.rootSecretKey, "is in quotation marks, which count as part of the key",
                    "remove them unless clients use them too")
            }
            let isPrintable = secretKey.utf8.allSatisfy {
                isMinIO ? $0 >= 0x20 : (0x21...0x7E).contains($0)
            }
            if !isPrintable || !(8...256).contains(secretKey.utf8.count) {
                reader.refuse(
                    .keys.rootSecretKey, "is not a valid secret key",
                    "use 8 to 256 printable ASCII characters without spaces")
            }
        }
        if accessKey != nil, secretKey == nil {
            reader.reportMissing(
                .keys.rootSecretKey, "is not set, but ROOT_ACCESS_KEY is",
                "set ROOT_SECRET_KEY or ROOT_SECRET_KEY_FILE too")
        }
        if isUsed, accessKey == nil, secretKey != nil {
            reader.reportMissing(
                .keys.rootAccessKey, "is not set, but ROOT_SECRET_KEY is",
                "set ROOT_ACCESS_KEY or ROOT_ACCESS_KEY_FILE too")
        }
        guard let accessKey, let secretKey else { return nil }
        return RootKey(accessKey: accessKey, secretKey: Redacted(secretKey))
    }

    private static func checkDomains(_ reader: inout SettingReader) {
        let api = reader.value(.s3.domain)
        let website = reader.value(.s3.websiteDomain)
        if website != nil, website == api {
            reader.refuse(
                .s3.websiteDomain, "is the same as S3_DOMAIN",
                "give websites a domain of their own, such as web.example.com")
        }
    }
}
