import AdminAPI
import AdminServer
import Backup
import BackupJobs
import Core
import Gateway
import Messages
import NodeConfiguration
import NodeSettings
import Telemetry
import Vault

/// Builds a `Gateway` from a ``NodeBase`` and its settings, and runs it.
enum GatewayAssembly {
    static func run(_ base: NodeBase) async throws {
        let configuration = base.configuration
        let directory = base.directory
        let metrics = base.metrics
        var settings = Gateway.Configuration(
            node: node(base), settings: configuration.settings,
            encryptionKeys: configuration.encryptionKeys.map(\.value))
        settings.vault = try configuration.vault.map { try VaultClient($0, clocks: base.clocks) }
        settings.rootKey = configuration.rootKey.map { ($0.accessKey, $0.secretKey.value) }
        settings.secretEncryptionKeys = base.secretEncryptionKeys
        settings.provisioning = configuration.provisioning.value
        settings.targets = configuration.minio.targets.value
        settings.bucketDrives = bucketDrives(base)
        settings.volume = base.shared?.volume
        settings.startupFiles = StartupFiles(configuration.minio.startupFiles)
        settings.monitorsBackups = true
        settings.secretsWarning = GeneratedSecrets.backupWarning(configuration)
        settings.http = base.host.httpOptions
        let schedule: BackupSchedule? = try backupSchedule(configuration)
        settings.backupSchedule = schedule
        let audit = try AuditAssembly.log(base)
        settings.audit = audit
        var dependencies = Gateway.Dependencies(
            directory: directory.path,
            pool: base.pool, addresses: base.addresses, clocks: base.clocks,
            logger: base.logger, seeds: base.seeds,
            cluster: { directory.identity.cluster },
            onClusterKnown: { try directory.join($0) },
            metrics: metrics, metricsText: { base.shared?.metricsText ?? metrics.text })
        dependencies.processChecks = (base.shared?.checks).map {
            ($0.health, $0.ready, $0.redundant)
        }
        dependencies.problems = {
            base.problems() + (base.shared?.replicaProblems ?? [])
                + [schedule?.targetProblem].compactMap { $0 }
        }
        dependencies.notes = configuration.notes
        dependencies.savesMark = configuration.disks.paths.isEmpty
        let gateway = Gateway(settings, on: dependencies)
        base.shared?.follow(gateway.follower)
        gateway.servePeers(on: base.server)
        guard let audit else { return try await serve(gateway, on: base) }
        try await audit.run { try await serve(gateway, on: base) }
    }

    private static func backupSchedule(_ node: NodeConfiguration) throws -> BackupSchedule? {
        guard let location = node.backup.target else { return nil }
        let placement: BackupPlacement = BackupPlacement(
            of: location, dataPaths: node.isAllInOne ? node.disks.paths + [node.dataPath] : [])
        let values: NodeSettings = node.settings
        return BackupSchedule(
            target: try location.target(s3: node.backup.s3), interval: values[.backup.interval],
            keep: values[.backup.keep], withData: values[.backup.withData],
            rate: values[.backup.rate], incrementalBytes: values[.backup.incrementalSize],
            warning: placement.warning)
    }

    private static func serve(_ gateway: Gateway, on base: NodeBase) async throws {
        try await base.serve(
            NodeChecks(
                isOpen: { true }, problem: { gateway.problem },
                unreadiness: { gateway.unreadiness },
                departing: DepartureHooks(depart: { gateway.depart($0) }, departureBlocker: { nil })
            ),
            http: gateway.http
        ) {
            async let _: Void = LaunchWatch.run(base.host) { gateway.unreadiness }
            try await GatewayMetrics.run(gateway, on: base)
        }
    }

    private static func bucketDrives(_ base: NodeBase) -> BucketDrives? {
        let service = base.configuration.minio
        guard service.isService else { return nil }
        return BucketDrives(
            paths: service.drives, recordPath: base.directory.path(of: "bucket-directories"),
            isBucket: { BucketDirectories.isBucket($0, on: $1, of: service) },
            mayChange: { !BucketDirectories.holdsMinIO($0) })
    }

    private static func node(_ base: NodeBase) -> ProtoNode {
        .with {
            $0.id = base.directory.identity.node.data
            $0.name = base.configuration.nodeName
            $0.role = .gateway
            $0.address = base.configuration.advertiseAddress.description
            $0.zone = base.configuration.zone
            ($0.machine, $0.disk) = (base.configuration.machine, base.configuration.disk)
            $0.membership = .member
            $0.version = BuildInfo.version
            $0.featureVersionMax = UInt32(FeatureVersion.current)
        }
    }
}
