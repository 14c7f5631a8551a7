import Access
import ClusterClient
import ClusterView
import Core
import Jobs
import Logging
import Messages
import Migration
import ObjectStore
import S3

/// What the parts of a migration share on one gateway.
struct MigrationContext: Sendable {
    private static let bucketsAtOnce = 16

    let base: any JobContext
    let kms: KMSKeyRules?
    let catalogue: MigrationCatalogue
    let sources: MigrationSources

    init(_ base: any JobContext, keys: AccessKeys, kms: KMSKeyRules?, volume: TakeoverVolume?) {
        self.base = base
        self.kms = kms
        catalogue = MigrationCatalogue(system: base.system)
        sources = MigrationSources(
            catalogue: catalogue, follower: base.follower, keys: keys, volume: volume)
    }

    var objects: ObjectService { base.objects }
    var follower: ClusterFollower { base.follower }
    var clocks: any Clocks { base.clocks }
    var logger: Logger { base.logger }

    /// Passes delete versions, which no background work may do during a hold.
    var holdReason: String? {
        follower.state.hold.isSet ? "the cluster is on hold: see `dstnode hold status`" : nil
    }

    func origin(of bucket: String) async throws -> ProtoMigrationOrigin {
        try await catalogue.system.query(.getBucket(.with { $0.name = bucket })).bucket
            .migrationOrigin
    }

    var settingsTarget: SettingsTarget {
        SettingsTarget(access: base.access, kms: kms)
    }

    func bucket(named name: String) async throws(ObjectStoreError) -> BucketInfo? {
        do {
            return try await objects.bucket(name)
        } catch .noSuchBucket {
            return nil
        }
    }

    /// Runs `body` for several buckets at a time.
    @discardableResult
    func each<Value: Sendable>(
        of buckets: [String], _ body: @escaping @Sendable (String) async throws -> Value
    ) async throws -> [Value] {
        try await buckets.concurrentMap(Self.bucketsAtOnce, body)
    }
}
