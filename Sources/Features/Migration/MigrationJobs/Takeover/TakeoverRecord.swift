import AdminAPI
import Core
import Foundation
import Messages

/// What a node remembers of its take-over. It lies on each drive, because it must outlast both a
/// restore of the catalogue and a later migration. Pure.
struct TakeoverRecord: Codable, Equatable, Sendable {
    /// The row of the migration whose failures concern no copied bucket. No bucket has this name.
    static let systemRow = ".minio.sys"

    var format = 1
    /// The copy with the highest counts.
    var serial = 0
    let source: String
    /// The cluster and timeline that the rest refers to; empty before the first start.
    var catalogue = ""
    /// The times of MinIO's last writes that have been accounted for.
    var activity: Set<Int64> = []
    /// Rises with each reclaim. MinIO's drives have it too, so an outdated record is detected.
    var reclaims = 0

    var migration: UInt64 = 0
    var firstStartMs: Int64 = 0
    /// When the volume's present content was first served.
    var lastStartMs: Int64 = 0
    /// Set by a rollback, until a migration finishes without failures; see `TakeoverPass`.
    var seenUntilMs: Int64?
    /// ``lastStartMs`` of the last migration that finished.
    var copiedUntilMs: Int64 = 0
    var isFinished = false
    var needsStart = true
    /// The catalogue may lack the record that reclaimed versions no longer follow the source.
    var needsDetach = false

    /// Those that have been served. One that is missing here has been deleted.
    var buckets: Set<String> = []
    /// Rows of which something may be missing here although no client deleted it.
    var incomplete: Set<String> = []
    /// Failures by their subject.
    var problems: [String: String] = [:]

    /// Digests of MinIO's users at the last import, and of this cluster's after it.
    var sourceUsers = ""
    var localUsers = ""
    var isImportingUsers = false
    var userProblems: [String] = []

    var isUnmerged: Bool { needsStart || !isFinished }

    init(source: String) { self.source = source }

    /// The catalogue may have lost anything, so absence there no longer proves a deletion.
    mutating func noteRestore(to migration: ProtoMigration, isReclaimed: Bool) {
        incomplete.formUnion(buckets)
        let hasEnd =
            migration.source.url == source
            ? migration.id == self.migration && migration.phase == .finished
            : migration.startedMs > lastStartMs
        if isFinished, hasEnd { return }
        (isFinished, needsStart, copiedUntilMs) = (false, true, 0)
        guard isReclaimed else { return }
        needsDetach = true
        problems["reclaim"] =
            "the catalogue was restored or replaced after `dstnode migrate reclaim` had deleted "
            + "MinIO's files, so objects that were copied after its backup are missing. Restore a "
            + "later backup, or accept the failure"
    }

    /// Whether MinIO has not run since. Archives such as tar's keep only whole seconds.
    func accounts(for times: Set<Int64>) -> Bool {
        times.isSubset(of: activity.union(activity.map { $0 / 1_000 * 1_000 }))
    }

    mutating func noteRollback() {
        seenUntilMs = seenUntilMs ?? lastStartMs
        needsStart = true
    }

    mutating func noteOpened(_ rows: [ProtoMigrationBucket]) {
        buckets.formUnion(rows.filter { $0.stage != .planned }.map(\.name))
    }

    mutating func noteFinish(_ rows: [ProtoMigrationBucket]) {
        noteOpened(rows)
        let failed = rows.filter { $0.failures > 0 || !$0.problem.isEmpty }.map(\.name)
        incomplete.formUnion(failed)
        if failed.isEmpty { seenUntilMs = nil }
        (isFinished, copiedUntilMs, problems, userProblems) = (true, lastStartMs, [:], [])
    }

    // MARK: Stored form

    /// A CRC-32C in hex, then JSON.
    func encoded() throws -> [UInt8] {
        let body = Array(try JSONEncoder().encode(self))
        return Self.checksum(of: body) + body
    }

    /// - Returns: `nil` if it is damaged or of an unknown format.
    init?(encoded bytes: [UInt8]) {
        let body = Array(bytes.drop { $0 != UInt8(ascii: "{") })
        guard bytes == Self.checksum(of: body) + body,
            let record = try? JSONDecoder().decode(Self.self, from: Data(body)), record.format == 1
        else { return nil }
        self = record
    }

    private static func checksum(of body: [UInt8]) -> [UInt8] {
        Array((Hex.encode(CRC32C.of(body).bigEndianBytes) + "\n").utf8)
    }
}

extension ProtoMigration {
    /// Whether its source is a volume of one node. No request can name such a source.
    var isTakeover: Bool { source.url.hasPrefix(MigrationStatus.volumeScheme) }
}
