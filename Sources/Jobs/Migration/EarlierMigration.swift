import ClusterClient
import Core
import Foundation
import Messages
import Migration
import ObjectStore
import S3

/// What a bucket that exists here means for a migration that is about to take it.
struct EarlierMigration {
    /// The bucket holds data, from the same source or from clients.
    var resumes = false
    /// As the earlier migration left them; empty if they are unknown.
    var appliedSettings = Data()
    /// For the operator.
    var notice = ""

    /// - Throws: A permanent fault if the bucket holds data that has nothing to do with the source.
    init(of bucket: BucketInfo, _ source: SourceBuckets, _ context: MigrationContext) async throws {
        resumes = try await !context.objects.isEmpty(bucket.id)
        guard bucket.migration != .none else {
            if resumes { throw MigrationPreflight.holdsData(bucket.name) }
            return
        }
        let origin = try await context.origin(of: bucket.name)
        appliedSettings = origin.applied
        guard resumes else {
            notice = "The bucket was empty, so what was deleted here is copied again."
            return
        }
        var row = ProtoMigrationBucket()
        (row.name, row.id) = (bucket.name, bucket.id.rawValue)
        // A migration gives a new bucket the source's date.
        row.sourceCreatedMs =
            origin.url.isEmpty ? bucket.created.milliseconds : origin.sourceCreatedMs
        guard try await source.matches(row) ?? (origin.url == source.store.url) else {
            throw MigrationPreflight.holdsData(bucket.name, from: "another source")
        }
        guard context.canResume else {
            let feature = "Taking up the migration of bucket \(bucket.name) again"
            let refusal = S3Error.needsVersion(FeatureVersion.integrity, for: feature)
            throw MigrationFault(.permanent, refusal.message)
        }
        notice = Self.notice(try await context.objects.importSettings(of: bucket.id))
    }

    private static func notice(_ settings: ProtoBucketSettings) -> String {
        if settings.knowsChanges {
            return "It continues. What clients have written or deleted here stays so."
        }
        if settings.pastMigration.finishedMs != 0 {
            return "It had finished. Everything here stays, and only what the source has gained "
                + "since is copied. An older version that is missing here counts as deleted."
        }
        return "There is no complete record of what clients changed here. Everything here stays, "
            + "but objects that were deleted here return if the source has them. Delete them "
            + "again, and compare the bucket's settings with the source's."
    }
}
