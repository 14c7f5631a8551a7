import Core
import Foundation
import Messages
import SQLite

/// Buckets whose versions also live in another store, by migration or replication.
extension RangeRepair {
    /// Whether a running migration copies the key again. A row made up here would count as a
    /// client's write, and override the source.
    func isLeftToMigration(_ name: ObjectName) throws -> Bool {
        guard try BucketChange(change, bucket: name.bucket).isMigrating, try change.imports.exist(),
            !rescue.incomplete.contains("changed_keys")
        else { return false }
        return try connection.statement("SELECT 1 FROM changed_keys WHERE bucket = ?1 AND key = ?2")
            .bind(1, RangeSchema.column(name.bucket)).bind(2, name.key).rows { _ in true }.isEmpty
    }

    /// In a replicated bucket, the lowest sequence that makes a row current. So it hides neither
    /// the lost version nor a later one, at any site. Its id has no random part, which loses a tie.
    func lowestSequence(above name: ObjectName) throws -> UInt64? {
        guard try BucketChange(change, bucket: name.bucket).mayBeReplicated else {
            return nil
        }
        return (try table.find(name.bucket, name.key, version: nil)?.sequence ?? 0) + 1
    }

    /// Derives the aliases, and the keys that clients wrote during a migration, from the versions.
    func rebuildImportTables() throws {
        guard
            !rescue.incomplete.isDisjoint(with: [
                "version_aliases", "changed_keys", "sqlite_schema",
            ])
        else { return }
        try change.imports.create()
        let rows = try connection.prepare("SELECT * FROM \(Self.objects)")
        while try rows.step() {
            let (bucket, key): (UInt64, Data) = (RangeSchema.bucket(rows.integer(9)), rows.data(10))
            let version = try StoredVersion(row: rows, bucket: bucket, key: key, decodesState: true)
            if !version.isImported {
                var written = try BucketChange(change, bucket: bucket)
                try written.recordLocalWrite(key)
            } else if try change.imports.position(bucket, key, id: version.id) == nil {
                let below: Int64 =
                    try table.next(bucket, key, after: 0).map { $0.position - 1 } ?? .max
                try change.imports.setAlias(
                    bucket, key, id: version.id,
                    position: version.isInHeads
                        ? min(version.sortPosition, below) : version.position)
            }
        }
    }

    func noteOtherStores() throws {
        let lacksObjects: Bool =
            lostCount > 0 || !rescue.incomplete.isDisjoint(with: ["heads", "versions"])
        let lacksChanges: Bool = !rescue.incomplete.isDisjoint(with: [
            "changed_keys", "overrides", "sqlite_schema",
        ])
        let buckets: [UInt64] = try connection.prepare("SELECT bucket FROM bucket_usage").rows {
            RangeSchema.bucket($0.integer(0))
        }
        for id in buckets {
            let bucket = try BucketChange(change, bucket: id)
            if bucket.mayBeReplicated, lacksObjects || findings.contains(.lostConsumers) {
                try note(.needsResync(id))
            }
            if bucket.isMigrating, lacksObjects { try note(.needsMigrationPass(id)) }
            if bucket.isMigrating, lacksChanges { try note(.lostLocalChanges(id)) }
        }
    }
}

extension BucketChange {
    /// As a target or as a source.
    fileprivate var mayBeReplicated: Bool {
        settings.isReplicated || settings.hasConsumers_p && settings.versioning == .enabled
    }
}
