import BackupJobs
import ClusterClient
import Audit
import AdminServer
import DeliveryJobs
import HTTPServer
import Access
import Jobs
import AdminAPI
import ClusterView
import Core
import Logging
import Messages
import Metrics
import Migration
import MigrationJobs
import NIOCore
import NodeSettings
import Notifications
import OIDC
import ObjectStore
import Placement
import Provisioning
import RequestTrace
import ServiceLifecycle
import Synchronization
import Vault
import Wire

/// The gateway role: serves S3 to clients, and stores objects on the cluster's other nodes. It has
/// no state of its own. This class assembles the gateway's components and runs their tasks.
package final class Gateway: Service {
    package struct Configuration: Sendable {
        /// This node, as its heartbeats describe it.
        package var node: ProtoNode
        package var settings: NodeSettings
        package var rootKey: (id: String, secret: String)?
        /// The keys that encrypt the secrets of access keys, the current one first; see
        /// `AccessKeyEncryption`.
        package var secretEncryptionKeys: @Sendable () -> [[UInt8]] = { [] }
        /// `ENCRYPTION_KEY`, 32 bytes each, the current one first. May be empty with a transit key.
        package var encryptionKeys: [[UInt8]]
        /// `nil` without `KMS_VAULT_URL`.
        package var vault: VaultClient?
        package var requestsInFlightMax = GatewayLimits.requestsInFlight
        /// The access log's level. Requests that fail by the server's fault are logged as warnings.
        package var accessLogLevel = Logger.Level.debug
        /// How long requests in progress may take to end when the node stops.
        package var stopTimeout = Duration.seconds(20)
        /// Whether to read the backup records in the background, for ``backupStatus``.
        package var monitorsBackups = false
        package var backupSchedule: BackupSchedule?
        /// Names the secrets that a restore needs, if only the data directory holds them.
        package var secretsWarning: String?
        package var startupFiles = StartupFiles([])
        package var http = HTTPOptions()
        package var audit: AuditLog?
        /// `DEFAULT_BUCKETS` and `PROVISION_FILE`.
        package var provisioning = ProvisionSpec()
        /// See `DeclaredTargets`.
        package var targets: [String: TargetChange?] = [:]
        /// The MinIO volume that the node was started on.
        package var volume: TakeoverVolume?
        /// `nil` unless this is a MinIO service.
        package var bucketDrives: BucketDrives?

        package init(node: ProtoNode, settings: NodeSettings, encryptionKeys: [[UInt8]]) {
            self.node = node
            self.settings = settings
            self.encryptionKeys = encryptionKeys
        }
    }

    /// The dependencies that the node provides, whatever its role.
    package struct Dependencies: Sendable {
        /// The node's data directory.
        package var directory: String
        /// Whether to save the mark, the newest catalogue position seen. `false` in a process with
        /// several disks: each has a mark, and any may fail.
        package var savesMark = true
        package var pool: WirePool
        package var addresses: AddressBook
        package var clocks: any Clocks
        package var logger: Logger
        /// Addresses at which coordinators may be found.
        package var seeds: @Sendable () async -> [String]
        /// Current problems with discovery or the certificate, reported in every heartbeat.
        package var problems: @Sendable () -> [String] = { [] }
        /// For `dstnode status`, which does not count them as problems.
        package var notes: [String] = []
        /// `nil` until the node knows its cluster.
        package var cluster: @Sendable () -> ClusterID?
        /// Called when the cluster has been found, to save its id on disk.
        package var onClusterKnown: @Sendable (ClusterID) throws -> Void
        /// Creates this node's metrics.
        package var metrics: any MetricsFactory
        /// For `/metrics`.
        package var metricsText: @Sendable () -> String
        /// If roles share the process: its health checks, which include this gateway's own.
        package var processChecks: (health: Check, ready: Check, redundant: Check)?
        /// Returns the problem, if there is one.
        package typealias Check = @Sendable () async -> String?

        package init(
            directory: String, pool: WirePool, addresses: AddressBook, clocks: any Clocks,
            logger: Logger,
            seeds: @escaping @Sendable () async -> [String],
            cluster: @escaping @Sendable () -> ClusterID?,
            onClusterKnown: @escaping @Sendable (ClusterID) throws -> Void,
            metrics: any MetricsFactory, metricsText: @escaping @Sendable () -> String
        ) {
            self.directory = directory
            self.pool = pool
            self.addresses = addresses
            self.clocks = clocks
            self.logger = logger
            self.seeds = seeds
            self.cluster = cluster
            self.onClusterKnown = onClusterKnown
            self.metrics = metrics
            self.metricsText = metricsText
        }
    }

    private let configuration: Configuration
    private let dependencies: Dependencies
    package let follower: ClusterFollower
    let chunks: RemoteChunkClient
    private let heartbeats: Heartbeats
    let objects: ObjectService
    let service: HTTPService
    private let status: GatewayStatus
    private let jobs: BackgroundJobs
    let traffic: TrafficCounters
    private let keyRing: KeyRingController
    private let providers: IdentityProviders
    private let keyUses: AccessKeyUseReporter
    private let limiter: AccountLimiter
    private let provisioner: Provisioner
    private let directories: DirectoryBuckets?
    private let kms: KMSService?
    private let listeners: Listeners

    package init(_ configuration: Configuration, on dependencies: Dependencies) {
        GatewayLimits.check()
        self.configuration = configuration
        self.dependencies = dependencies
        dependencies.pool.roundTrips.enable()
        let follower = ClusterFollower(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: dependencies.seeds,
            mark: HighWaterMark(
                directory: dependencies.directory, isSaved: dependencies.savesMark,
                logger: dependencies.logger))
        self.follower = follower
        let catalogue = RemoteCatalogueClient(follower: follower, clocks: dependencies.clocks)
        keyRing = KeyRingController(
            values: configuration.encryptionKeys, vault: configuration.vault, follower: follower,
            catalogue: catalogue, logger: dependencies.logger)
        let keyCheck = keyRing.check
        let ring = keyCheck.ring
        let cluster = ClusterSnapshotSource(
            zone: configuration.node.zone, address: configuration.node.address,
            inlineBytesMax: configuration.settings[.data.inlineLimit])
        let keys = AccessKeys(
            root: configuration.rootKey, secretEncryptionKeys: configuration.secretEncryptionKeys)
        let access = AccessStore(
            follower: follower, catalogue: catalogue, logger: dependencies.logger,
            rootKeyID: configuration.rootKey?.id,
            corrections: MinIOCorrections(rootName: configuration.rootKey?.id))
        let startup = StartupProvisioning(
            configuration.provisioning, directory: dependencies.directory)
        providers = IdentityProviders(registeredIn: access, on: dependencies)
        let refusals = RefusalReporter(
            follower: follower, keyCheck: keyCheck, keys: keys, access: access,
            audit: configuration.audit, provisioning: startup, identityProviders: providers)
        follower.observe { state in
            cluster.update(state)
            access.update(state)
            keys.update(state.accessKeys, users: state.users)
        }
        chunks = RemoteChunkClient(
            pool: dependencies.pool, clocks: dependencies.clocks, logger: dependencies.logger,
            readsDirectly: configuration.settings[.data.directReads])
        let objects = ObjectService(
            cluster: cluster, catalogue: catalogue, chunks: chunks, keys: ring,
            clocks: dependencies.clocks,
            memoryBytesMax: configuration.settings[.s3.gatewayMemory])
        self.objects = objects
        heartbeats = Heartbeats(
            node: configuration.node, pool: dependencies.pool, follower: follower,
            logger: dependencies.logger,
            report: { [keyRing] in
                let keyProblems = [keyCheck.problem, keyRing.vaultProblem, ring.problem]
                var report = Heartbeats.Report(
                    problems: dependencies.problems() + keyProblems.compactMap { $0 })
                report.encryptionKeys = keyCheck.reportedValueIDs
                refusals.describe(in: &report)
                report.notes +=
                    dependencies.notes + Self.notes(onSlow: objects.slowNodes, in: follower.state)
                return report
            },
            onAccepted: { _ in refusals.heartbeatWasAccepted() },
            onReply: { [keyRing] in keyRing.recordHeartbeat($0, $1) })
        limiter = AccountLimiter(configuration, dependencies, follower: follower, objects: objects)
        let context = AdminContext(
            pool: dependencies.pool, follower: follower, catalogue: catalogue, chunks: chunks,
            objects: objects, access: access, ring: ring, clocks: dependencies.clocks,
            logger: dependencies.logger,
            region: configuration.settings[.s3.region] ?? "us-east-1",
            secretsWarning: configuration.secretsWarning, startupFiles: configuration.startupFiles)
        kms = configuration.vault.map { KMSService(vault: $0, clocks: dependencies.clocks) }
        jobs = BackgroundJobs(
            context, version: configuration.node.version,
            backupSchedule: configuration.backupSchedule, keyCheck: keyCheck, keys: keys,
            kmsRules: kms?.rules, volume: configuration.volume)
        status = GatewayStatus(
            follower: follower, heartbeats: heartbeats, keyCheck: keyCheck, provisioning: startup,
            targets: DeclaredTargets(configuration.targets), takeover: jobs.migration.gate)
        ImportService(objects).attach(imports: jobs.migration.directory, kms: kms?.importKeys)
        traffic = TrafficCounters(node: configuration.node, clocks: dependencies.clocks)
        keyUses = AccessKeyUseReporter(keys: keys, context: context)
        provisioner = Provisioner(
            context, keys: keys, rootAccessKey: configuration.rootKey?.id, kmsRules: kms?.rules,
            audit: configuration.audit)
        let admin = AdminRouter(
            context, keys: keys, jobs: jobs, traffic: traffic, keyRing: keyRing,
            provisioner: provisioner, localProblems: dependencies.problems)
        listeners = Listeners(
            log: jobs.delivery.log, clocks: dependencies.clocks, region: context.region,
            requestsInFlightMax: configuration.requestsInFlightMax,
            timeline: { follower.state.timeline })
        directories = configuration.bucketDrives.map { [provisioner, status] in
            DirectoryBuckets($0, provisioner: provisioner) { status.readiness == .ok }
        }

        var settings = GatewayContext.Configuration(configuration.settings)
        settings.requestsInFlightMax = configuration.requestsInFlightMax
        let authenticator = Authenticator(
            keys: keys, region: settings.region, clocks: dependencies.clocks,
            allowsVersion2Headers: configuration.settings[.http.signatureV2])
        let shared = GatewayContext(
            configuration: settings, objects: objects,
            gate: AccessGate(
                authenticator: authenticator, access: access, isFresh: { follower.isFresh }),
            limiter: limiter, refusals: refusals, logger: dependencies.logger,
            clocks: dependencies.clocks,
            keyRefusal: { keyCheck.refusal })
        let features = S3Handler.Features(
            kms: kms, delivery: jobs.delivery, listeners: listeners, directories: directories)
        let recorder = RequestRecorder(
            context: shared, metrics: RequestMetrics(factory: dependencies.metrics),
            traffic: traffic,
            auditLog: configuration.audit, accessLogLevel: configuration.accessLogLevel)
        let router = RequestRouter(
            s3: S3Handler(context: shared, features: features), admin: admin,
            iam: IAMService(context: context, access: access, keys: keys),
            identityProviders: providers, recorder: recorder, takeover: jobs.migration.gate,
            cluster: { follower.state.cluster })
        service = HTTPService(
            endpoints: Self.endpoints(status, dependencies), application: router,
            options: configuration.http, logger: dependencies.logger, clocks: dependencies.clocks)
    }

    private static func endpoints(_ status: GatewayStatus, _ dependencies: Dependencies)
        -> NodeEndpoints
    {
        guard let checks = dependencies.processChecks else {
            return NodeEndpoints(
                health: { status.health }, readiness: { status.readiness },
                metrics: dependencies.metricsText)
        }
        return NodeEndpoints(
            health: { NodeEndpoints.CheckResult(problem: await checks.health()) },
            readiness: { NodeEndpoints.CheckResult(problem: await checks.ready()) },
            redundancy: { NodeEndpoints.CheckResult(problem: await checks.redundant()) },
            metrics: dependencies.metricsText)
    }

    private static func notes(onSlow nodes: Set<NodeID>, in state: ClusterState) -> [String] {
        nodes.filter { state.liveness[$0]?.state == .up }.compactMap { state.nodes[$0]?.name }
            .sorted().prefix(GatewayLimits.slowNodesNamedMax).map {
                "storage node \($0) is slow, so requests avoid it: check its disk, CPU and network"
            }
    }

    /// For the port's listener.
    package var http: PortListener.Initializer { service.initializer }

    /// Responds to the other gateways' requests for this one's traffic, and to their reports.
    package func servePeers(on server: WireServer) {
        follower.observe { server.setExpelled($0.removedNodes) }
        var routes = AdminTraffic.routes(reporting: traffic)
        limiter.addRoute(to: &routes)
        server.setRoutes(routes)
    }

    package func isReady() -> Bool { status.readiness == .ok }

    /// Why `/health` fails, and why `/ready` fails; `nil` while the check passes.
    package var problem: String? { status.health.problem }
    package var unreadiness: String? { status.readiness.problem }

    /// For metrics; `nil` until the backup records have been read.
    package var backupStatus: BackupStatus? { jobs.backups.status }
    /// For metrics.
    package var vault: VaultClient? { configuration.vault }
    package var vaultProblem: String? { keyRing.vaultProblem }
    /// For metrics; `nil` in a cluster without erasure coding.
    package var conversionStatus: ConversionStatus? { jobs.conversion.status }
    /// For metrics; `nil` unless a migration is in progress.
    package var migrationStatus: MigrationStatus? { jobs.migration.recentStatus }
    package var delivery: DeliveryService { jobs.delivery }

    /// Call it when the machine is about to be shut down. The gateway reports that it is not ready,
    /// so that load balancers stop using it, but still serves the requests that arrive.
    package func depart(_ reason: String) { status.depart(reason) }

    /// - Throws: ``HeartbeatRefused`` if the cluster refuses this node.
    package func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.service.run() }
            group.addTask { try await self.serve() }
            group.addTask {
                try await self.configuration.vault?.run(logger: self.dependencies.logger)
            }
            group.addTask {
                try? await gracefulShutdown()
                // Report not ready, announce the shutdown to the cluster, and let the requests in
                // flight finish. Then cancel all other tasks.
                self.status.stop()
                async let released: Void = self.jobs.workers.stop()
                await self.heartbeats.sendShutdownNotice()
                await self.service.waitForLoadBalancers()
                self.listeners.stop()
                self.traffic.tracer.stop()
                await self.finishRequests()
                await self.keyUses.flush()
                await released
                throw CancellationError()
            }
            do {
                while try await group.next() != nil {}
            } catch is CancellationError {
                group.cancelAll()
            }
        }
    }

    private func finishRequests() async {
        let timeout = configuration.stopTimeout
        let unfinished = await service.shutdown(atMost: timeout - HTTPLimits.shutdownNoticeTime)
        guard unfinished > 0 else { return }
        dependencies.logger.warning(
            "shutdown timed out with requests in flight: their clients must retry",
            metadata: ["connections": "\(unfinished)", "waited": "\(timeout)"])
    }

    private func serve() async throws {
        if dependencies.cluster() == nil {
            let finder = ClusterFinder(
                pool: dependencies.pool, addresses: dependencies.addresses,
                clocks: dependencies.clocks,
                logger: dependencies.logger,
                seeds: dependencies.seeds, onWaiting: follower.setWaitReason)
            try dependencies.onClusterKnown(try await finder.findCluster())
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.follower.run() }
            group.addTask { await self.objects.run() }
            group.addTask {
                _ = await self.follower.wait(atMost: .seconds(2)) { $0.cluster != nil }
                try await self.heartbeats.run()
            }
            group.addTask { try await self.keyRing.run() }
            group.addTask { try await self.providers.run() }
            group.addTask { try await self.limiter.reporter.run() }
            group.addTask { try await self.keyUses.run() }
            group.addTask { try await self.kms?.run() }
            group.addTask { try await self.directories?.run() }
            group.addTask {
                try await self.status.provisioning.run(self.provisioner) {
                    self.status.canProvision
                }
            }
            group.addTask { [status, jobs, provisioner] in
                try await jobs.migration.takeOver(importer: TakeoverIdentities(provisioner)) {
                    // The buckets' notification rules name these targets.
                    status.hasJoined && status.targets.unreadiness == nil
                }
            }
            group.addTask { [status, jobs, provisioner] in
                try await status.targets.run(provisioner, jobs.delivery) { status.hasJoined }
            }
            if configuration.monitorsBackups {
                group.addTask { try await self.jobs.backups.monitor() }
            }
            group.addTask { try await self.jobs.workers.run() }
            do {
                while try await group.next() != nil {}
            } catch is CancellationError {
                throw CancellationError()
            } catch {
                status.refuse("\(error)")
                throw error
            }
        }
    }
}
