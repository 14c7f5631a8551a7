import ClusterClient
import Core
import Foundation
import Messages
import Migration
import ObjectStore
import S3

/// What a bucket that exists here means for a migration that is about to take it.
struct EarlierMigration {
    /// The bucket keeps its data, and its record of clients' changes.
    var resumes = false
    /// As the earlier migration left them; empty if they are unknown.
    var appliedSettings = Data()
    /// Hidden keys that clients had read, if a restore has come in between.
    var hiddenNames: [ProtoVersionName] = []
    /// For the operator.
    var notice = ""

    /// - Throws: A permanent fault if the bucket holds data that has nothing to do with the source.
    init(of bucket: BucketInfo, _ source: SourceBuckets, _ context: MigrationContext) async throws {
        let isEmpty = try await ImportService(context.objects).isEmpty(bucket.id)
        guard bucket.migration != .none else {
            if !isEmpty { throw MigrationPreflight.holdsData(bucket.name) }
            return
        }
        let origin = try await context.origin(of: bucket.name)
        let settings = try await ImportService(context.objects).importSettings(of: bucket.id)
        (appliedSettings, hiddenNames) = (origin.applied, origin.hiddenNames.map(\.versionName))
        // A bucket that was emptied after the end is meant for a new copy.
        let isUntouched = settings.pastMigration.changesLeft == ImportBounds.laterChangesMax
        if !isEmpty || isUntouched { resumes = try await Self.matches(bucket, origin, source) }
        // No operator has asked a take-over for that.
        if origin.url == source.store.url, origin.url == context.sources.volume?.store.url {
            resumes = true
        }
        guard resumes else {
            if !isEmpty { throw MigrationPreflight.holdsData(bucket.name, from: "another source") }
            notice = "The bucket was empty, so what was deleted here is copied again."
            return
        }
        notice = Self.notice(settings, mayBeIncomplete: source.store.hasPlainMarkers)
    }

    private static func matches(
        _ bucket: BucketInfo, _ origin: ProtoMigrationOrigin, _ source: SourceBuckets
    ) async throws -> Bool {
        var row = ProtoMigrationBucket()
        (row.name, row.id) = (bucket.name, bucket.id.rawValue)
        // A migration gives a new bucket the source's date.
        row.sourceCreatedMs =
            origin.url.isEmpty ? bucket.created.milliseconds : origin.sourceCreatedMs
        return try await source.matches(row) ?? (origin.url == source.store.url)
    }

    private static func notice(_ settings: ProtoBucketSettings, mayBeIncomplete: Bool) -> String {
        if settings.hasCompleteChangeRecord {
            return "It continues. What clients have written or deleted here stays so."
        }
        if settings.pastMigration.changesLeft > 0 {
            return "It continues. What clients have written or deleted here stays so. The bucket "
                + "has replicated, so only what the source has gained is copied."
        }
        if settings.pastMigration.finishedMs != 0, !mayBeIncomplete {
            return "It had finished. Everything here stays, and only what the source has gained "
                + "since is copied. An older version that is missing here counts as deleted."
        }
        return "There is no complete record of what clients changed here. Everything here stays, "
            + "but objects that were deleted here return if the source has them. Delete them "
            + "again, and compare the bucket's settings with the source's."
    }
}
