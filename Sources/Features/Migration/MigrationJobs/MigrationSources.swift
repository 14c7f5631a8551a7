import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import Messages
import Migration
import ObjectStore
import S3
import Synchronization

/// This gateway's copy of the migration's record, and its connections to the source.
final class MigrationSources: ImportDirectory {
    private struct State {
        var migration = ProtoMigration()
        var store: (source: ProtoMigrationSource, value: any SourceStore)?
    }

    private let catalogue: MigrationCatalogue
    private let follower: ClusterFollower
    private let keys: AccessKeys
    /// The MinIO volume on this node.
    let volume: TakeoverVolume?
    private let shared = Mutex(State())

    init(
        catalogue: MigrationCatalogue, follower: ClusterFollower, keys: AccessKeys,
        volume: TakeoverVolume?
    ) {
        self.volume = volume
        self.catalogue = catalogue
        self.follower = follower
        self.keys = keys
    }

    /// At least as new as the change feed. It queries the catalogue only after a change.
    func migration() async throws -> ProtoMigration {
        let known = shared.withLock { $0.migration }
        if known.revision >= follower.state.migrationRevision { return known }
        return note(try await catalogue.state().migration)
    }

    /// - Returns: The newest record that this gateway has seen.
    @discardableResult
    func note(_ migration: ProtoMigration) -> ProtoMigration {
        shared.withLock {
            if migration.revision > $0.migration.revision { $0.migration = migration }
            if !$0.migration.isActive { $0.store = nil }
            return $0.migration
        }
    }

    func source(
        of bucket: BucketInfo, migration id: UInt64
    ) async throws(ObjectStoreError) -> any ObjectSource {
        do {
            var record = try await migration()
            if record.id != id { record = note(try await catalogue.state().migration) }
            guard record.id == id, record.isActive else {
                throw MigrationFault(.cluster, "the bucket's migration has just ended")
            }
            if record.detachedBuckets.contains(bucket.id.rawValue) {
                return RefusingSource(reason: SourceBuckets.replaced)
            }
            if record.isTakeover, volume?.record.needsDetach == true {
                return RefusingSource(reason: TakeoverGate.starting)
            }
            do {
                return try store(of: record).bucket(bucket.name)
            } catch {
                return RefusingSource(reason: MigrationFault(error).text)
            }
        } catch {
            throw .slowDown(.other(MigrationFault(error).text))
        }
    }

    func remember(
        hidden names: [ProtoVersionName], in bucket: BucketInfo, migration id: UInt64
    ) async throws(ObjectStoreError) {
        let hidden: [ProtoHiddenName] = names.map { name in
            .with { ($0.bucket, $0.name, $0.version) = (bucket.name, name.key, name.version) }
        }
        do {
            let known = try await migration()
            var wanted = known
            try wanted.remember(hidden)
            if wanted == known { return }
            note(try await catalogue.change { if $0.id == id { try $0.remember(hidden) } })
        } catch {
            throw .slowDown(.other(MigrationFault(error).text))
        }
    }

    func hiddenNames(in bucket: BucketInfo) async throws(ObjectStoreError) -> [ProtoVersionName] {
        do {
            return try await migration().hidden(in: bucket.name)
        } catch {
            throw .slowDown(.other(MigrationFault(error).text))
        }
    }

    /// - Returns: `nil` unless this node's volume is the migration's source, and may be used.
    func volume(of migration: ProtoMigration) -> TakeoverVolume? {
        guard let volume, volume.store.url == migration.source.url,
            volume.preparedTimeline == follower.state.timeline
        else { return nil }
        return volume
    }

    func store(of migration: ProtoMigration) throws -> any SourceStore {
        if migration.isTakeover {
            if let volume = volume(of: migration) { return volume.store }
            throw S3Error(
                .serviceUnavailable,
                "This gateway cannot read MinIO's volume. Use the node that was started on it.")
        }
        let source = migration.source
        return try shared.withLock {
            if let store = $0.store, store.source == source { return store.value }
            guard let request = decrypt(source) else {
                throw S3Error(
                    .serviceUnavailable,
                    "The source's key is encrypted under another CLUSTER_SECRET. Run "
                        + "`dstnode migrate start` again to replace it.")
            }
            let store = try store(for: request)
            $0.store = (source, store)
            return store
        }
    }

    func store(for request: MigrationStart) throws(SourceError) -> any SourceStore {
        var configuration = SourceConfiguration(
            url: request.url, accessKey: request.accessKey, secretKey: request.secretKey,
            clusterID: follower.state.cluster?.description ?? "")
        configuration.region = request.region
        configuration.sessionToken = request.sessionToken
        configuration.caCertificates = request.caCertificates
        configuration.checksETags = request.checksETags ?? true
        return try RemoteStore(configuration)
    }

    // MARK: The source's key

    func encrypt(_ request: MigrationStart) throws(S3Error) -> ProtoMigrationSource {
        var source = ProtoMigrationSource()
        (source.url, source.accessKey) = (request.url, request.accessKey)
        source.region = request.region ?? ""
        source.caCertificates = request.caCertificates ?? ""
        source.skipsEtagCheck = request.checksETags == false
        source.encryptedSecret = try keys.encrypt(request.secretKey, context: source.context)
        if let token = request.sessionToken?.nonEmpty {
            source.encryptedToken = try keys.encrypt(token, context: source.context + " token")
        }
        return source
    }

    /// Under the current cluster secret; unchanged if it is already.
    ///
    /// - Returns: `nil` if no cluster secret of this gateway decrypts it.
    func reencrypt(_ source: ProtoMigrationSource) throws(S3Error) -> ProtoMigrationSource? {
        if keys.isCurrent(source.encryptedSecret, context: source.context) { return source }
        guard let request = decrypt(source) else { return nil }
        return try encrypt(request)
    }

    private func decrypt(_ source: ProtoMigrationSource) -> MigrationStart? {
        keys.decrypt(source.encryptedSecret, context: source.context).map {
            var request = MigrationStart(
                url: source.url, accessKey: source.accessKey, secretKey: $0)
            request.sessionToken = keys.decrypt(
                source.encryptedToken, context: source.context + " token")
            request.region = source.region.nonEmpty
            request.caCertificates = source.caCertificates.nonEmpty
            request.checksETags = !source.skipsEtagCheck
            return request
        }
    }
}

extension ProtoMigrationSource {
    /// Binds the secrets to the URL. No access key's id has a space.
    fileprivate var context: String { "migration \(url)" }
}

/// Stands in for a source that must not or cannot be used. Reads then work as during an outage.
private struct RefusingSource: ObjectSource {
    let reason: String

    func list(_ request: SourceListRequest) throws(SourceError) -> SourcePage {
        throw .refused(reason)
    }

    func head(_ key: ObjectKey, version: VersionID?) throws(SourceError) -> SourceObject {
        throw .refused(reason)
    }

    func tags(of key: ObjectKey, version: VersionID) throws(SourceError) -> [ProtoTag] {
        throw .refused(reason)
    }

    func parts(of key: ObjectKey, _ object: SourceObject) throws(SourceError) -> [SourcePart] {
        throw .refused(reason)
    }

    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        throw .refused(reason)
    }
}
