import ArgumentParser
import Core
import Foundation
import Logging
import NIOPosix
import NodeAssembly
import NodeConfiguration
import NodeSettings
import Telemetry

/// `dstnode dev`: three coordinators, five storage nodes and two gateways in this process, each
/// with its own directory and port, speaking to each other as they would across machines.
struct DevCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Run a whole cluster in one process, for evaluation.",
        discussion: """
            State is kept in --home: data, generated secrets, client.env for stock S3 clients. \
            DST_GATEWAY_PORTS (9000,9001), DST_NODE_PORTS (9010,9011,…,9017) and DST_CAPACITY \
            (20GB for each storage node) change the defaults; REPAIR_DELAY, GARBAGE_GRACE, \
            UNDO_WINDOW, SWEEP_AGE, STALE_UPLOADS_EXPIRY, LIFECYCLE_DAY, LIFECYCLE_RATE, \
            METADATA_RANGES, \
            LOG_LEVEL, LOG_FORMAT, AUDIT_LOG, AUDIT_READS, METRICS_TOKEN, TRUSTED_PROXIES, \
            S3_ALLOW_SIGV2, CONSOLE, DEFAULT_BUCKETS, ERASURE_CODING, SSE_C_ALLOW_HTTP (here true \
            by default) and the TLS_ settings are passed to all nodes.
            """)

    /// The settings that are passed from the environment to the nodes.
    static let handedOn: [Setting] = [
        .data.repairDelay, .data.garbageGrace, .data.sweepAge, .data.staleUploadsExpiry,
        .data.metadataRanges, .node.replicationFactor, .s3.region, .s3.domain, .s3.gatewayMemory,
        .node.clusterName, .log.level, .log.format, .log.auditLog, .log.auditReads,
        .http.metricsToken, .http.trustedProxies, .http.tlsCertFile, .http.tlsKeyFile,
        .http.tlsRequired, .http.tlsCAFile, .s3.websiteDomain, .data.lifecycleDay,
        .data.lifecycleRate, .http.customerKeysOverHTTP, .http.console, .s3.defaultBuckets,
        .node.erasureCoding, .keys.vaultURL, .keys.vaultToken, .keys.vaultMount, .data.undoWindow,
        .keys.vaultNamespace, .keys.vaultCAFile, .keys.kmsDefaultKey, .keys.kmsCacheTTL,
        .http.signatureV2,
    ]

    @Option(help: "Directory of the cluster's state.")
    var home = ".dstorage"

    func run() async throws {
        let home = DevHome(path: URL(fileURLWithPath: home).standardizedFileURL.path)
        let environment = SettingText.environment
        let plan = DevPlan(
            gatewayPorts: try ports(
                "DST_GATEWAY_PORTS", environment, DevPlan.defaultGatewayPorts),
            nodePorts: try ports("DST_NODE_PORTS", environment, DevPlan.defaultNodePorts))
        try FileManager.default.createDirectory(
            atPath: home.path, withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        let secrets = try DevSecrets(in: home)
        let configurations = try configurations(plan, home, secrets, environment)
        LoggingSetup.bootstrap(
            level: configurations[0].settings[.log.level],
            format: configurations[0].settings[.log.format])
        // Lock the directories before checking the ports, so that a dev cluster that is already
        // running is not reported as a foreign process on a port.
        let bases: [NodeBase]
        do {
            try UnsupportedLibrary.check()
            bases = try configurations.map {
                try NodeBase($0, group: MultiThreadedEventLoopGroup.singleton)
            }
        } catch {
            Terminal.printError("\(error)")
            throw ExitCode(EX_CONFIG)
        }
        let taken = plan.takenPorts()
        guard taken.isEmpty else {
            Terminal.printError(
                """
                port \(taken.map(String.init).joined(separator: ", ")) is in use by another \
                process: stop it, or set DST_GATEWAY_PORTS (two ports) and DST_NODE_PORTS \
                (eight) to free ones
                """)
            throw ExitCode(EX_CONFIG)
        }
        try write(home, plan, secrets, gateway: configurations[configurations.count - 1])
        try await NodeService.run(bases, logger: Logger(label: "dev"))
    }

    private func ports(
        _ name: String, _ environment: [String: String], _ standard: [Int]
    ) throws -> [Int] {
        guard let text = environment[name], !text.isEmpty else { return standard }
        guard let ports = DevPlan.ports(text, count: standard.count) else {
            throw ValidationError(
                "\(name): '\(text.printable)' is not \(standard.count) different ports; use a list such as "
                    + standard.map(String.init).joined(separator: ","))
        }
        return ports
    }

    private func configurations(
        _ plan: DevPlan, _ home: DevHome, _ secrets: DevSecrets, _ environment: [String: String]
    ) throws -> [NodeConfiguration] {
        let seeds = plan.nodes.filter { $0.role == .coordinator }.map { "127.0.0.1:\($0.port)" }
        var common = [
            Setting.node.clusterSecret.name: secrets.clusterSecret,
            Setting.keys.encryptionKey.name: secrets.encryptionKey,
            Setting.keys.rootAccessKey.name: secrets.rootAccessKey,
            Setting.keys.rootSecretKey.name: secrets.rootSecretKey,
            Setting.node.seedNodes.name: seeds.joined(separator: ","),
            Setting.node.clusterName.name: "dev",
            Setting.http.customerKeysOverHTTP.name: "true",
            Setting.node.capacity.name: environment["DST_CAPACITY"] ?? "20GB",
        ]
        for setting in Self.handedOn {
            for name in [setting.name] + (setting.isSecret ? [setting.fileName] : []) {
                if let value = environment[name], !value.isEmpty { common[name] = value }
            }
        }
        var configurations: [NodeConfiguration] = []
        for node in plan.nodes {
            let own = [
                Setting.node.type.name: node.role.rawValue, Setting.node.id.name: node.name,
                Setting.node.listenAddress.name: "127.0.0.1:\(node.port)",
                Setting.node.dataPath.name: home.nodePath(node.name),
                Setting.node.zone.name: node.zone,
            ]
            do {
                let loaded = try NodeConfiguration.load(
                    ConfigurationSources(
                        flags: [:], environment: common.merging(own) { $1 }, yamlPath: nil,
                        machine: .init(hostName: "localhost", address: nil)))
                configurations.append(loaded.configuration)
            } catch {
                Terminal.printError("\(error)")
                throw ExitCode(EX_CONFIG)
            }
        }
        if case .profile(let profile) = configurations[0].erasureCoding,
            profile.width > DevPlan.storageCount
        {
            Terminal.printError(
                "ERASURE_CODING: \(profile) needs \(profile.width) disks, and `dstnode dev` has "
                    + "\(DevPlan.storageCount); use 3+2 or auto")
            throw ExitCode(EX_CONFIG)
        }
        return configurations
    }

    private func write(
        _ home: DevHome, _ plan: DevPlan, _ secrets: DevSecrets, gateway: NodeConfiguration
    ) throws {
        let region = gateway.settings[.s3.region] ?? "us-east-1"
        let certificate = gateway.settings[.http.tlsRequired] ? gateway.http.certificate : nil
        let endpoint = plan.nodes.first { $0.role == .gateway }.map {
            "\(certificate == nil ? "http" : "https")://127.0.0.1:\($0.port)"
        }
        var variables = """
            # Read by stock S3 clients: . \(home.clientEnvironmentPath)
            export AWS_ENDPOINT_URL=\(endpoint ?? "")
            export AWS_ACCESS_KEY_ID=\(secrets.rootAccessKey)
            export AWS_SECRET_ACCESS_KEY=\(secrets.rootSecretKey)
            export AWS_REGION=\(region)
            export AWS_DEFAULT_REGION=\(region)

            """
        if let certificate {
            let path = URL(fileURLWithPath: gateway.settings[.http.tlsCAFile] ?? certificate.chain)
                .path
            variables += "export AWS_CA_BUNDLE='\(path.replacing("'", with: "'\\''"))'\n"
        }
        try DurableFile.replace(
            home.clientEnvironmentPath, with: Array(variables.utf8), mode: 0o600)
        let addresses = plan.nodes.map { "\($0.name) 127.0.0.1:\($0.port)\n" }.joined()
        try DurableFile.replace(home.addressesPath, with: Array(addresses.utf8), mode: 0o600)
    }
}
