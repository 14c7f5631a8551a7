import AdminAPI
import ClusterClient
import ClusterView
import Core
import Messages
import Migration
import ObjectStore
import S3

/// The checks of `start`. They change nothing.
struct MigrationPreflight: Sendable {
    let context: MigrationContext
    let running: ProtoMigration
    let request: MigrationStart

    /// - Returns: The buckets to add, and a sentence for each cause to refuse.
    func run() async throws -> (buckets: [String], refusals: [String]) {
        var refusals = clusterRefusals
        do {
            let store = try context.sources.store(for: request)
            let rows = running.isActive ? try await context.catalogue.buckets().buckets : []
            if running.isActive, running.source.url != request.url {
                try await requireSameStore(store, rows.filter { $0.stage == .open })
            }
            let joined = Set(rows.map(\.name))
            var names = Set(request.buckets ?? [])
            if names.isEmpty {
                let keepsSelection = running.isActive && !running.takesAllBuckets
                names = keepsSelection ? joined : Set(try await store.buckets().map(\.name))
            }
            let count = names.union(joined).count
            guard count <= MigrationRecordLimits.bucketsMax else {
                throw MigrationFault(
                    .permanent,
                    "a migration takes up to \(MigrationRecordLimits.bucketsMax) buckets, not "
                        + "\(count). Name some of them with --bucket")
            }
            let source = SourceBuckets(context, store: store, isListNeeded: false)
            let found = try await context.each(of: names.sorted()) {
                (
                    name: $0,
                    text: try await refusal(of: $0, at: source, hasJoined: joined.contains($0))
                )
            }
            // The problem of one bucket that has joined must not keep a key from being replaced.
            let isKeyValid = found.contains { $0.text == nil }
            let causes = found.filter { !isKeyValid || !joined.contains($0.name) }
            refusals += Set(causes.compactMap(\.text)).sorted()
            return (names.sorted(), refusals)
        } catch {
            let fault = MigrationFault(error)
            if fault.kind == .cluster { throw S3Error(.serviceUnavailable, fault.sentence) }
            return ([], refusals + [fault.sentence])
        }
    }

    /// The source may get a new address, as when its DNS name is switched to this cluster. Passes
    /// against another store would delete the copies.
    private func requireSameStore(_ store: any SourceStore, _ rows: [ProtoMigrationBucket])
        async throws
    {
        func refusal(_ reason: String) -> MigrationFault {
            MigrationFault(
                .permanent,
                "another migration is running, from \(running.source.url), and \(request.url) is "
                    + "not recognized as the same store (\(reason)). To migrate another store, "
                    + "first run `dstnode migrate finish` or `dstnode migrate cancel`")
        }
        let source = SourceBuckets(context, store: store, isListNeeded: false)
        let byName = Dictionary(rows.map { ($0.name, $0) }) { $1 }
        let matches: [Bool?]
        do {
            matches = try await context.each(of: rows.map(\.name)) { name in
                guard let row = byName[name], !running.detachedBuckets.contains(row.id) else {
                    return nil
                }
                return try await source.matches(row)
            }
        } catch let error as SourceError {
            throw refusal(MigrationFault(error).text)
        }
        guard matches.contains(true), !matches.contains(false) else {
            throw refusal("its buckets have neither the creation dates nor the copied versions")
        }
    }

    private var clusterRefusals: [String] {
        let state = context.follower.state
        var refusals = [request.problem, running.conflict(with: request)].compactMap { $0 }
        if request.owner != UserName.builtIn, state.users[request.owner] == nil {
            refusals.append(
                "There is no account named \(request.owner.prefix(64).printable). Create it with "
                    + "`dstnode account create`.")
        }
        // A running migration waits for the rest to end, and may need a new key meanwhile.
        guard !running.isActive else { return refusals }
        if let reason = context.holdReason {
            refusals.append(MigrationFault(.cluster, reason).sentence)
        }
        if context.objects.isClusterFull { refusals.append(SlowDownCause.clusterFull.summary) }
        let coordinators = state.nodes(of: .coordinator).filter(\.isMember)
        let short = coordinators.count { state.liveness[$0.id]?.isBelowReserve == true }
        if 2 * short >= max(1, coordinators.count) {
            refusals.append(SlowDownCause.coordinatorsFull.summary)
        }
        return refusals
    }

    private func refusal(
        of name: String, at source: SourceBuckets, hasJoined: Bool
    ) async throws -> String? {
        let store = source.store
        do {
            try Self.check(name: name)
            try await store.check(bucket: name)
            if hasJoined { return nil }
            let target = context.settingsTarget
            _ = try await SourceSettings.read(store, bucket: name, for: target)
            if let bucket = try await context.bucket(named: name) {
                try Self.check(bucket, belongsTo: request.owner)
                _ = try await EarlierMigration(of: bucket, source, context)
                if context.follower.state.targetsRevision != 0,
                    try await context.objects.consumerDocument(.replication, of: bucket.id) != nil
                {
                    return "Bucket \(name) has a replication configuration. Delete that, and put "
                        + "it again after the migration."
                }
            }
            return nil
        } catch {
            let fault = MigrationFault(error)
            guard fault.kind == .permanent else { throw fault }
            return fault.sentence
        }
    }

    static func check(name: String) throws(MigrationFault) {
        if BucketName.isValid(name) { return }
        throw MigrationFault(
            .permanent,
            "\"\(name.prefix(255))\" is not a valid bucket name here. At the source, copy it to a "
                + "valid name with an S3 client. Then delete it there, or name the other buckets "
                + "with --bucket")
    }

    static func check(_ bucket: BucketInfo, belongsTo account: String) throws(MigrationFault) {
        if bucket.user == account { return }
        throw MigrationFault(
            .permanent,
            "bucket \(bucket.name) belongs to another account here, \(bucket.user). Delete it, or "
                + "migrate it with --account \(bucket.user)")
    }

    static func holdsData(_ name: String, from origin: String? = nil) -> MigrationFault {
        let detail = origin.map { ", from \($0)" } ?? ""
        return MigrationFault(
            .permanent,
            "bucket \(name) already holds data here\(detail). Delete its objects, versions and "
                + "multipart uploads, or name the other buckets with --bucket")
    }
}
