import ClusterClient
import Jobs
import Access
import AdminAPI
import ClusterView
import Core
import Logging
import ObjectStore
import S3
import Wire

/// The services of a gateway that the admin handlers share.
package struct AdminContext: JobContext {
    package let pool: WirePool
    package let follower: ClusterFollower
    package let catalogue: any CatalogueClient
    let chunks: RemoteChunkClient
    package let objects: ObjectService
    package let access: AccessStore
    package let ring: KeyRing
    package let clocks: any Clocks
    package let logger: Logger
    /// The region that buckets are reported to be in.
    package let region: String
    /// Warns that a restore needs secrets from this node's data directory.
    let secretsWarning: String?
    let startupFiles: StartupFiles
    /// A fair lock in the form of a budget of one byte, so that only one key derivation at a time
    /// holds memory.
    let derivationLock: MemoryBudget

    package init(
        pool: WirePool, follower: ClusterFollower, catalogue: any CatalogueClient,
        chunks: RemoteChunkClient, objects: ObjectService, access: AccessStore, ring: KeyRing,
        clocks: any Clocks, logger: Logger, region: String, secretsWarning: String?,
        startupFiles: StartupFiles
    ) {
        self.pool = pool
        self.follower = follower
        self.catalogue = catalogue
        self.chunks = chunks
        self.objects = objects
        self.access = access
        self.ring = ring
        self.clocks = clocks
        self.logger = logger
        self.region = region
        self.secretsWarning = secretsWarning
        self.startupFiles = startupFiles
        derivationLock = MemoryBudget(bytesMax: 1, clocks: clocks)
    }

    package var system: AdminCatalogue { AdminCatalogue(catalogue: catalogue, clocks: clocks) }

    /// The object service, with waits for memory counted as this caller's.
    func objects(for caller: AdminCaller) -> ObjectService {
        objects.acting(for: Caller(client: caller.client))
    }
}

extension AdminRouter {
    package init(
        _ context: AdminContext, keys: AccessKeys, jobs: BackgroundJobs, traffic: TrafficCounters,
        keyRing: KeyRingController, provisioner: Provisioner,
        localProblems: @escaping @Sendable () -> [String]
    ) {
        let follower = context.follower
        let monitor = DeliveryMonitor(jobs.delivery, follower: follower, clocks: context.clocks)
        let targets = AdminTargets(context: context, monitor: monitor)
        let identities = MinIOIdentityStore(
            context: context, keys: keys, rootAccessKey: provisioner.rootAccessKey)
        self.init([
            AdminKeys(
                catalogue: context.system, keys: keys, clocks: context.clocks,
                logger: context.logger,
                cluster: { follower.state },
                barrier: { try await follower.waitForGateways(toApply: $0) },
                access: context.access, migration: jobs.migration, targets: targets),
            AdminTokens(
                catalogue: context.system, clocks: context.clocks, logger: context.logger,
                fingerprint: { context.pool.authorityFingerprint }),
            AdminNodes(context: context),
            AdminHold(context: context), AdminUpgrade(context: context),
            AdminUndo(context: context),
            AdminRestore(context: context, keys: keys),
            AdminSalvage(context: context, salvage: jobs.salvage),
            AdminBackups(context: context, backups: jobs.backups, starter: jobs.backupStarter),
            AdminBuckets(context: context), AdminPolicy(context: context, keys: keys),
            AdminFsck(context: context), AdminScrub(context: context),
            AdminRepair(context: context),
            AdminSettings(context: context), AdminEncryption(context: context, controller: keyRing),
            AdminErasure(context: context, conversion: jobs.conversion),
            AdminMigrationChecks(context: context, migration: jobs.migration),
            AdminMigration(context: context, migration: jobs.migration),
            targets, AdminQueues(kind: .notification, context: context, monitor: monitor),
            AdminQueues(kind: .replication, context: context, monitor: monitor),
            MinIOUsers(store: identities), MinIOPolicies(store: identities),
            MinIOServiceAccounts(store: identities),
            AdminUsers(context: context, keys: keys),
            AdminTraffic(context: context, counters: traffic),
            AdminTrace(context: context, tracer: traffic.tracer), MinIOInfo(context: context),
            MinIOQuotas(buckets: AdminBuckets(context: context)),
            MinIOAccountInfo(context: context, monitor: monitor),
            MinIORemoteTargets(context: context, targets: targets),
            MinIOServiceControl(logger: context.logger, files: context.startupFiles),
            AdminIAMImport(
                context: context, keys: keys, rootAccessKey: provisioner.rootAccessKey),
            AdminProvision(provisioner: provisioner),
        ])
        minIOMetrics = MinIOMetrics(context)
        let changedPolicies = ChangedPolicies(context: context)
        on(adminAPI.cluster.status) { _ in
            var report = await StatusReport.collect(context.pool, follower)
            StatusReport.add(localProblems(), of: traffic.current.id, to: &report)
            report.add(.restore, AdminRestore.problems(in: follower.state))
            await jobs.backups.describe(in: &report)
            if report.backup?.lastGood != nil, let warning = context.secretsWarning {
                report.notes = (report.notes ?? []) + [warning]
            }
            await jobs.conversion.describe(in: &report)
            await monitor.describe(in: &report)
            jobs.migration.describe(in: &report)
            await changedPolicies.describe(in: &report)
            let remedies = WriteBlockers.spaceRemedies(
                in: follower.state, backup: report.backup)
            if !remedies.isEmpty { report.notes = (report.notes ?? []) + remedies }
            report.diagnose()
            return report
        }
    }
}
