import AdminAPI
import ClusterView
import Core
import Logging
import ObjectStore
import S3
import Wire

/// One group of admin operations. The caller has checked the signature of the root key.
protocol AdminRoute: Sendable {
    /// - Returns: `nil` if the request is not one of this group's.
    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply?
}

/// What admin operations work with.
struct AdminContext: Sendable {
    let pool: WirePool
    let follower: ClusterFollower
    let catalogue: any CatalogueDoor
    let chunks: ChunksOverWire
    let objects: ObjectService
    let access: AccessStore
    let ring: KeyRing
    let clocks: any Clocks
    let logger: Logger
    /// The region that buckets are reported to be in.
    let region: String

    var system: AdminCatalogue { AdminCatalogue(catalogue: catalogue, clocks: clocks) }

    /// Refuses a feature until the feature version that it needs is active.
    ///
    /// - Parameter feature: The subject of the message, such as "A backup".
    func require(_ version: Int, for feature: String) async throws {
        // A new cluster is at version 1 for a moment, until its founders have reported.
        _ = await follower.wait(atMost: GatewayLimits.adminWait) { $0.featureVersion != 1 }
        try Self.require(version, in: follower.state, for: feature)
    }

    static func require(_ version: Int, in state: ClusterState, for feature: String) throws {
        if state.featureVersion < version { throw S3Error.needsVersion(version, for: feature) }
    }
}

extension S3Error {
    static func needsVersion(_ version: Int, for feature: String) -> S3Error {
        S3Error(
            .invalidRequest,
            "\(feature) needs feature version \(version), which is not active yet: finish the "
                + "upgrade. See `dstnode upgrade status`.")
    }
}

extension AdminApplication {
    convenience init(
        _ context: AdminContext, keys: AccessKeys, backups: AdminBackups,
        backupStarter: BackupStarter, traffic: TrafficCounters, keyRing: KeyRingController,
        provisioner: Provisioner
    ) {
        let follower = context.follower
        self.init(
            catalogue: context.catalogue, keys: keys, clocks: context.clocks,
            logger: context.logger, cluster: { follower.state },
            waitUntil: { await follower.wait(atMost: GatewayLimits.adminWait, until: $0) },
            barrier: { try await follower.waitForGateways(toApply: $0) },
            report: {
                var report = await StatusReport.ask(context.pool, follower)
                await backups.describe(in: &report)
                let remedies = WriteObstacles.spaceRemedies(
                    in: follower.state, backup: report.backup)
                if !remedies.isEmpty { report.notes = (report.notes ?? []) + remedies }
                report.health = HealthReport(of: report)
                return report
            },
            fingerprint: { context.pool.authorityFingerprint },
            routes: [
                AdminHold(context), AdminUpgrade(context), AdminSalvage(context), backups,
                AdminBuckets(context), AdminPolicy(context: context, keys: keys),
                AdminFsck(context), AdminScrub(context), AdminRepair(context),
                AdminSettings(context), AdminEncryption(context: context, controller: keyRing),
                AdminUsers(context: context, keys: keys), backupStarter,
                AdminTraffic(context: context, counters: traffic),
                AdminProvision(provisioner: provisioner),
            ])
    }
}
