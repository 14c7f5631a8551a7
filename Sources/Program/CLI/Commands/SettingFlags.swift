import ArgumentParser
import Foundation
import NodeConfiguration

/// Every setting as a flag. A test holds this list against ``Setting``.
struct SettingFlags: ParsableArguments {
    @Option(
        name: .customLong("config"),
        help: "A YAML file of settings (node_type: storage …). Default: DST_CONFIG.")
    var config: String?

    @Option(help: "\(Setting.nodeType.summary)")
    var nodeType: String?
    @Option(help: "\(Setting.nodeID.summary)")
    var nodeId: String?
    @Option(
        name: [.customLong("address"), .customLong("listen-address")],
        help: "\(Setting.listenAddress.summary)")
    var listenAddress: String?
    @Option(help: "\(Setting.advertiseAddress.summary)")
    var advertiseAddress: String?
    @Option(help: "\(Setting.dataPath.summary)")
    var dataPath: String?
    @Option(parsing: .upToNextOption, help: "\(Setting.dataPaths.summary)")
    var dataPaths: [String] = []
    @Option(help: "\(Setting.requireMounts.summary)")
    var requireMounts: String?
    @Option(help: "\(Setting.replicateCatalogue.summary)")
    var replicateCatalogue: String?
    @Option(help: "\(Setting.storageBackend.summary)")
    var storageBackend: String?
    @Option(
        name: [.customLong("replication"), .customLong("replication-factor")],
        help: "\(Setting.replicationFactor.summary)")
    var replicationFactor: String?
    @Option(help: "\(Setting.erasureCoding.summary)")
    var erasureCoding: String?
    @Option(
        name: [.customLong("discovery"), .customLong("discovery-method")],
        help: "\(Setting.discoveryMethod.summary)")
    var discoveryMethod: String?
    @Option(
        name: [.customLong("seeds"), .customLong("seed-nodes")],
        help: "\(Setting.seedNodes.summary)")
    var seedNodes: String?
    @Option(
        name: .customLong("discovery-dns-names"), help: "\(Setting.discoveryDNSNames.summary)")
    var discoveryDNSNames: String?
    @Option(
        name: .customLong("discovery-dns-server"), help: "\(Setting.discoveryDNSServer.summary)")
    var discoveryDNSServer: String?
    @Option(help: "\(Setting.discoveryPort.summary)")
    var discoveryPort: String?
    @Option(help: "\(Setting.discoveryAzureClientID.summary)")
    var discoveryAzureClientId: String?
    @Option(help: "\(Setting.lifecycle.summary)")
    var lifecycle: String?
    @Option(help: "\(Setting.launchHook.summary)")
    var launchHook: String?
    @Option(help: "\(Setting.terminationHookTimeout.summary)")
    var terminationHookTimeout: String?
    @Option(
        name: [.customLong("capacity"), .customLong("capacity-gb")],
        help: "\(Setting.capacity.summary)")
    var capacityGb: String?
    @Option(help: "\(Setting.zone.summary)")
    var zone: String?
    @Option(help: "\(Setting.clusterName.summary)")
    var clusterName: String?
    @Option(help: "A file with CLUSTER_SECRET. \(Setting.clusterSecret.summary)")
    var clusterSecretFile: String?
    @Option(help: "A file with JOIN_TOKEN. \(Setting.joinToken.summary)")
    var joinTokenFile: String?
    @Option(help: "\(Setting.joinTokenSource.summary)")
    var joinTokenSource: String?
    @Option(help: "\(Setting.storageTokenTarget.summary)")
    var storageTokenTarget: String?
    @Option(help: "\(Setting.gatewayTokenTarget.summary)")
    var gatewayTokenTarget: String?
    @Option(help: "\(Setting.joinTokenLifetime.summary)")
    var joinTokenLifetime: String?
    @Option(help: "\(Setting.bootstrapExpect.summary)")
    var bootstrapExpect: String?
    @Option(help: "\(Setting.formCluster.summary)")
    var formCluster: String?
    @Option(help: "\(Setting.rootAccessKey.summary)")
    var rootAccessKey: String?
    @Option(help: "A file with ROOT_SECRET_KEY. \(Setting.rootSecretKey.summary)")
    var rootSecretKeyFile: String?
    @Option(help: "A file with ENCRYPTION_KEY. \(Setting.encryptionKey.summary)")
    var encryptionKeyFile: String?
    @Option(help: "\(Setting.vaultURL.summary)")
    var kmsVaultUrl: String?
    @Option(help: "\(Setting.vaultRingKey.summary)")
    var kmsVaultRingKey: String?
    @Option(help: "\(Setting.vaultOldRingKey.summary)")
    var kmsVaultOldRingKey: String?
    @Option(help: "A file with KMS_VAULT_TOKEN. \(Setting.vaultToken.summary)")
    var kmsVaultTokenFile: String?
    @Option(help: "\(Setting.vaultRoleID.summary)")
    var kmsVaultRoleId: String?
    @Option(help: "A file with KMS_VAULT_SECRET_ID. \(Setting.vaultSecretID.summary)")
    var kmsVaultSecretIdFile: String?
    @Option(help: "\(Setting.vaultKubernetesRole.summary)")
    var kmsVaultKubernetesRole: String?
    @Option(help: "\(Setting.vaultJWTFile.summary)")
    var kmsVaultJwtFile: String?
    @Option(help: "\(Setting.vaultAuthMount.summary)")
    var kmsVaultAuthMount: String?
    @Option(help: "\(Setting.vaultMount.summary)")
    var kmsVaultMount: String?
    @Option(help: "\(Setting.vaultNamespace.summary)")
    var kmsVaultNamespace: String?
    @Option(help: "\(Setting.vaultCAFile.summary)")
    var kmsVaultCaFile: String?
    @Option(help: "\(Setting.vaultCheckInterval.summary)")
    var kmsVaultCheckInterval: String?
    @Option(help: "\(Setting.kmsDefaultKey.summary)")
    var sseKmsDefaultKey: String?
    @Option(help: "\(Setting.kmsCacheTTL.summary)")
    var sseKmsCacheTtl: String?
    @Option(name: .customLong("s3-region"), help: "\(Setting.s3Region.summary)")
    var s3Region: String?
    @Option(name: .customLong("s3-domain"), help: "\(Setting.s3Domain.summary)")
    var s3Domain: String?
    @Option(help: "\(Setting.websiteDomain.summary)")
    var websiteDomain: String?
    @Option(help: "\(Setting.defaultBuckets.summary)")
    var defaultBuckets: String?
    @Option(help: "\(Setting.provisionFile.summary)")
    var provisionFile: String?
    @Option(help: "\(Setting.gatewayMemory.summary)")
    var gatewayMemory: String?
    @Option(help: "\(Setting.metadataRanges.summary)")
    var metadataRanges: String?
    @Option(help: "\(Setting.repairDelay.summary)")
    var repairDelay: String?
    @Option(help: "\(Setting.repairRate.summary)")
    var repairRate: String?
    @Option(help: "\(Setting.scrubInterval.summary)")
    var scrubInterval: String?
    @Option(help: "\(Setting.scrubRate.summary)")
    var scrubRate: String?
    @Option(help: "\(Setting.fsckInterval.summary)")
    var fsckInterval: String?
    @Option(help: "\(Setting.inlineLimit.summary)")
    var inlineLimit: String?
    @Option(help: "\(Setting.garbageGrace.summary)")
    var garbageGrace: String?
    @Option(help: "\(Setting.sweepAge.summary)")
    var sweepAge: String?
    @Option(help: "\(Setting.staleUploadsExpiry.summary)")
    var staleUploadsExpiry: String?
    @Option(help: "\(Setting.lifecycleDay.summary)")
    var lifecycleDay: String?
    @Option(help: "\(Setting.lifecycleRate.summary)")
    var lifecycleRate: String?
    @Option(help: "\(Setting.upgradeFinalizeAfter.summary)")
    var upgradeFinalizeAfter: String?
    @Option(help: "\(Setting.backupTarget.summary)")
    var backupTarget: String?
    @Option(help: "\(Setting.backupInterval.summary)")
    var backupInterval: String?
    @Option(help: "\(Setting.backupKeep.summary)")
    var backupKeep: String?
    @Option(help: "\(Setting.backupWithData.summary)")
    var backupWithData: String?
    @Option(help: "\(Setting.backupRate.summary)")
    var backupRate: String?
    @Option(name: .customLong("backup-s3-endpoint"), help: "\(Setting.backupS3Endpoint.summary)")
    var backupS3Endpoint: String?
    @Option(name: .customLong("backup-s3-region"), help: "\(Setting.backupS3Region.summary)")
    var backupS3Region: String?
    @Option(name: .customLong("backup-s3-access-key"), help: "\(Setting.backupS3AccessKey.summary)")
    var backupS3AccessKey: String?
    @Option(
        name: .customLong("backup-s3-secret-key-file"),
        help: "A file with BACKUP_S3_SECRET_KEY. \(Setting.backupS3SecretKey.summary)")
    var backupS3SecretKeyFile: String?
    @Option(name: .customLong("backup-s3-ca-file"), help: "\(Setting.backupS3CAFile.summary)")
    var backupS3CAFile: String?
    @Option(name: .customLong("tls-cert-file"), help: "\(Setting.tlsCertFile.summary)")
    var tlsCertFile: String?
    @Option(name: .customLong("tls-key-file"), help: "\(Setting.tlsKeyFile.summary)")
    var tlsKeyFile: String?
    @Option(name: .customLong("tls-required"), help: "\(Setting.tlsRequired.summary)")
    var tlsRequired: String?
    @Option(name: .customLong("tls-ca-file"), help: "\(Setting.tlsCAFile.summary)")
    var tlsCAFile: String?
    @Option(name: .customLong("trusted-proxies"), help: "\(Setting.trustedProxies.summary)")
    var trustedProxies: String?
    @Option(name: .customLong("sse-c-allow-http"), help: "\(Setting.customerKeysOverHTTP.summary)")
    var customerKeysOverHTTP: String?
    @Option(name: .customLong("s3-allow-sigv2"), help: "\(Setting.signatureV2.summary)")
    var signatureV2: String?
    @Option(name: .customLong("console"), help: "\(Setting.console.summary)")
    var console: String?
    @Option(help: "\(Setting.consoleAddress.summary)")
    var consoleAddress: String?
    @Option(
        name: .customLong("metrics-token-file"),
        help: "A file with METRICS_TOKEN. \(Setting.metricsToken.summary)")
    var metricsTokenFile: String?
    @Option(name: .customLong("audit-log"), help: "\(Setting.auditLog.summary)")
    var auditLog: String?
    @Option(name: .customLong("audit-reads"), help: "\(Setting.auditReads.summary)")
    var auditReads: String?
    @Option(name: .customLong("audit-overflow"), help: "\(Setting.auditOverflow.summary)")
    var auditOverflow: String?
    @Option(name: .customLong("audit-buffer"), help: "\(Setting.auditBuffer.summary)")
    var auditBuffer: String?
    @Option(name: .customLong("audit-rotate-size"), help: "\(Setting.auditRotateSize.summary)")
    var auditRotateSize: String?
    @Option(name: .customLong("audit-rotate-keep"), help: "\(Setting.auditRotateKeep.summary)")
    var auditRotateKeep: String?
    @Option(
        name: .customLong("audit-token-file"),
        help: "A file with AUDIT_TOKEN. \(Setting.auditToken.summary)")
    var auditTokenFile: String?
    @Option(help: "\(Setting.logLevel.summary)")
    var logLevel: String?
    @Option(help: "\(Setting.logFormat.summary)")
    var logFormat: String?

    /// What was given, by setting key.
    var given: [String: String] {
        func key(_ setting: Setting) -> String { setting.isSecret ? setting.fileKey : setting.key }
        let all: [(Setting, String?)] = [
            (.nodeType, nodeType), (.nodeID, nodeId), (.listenAddress, listenAddress),
            (.advertiseAddress, advertiseAddress), (.dataPath, dataPath),
            (.dataPaths, dataPaths.isEmpty ? nil : dataPaths.joined(separator: ",")),
            (.requireMounts, requireMounts), (.replicateCatalogue, replicateCatalogue),
            (.storageBackend, storageBackend), (.replicationFactor, replicationFactor),
            (.erasureCoding, erasureCoding),
            (.discoveryMethod, discoveryMethod), (.seedNodes, seedNodes), (.capacity, capacityGb),
            (.zone, zone), (.clusterName, clusterName), (.clusterSecret, clusterSecretFile),
            (.joinToken, joinTokenFile), (.bootstrapExpect, bootstrapExpect),
            (.formCluster, formCluster), (.rootAccessKey, rootAccessKey),
            (.rootSecretKey, rootSecretKeyFile), (.encryptionKey, encryptionKeyFile),
            (.vaultURL, kmsVaultUrl), (.vaultRingKey, kmsVaultRingKey),
            (.vaultOldRingKey, kmsVaultOldRingKey), (.vaultToken, kmsVaultTokenFile),
            (.vaultRoleID, kmsVaultRoleId), (.vaultSecretID, kmsVaultSecretIdFile),
            (.vaultKubernetesRole, kmsVaultKubernetesRole), (.vaultJWTFile, kmsVaultJwtFile),
            (.vaultAuthMount, kmsVaultAuthMount), (.vaultMount, kmsVaultMount),
            (.vaultNamespace, kmsVaultNamespace), (.vaultCAFile, kmsVaultCaFile),
            (.vaultCheckInterval, kmsVaultCheckInterval),
            (.kmsDefaultKey, sseKmsDefaultKey), (.kmsCacheTTL, sseKmsCacheTtl),
            (.s3Region, s3Region), (.s3Domain, s3Domain), (.gatewayMemory, gatewayMemory),
            (.defaultBuckets, defaultBuckets), (.provisionFile, provisionFile),
            (.websiteDomain, websiteDomain), (.metadataRanges, metadataRanges),
            (.repairDelay, repairDelay), (.garbageGrace, garbageGrace), (.sweepAge, sweepAge),
            (.staleUploadsExpiry, staleUploadsExpiry), (.lifecycleDay, lifecycleDay),
            (.lifecycleRate, lifecycleRate), (.customerKeysOverHTTP, customerKeysOverHTTP),
            (.logLevel, logLevel), (.logFormat, logFormat), (.console, console),
            (.consoleAddress, consoleAddress), (.signatureV2, signatureV2),
            (.discoveryDNSNames, discoveryDNSNames), (.discoveryDNSServer, discoveryDNSServer),
            (.discoveryPort, discoveryPort), (.discoveryAzureClientID, discoveryAzureClientId),
            (.lifecycle, lifecycle), (.upgradeFinalizeAfter, upgradeFinalizeAfter),
            (.repairRate, repairRate), (.scrubInterval, scrubInterval), (.scrubRate, scrubRate),
            (.fsckInterval, fsckInterval), (.inlineLimit, inlineLimit),
            (.backupTarget, backupTarget), (.backupInterval, backupInterval),
            (.backupWithData, backupWithData), (.backupRate, backupRate),
            (.backupKeep, backupKeep), (.backupS3Endpoint, backupS3Endpoint),
            (.backupS3Region, backupS3Region), (.backupS3AccessKey, backupS3AccessKey),
            (.backupS3SecretKey, backupS3SecretKeyFile), (.backupS3CAFile, backupS3CAFile),
            (.tlsCertFile, tlsCertFile), (.tlsKeyFile, tlsKeyFile), (.tlsRequired, tlsRequired),
            (.tlsCAFile, tlsCAFile), (.trustedProxies, trustedProxies),
            (.metricsToken, metricsTokenFile), (.auditLog, auditLog), (.auditReads, auditReads),
            (.auditOverflow, auditOverflow), (.auditBuffer, auditBuffer),
            (.auditRotateSize, auditRotateSize), (.auditRotateKeep, auditRotateKeep),
            (.auditToken, auditTokenFile),
            (.launchHook, launchHook), (.terminationHookTimeout, terminationHookTimeout),
            (.joinTokenSource, joinTokenSource), (.joinTokenLifetime, joinTokenLifetime),
            (.storageTokenTarget, storageTokenTarget), (.gatewayTokenTarget, gatewayTokenTarget),
        ]
        return Dictionary(
            uniqueKeysWithValues: all.compactMap { setting, text in
                text.map { (key(setting), $0) }
            })
    }

    /// Reads flags, environment and YAML; says on standard error what is wrong and ends with
    /// `EX_CONFIG`.
    func load() throws -> LoadedConfiguration {
        try refusing { try NodeConfiguration.load($0) }
    }

    /// What concerns discovery alone.
    func loadDiscovery() throws -> NodeConfiguration.DiscoveryPlan {
        try refusing { try NodeConfiguration.loadDiscovery($0) }
    }

    private func refusing<Loaded>(
        _ load: (ConfigurationSources) throws -> Loaded
    ) throws -> Loaded {
        do {
            return try load(
                ConfigurationSources(
                    flags: given, environment: ProcessInfo.processInfo.environment,
                    yamlPath: config,
                    machine: .current()))
        } catch let error as ConfigurationProblems {
            for warning in error.warnings { Terminal.complain("warning: \(warning)") }
            let count = error.problems.count
            // The problems last: a log is read from its end.
            Terminal.complain(
                "\(count) problem\(count == 1 ? "" : "s"); nothing was started\n\(error)")
            throw ExitCode(EX_CONFIG)
        }
    }
}
