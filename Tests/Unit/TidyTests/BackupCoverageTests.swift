import Foundation
import Testing

/// `dstnode backup restore` rebuilds a catalogue from what `SystemExport` and `RangeExport` read.
/// The rows of any other table are lost, so each table needs a decision here.
struct BackupCoverageTests {
    private static let exported: Set<String> = [
        "cluster", "buckets", "users", "access_keys", "documents", "iam", "targets", "deletions",
        "revocations", "heads", "versions", "bodies", "tags", "uploads", "parts", "bucket_usage",
        "version_aliases", "consumers", "consumer_specs", "consumer_documents",
        "replication_history", "deleted_versions", "changed_keys", "overrides",
    ]

    /// By the reason.
    private static let omitted: [String: [String]] = [
        "describes the old cluster's nodes, files and backups": [
            "nodes", "ranges", "partitions", "disk_marks", "join_tokens", "facts", "registers",
            "commands", "backups", "hold", "fences", "restores",
        ],
        "describes the old cluster's chunks": [
            "garbage", "garbage_pins", "repairs", "repair_index", "census", "damaged",
            "conversions",
        ],
        "the undo history: a restored bucket begins a new one": ["histories", "removed"],
        "derived from exported rows": ["user_buckets", "named", "layouts", "bucket_profiles"],
        "queued changes: the restore reports them, and a scan finds pending versions": [
            "changes", "dropped_queues",
        ],
        "the job of a migration: the restore interrupts it, and keeps only its hidden names": [
            "migration", "migration_buckets", "migration_settings", "migration_failures",
        ],
        "scratch space, in no catalogue": [
            "runs", "entries", "unclaimed_bodies", "loose_bodies", "unclaimed_uploads",
        ],
    ]

    @Test func `each catalogue table is exported or left out on purpose`() throws {
        var tables: Set<String> = []
        for file in try SourceTree.files(in: "Sources/Metadata/Catalogue") {
            let text = try SourceTree.lines(of: file).map(\.code).joined(separator: " ")
            let creations = text.matches(of: #/CREATE\s+TABLE\s+(?:IF NOT EXISTS\s+)?(\w+)/#)
            tables.formUnion(creations.map { String($0.1) })
        }
        let listed = Array(Self.exported) + Self.omitted.values.joined()
        #expect(tables.subtracting(listed) == [], "export these tables, or list them as omitted")
        #expect(Set(listed).subtracting(tables) == [], "these tables no longer exist")
        #expect(Set(listed).count == listed.count, "a table is listed twice")
    }
}
