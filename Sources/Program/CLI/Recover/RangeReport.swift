import Catalogue
import Core

/// What `dstnode recover` did with one damaged range.
struct RangeReport: Encodable {
    let range: String
    let damage: String
    let source: String
    /// Empty if nothing was lost or changed.
    let findings: [String]

    var text: String {
        let lines: [String] = [
            "\(range) is damaged (\(damage)).",
            "It is rebuilt from \(source)" + (findings.isEmpty ? ", and nothing is lost." : ":"),
        ]
        return (lines + findings.map { "- " + $0 }).map(\.printable).joined(separator: "\n")
    }

    /// The harm that a finding can cause undetected, which needs the operator's consent.
    static func hazard(of finding: RepairFinding) -> String? {
        switch finding {
        case .lostTags:
            "a policy that denies access by tag would not cover objects until their tags are set again"
        case .orderedByDate: "an older version would become current if a gateway's clock was wrong"
        case .needsResync, .lostConsumers:
            "replication and notifications would skip changes without reporting it"
        case .lostLocalChanges: "objects that were deleted during the migration would return"
        case .lostEntries: "deleted objects, and revoked keys and rights, would return"
        default: nil
        }
    }

    static func line(_ finding: RepairFinding, buckets: [UInt64: String]) -> String {
        func bucket(_ id: UInt64) -> String {
            buckets[id] ?? "bucket_" + Hex.encode(id.bigEndianBytes)
        }
        func path(_ name: ObjectName) -> String {
            bucket(name.bucket) + "/" + String(decoding: name.key, as: UTF8.self)
        }
        switch finding {
        case .restored(let name, let source):
            return "restored from \(source.rawValue), with older or less metadata: \(path(name))"
        case .lost(let name): return "lost: \(path(name))"
        case .lostNoncurrent(let name): return "a noncurrent version is lost: \(path(name))"
        case .inconsistent(let name): return "kept, but may be damaged: \(path(name))"
        case .lostTags(let name): return "tags lost or outdated: \(path(name))"
        case .orderedByDate(let name):
            return "versions ordered by their dates; check which is current: \(path(name))"
        case .hidden(let name):
            return "current version or delete marker lost, delete marker added: \(path(name))"
        case .unidentified(let count):
            return "lost: \(count) objects or versions whose keys are unknown"
        case .gap(let after, let before):
            return
                "damaged rows between \(after.map(path) ?? "the first key") and \(before.map(path) ?? "the last key")"
        case .unreferencedChunks(let count):
            return
                "\(count) chunks belong to no object now: `dstnode salvage` lists and copies them"
        case .bucketSettings(let id, let isFromBackup):
            return "check versioning, object lock and quota of the bucket \(bucket(id)): they are "
                + (isFromBackup ? "those of the backup" : "inferred from its objects")
        case .needsResync(let id):
            return
                "if \(bucket(id)) is replicated, run `dstnode replication resync` at its source"
        case .needsMigrationPass(let id):
            return
                "the migration of \(bucket(id)) copies lost objects again, once the hold is released"
        case .lostLocalChanges(let id):
            return
                "the migration of \(bucket(id)) may undo deletions and changes of metadata made here"
        case .lostConsumers:
            return
                "the notification and replication rules of its buckets are lost, with their queues: set them again"
        case .lostRows("sqlite_schema"):
            return
                "its list of tables is damaged: check the migrations, restores, notification and "
                + "replication rules of its buckets"
        case .lostRows(let table): return "rows of the table \(table) may be lost"
        case .lostEntries(let after, let through):
            return
                "the changes from log entry \(after + 1) \(through.map { "to \($0)" } ?? "on") are lost"
        }
    }
}
