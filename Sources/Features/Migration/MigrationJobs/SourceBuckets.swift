import Core
import Messages
import Migration
import ObjectStore
import Synchronization

/// The source's list of buckets, and the check that one is still the bucket that was copied.
final class SourceBuckets: Sendable {
    /// Part of the stored format: released nodes record this text as a bucket's problem, and match
    /// it there.
    static let replaced =
        "the source's bucket has a new creation date and other objects, so it has been replaced. "
        + "The copies here are kept. Restore it, or run `dstnode migrate finish --accept-failures`"
    private static let samplesMax = 16
    /// A longer list is reused for some milliseconds per bucket, or a pass would be quadratic.
    private static let shortListMax = 100
    private static let reuseMillisecondsPerBucket: UInt64 = 5

    let store: any SourceStore
    private let context: MigrationContext
    private let isListNeeded: Bool
    private let last = Mutex<(dates: [String: Int64], until: UInt64)>(([:], 0))

    /// - Parameter isListNeeded: Otherwise a key that may not list buckets gets an empty list.
    init(_ context: MigrationContext, store: any SourceStore, isListNeeded: Bool) {
        self.context = context
        self.store = store
        self.isListNeeded = isListNeeded
    }

    /// Creation times by name; 0 where the source gives none.
    @discardableResult
    func list() async throws(SourceError) -> [String: Int64] {
        var dates: [String: Int64] = [:]
        var until: UInt64 = 0
        do throws(SourceError) {
            for bucket in try await store.buckets() {
                dates[bucket.name] = max(0, bucket.created.milliseconds)
            }
        } catch {
            if isListNeeded || MigrationFault(error).kind == .source { throw error }
            until = .max
        }
        if dates.count > Self.shortListMax {
            until =
                context.clocks.monotonic.milliseconds
                + UInt64(dates.count) * Self.reuseMillisecondsPerBucket
        }
        last.withLock { $0 = (dates, until) }
        return dates
    }

    /// - Returns: 0 if it is unknown.
    func creationTime(of name: String) async throws(SourceError) -> Int64 {
        let (dates, until) = last.withLock { $0 }
        if context.clocks.monotonic.milliseconds < until { return dates[name] ?? 0 }
        return try await list()[name] ?? 0
    }

    /// Whether this store's bucket of that name is the one that `row` was copied from.
    ///
    /// - Returns: `nil` if it has none, or if there is nothing to compare.
    func matches(_ row: ProtoMigrationBucket) async throws -> Bool? {
        do {
            try await store.check(bucket: row.name)
        } catch {
            if case .refused(_, isMissingBucket: true) = error { return nil }
            throw error
        }
        let created = try await creationTime(of: row.name)
        let hasDates = created != 0 && row.sourceCreatedMs != 0
        if hasDates, created == row.sourceCreatedMs { return true }
        return try await hasAnyCopiedVersion(of: row) ?? (hasDates ? false : nil)
    }

    /// A new creation date alone proves nothing: some stores change it with a bucket's settings.
    ///
    /// - Returns: `nil` if nothing has been copied.
    func hasAnyCopiedVersion(of row: ProtoMigrationBucket) async throws -> Bool? {
        let copies = try await ImportService(context.objects).sampleImportedVersions(
            in: BucketID(rawValue: row.id), count: Self.samplesMax)
        let source = store.bucket(row.name)
        for copy in copies {
            do {
                let version = VersionID(bytes: copy.version)
                let head = try await source.head(ObjectKey(copy.key), version: version).head
                if head.etag == copy.etag, abs(head.modifiedMs - copy.modifiedMs) < 1000 {
                    return true
                }
            } catch SourceError.notFound, SourceError.deleteMarker, SourceError.unreadable {
                continue
            }
        }
        return copies.isEmpty ? nil : false
    }
}

/// Runs `check` after each page of the whole bucket's listing, before a pass can act on it.
struct CheckedSource: ObjectSource {
    let base: any ObjectSource
    let check: @Sendable () async throws -> Void

    var hidesKeys: Bool { base.hidesKeys }

    func hasKey(_ key: [UInt8]) async throws(SourceError) -> Bool { try await base.hasKey(key) }

    func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage {
        let page = try await base.list(request)
        do {
            if request.prefix.isEmpty { try await check() }
        } catch {
            throw error as? SourceError ?? .unavailable(MigrationFault(error).text)
        }
        return page
    }

    func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceObject {
        try await base.head(key, version: version)
    }

    func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag] {
        try await base.tags(of: key, version: version)
    }

    func parts(
        of key: ObjectKey, _ object: SourceObject
    ) async throws(SourceError) -> [SourcePart] {
        try await base.parts(of: key, object)
    }

    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        try await base.read(key, version: version, etag: etag, range: range)
    }
}
