import Access
import AdminAPI
import Backup
import BackupJobs
import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import MigrationJobs

/// One run of `dstnode backup restore`. The cluster records how far it got.
package struct RestoreRun {
    let source: RestoreSource
    let system: SystemExport
    let client: RestoreSession
    let plan: RestorePlan
    let pace: ChunkTransfer.Pace
    let allowsDamage: Bool
    package var report: RestoreReport
    /// Whether the cluster holds an unfinished restore that another run would continue.
    package var hasBegun = false

    /// Reads the backup's system range.
    package init(
        _ plan: RestorePlan, from source: RestoreSource, through transport: any RestoreTransport,
        requestsMax: Int, bytesPerSecond: Int?, allowsDamage: Bool
    ) async throws {
        self.plan = plan
        self.source = source
        self.allowsDamage = allowsDamage
        system = try await source.snapshot(of: .system) { try SystemExport(path: $0) }
        client = RestoreSession(transport)
        pace = ChunkTransfer.Pace(requestsMax: requestsMax, bytesPerSecond: bytesPerSecond)
        report = RestoreReport(backup: source.id)
    }

    package mutating func run() async throws {
        if let name = plan.bucket { return try await fill(try await reserve(name)) }
        let records = try system.records()
        let state = try await client.change(.begin(system.state.settings), of: source.id).cluster
        guard !state.isFinished else { return note("This backup was already restored here.") }
        hasBegun = true
        try await send(records, from: Int(clamping: state.records))
        for bucket in system.state.buckets where bucket.hasRestore {
            try skip(partial: bucket.name)
        }
        try await fill(
            try await client.state().buckets.filter {
                $0.restore.isWhole && $0.restore.backup == source.id
            })
        try await client.change(.finish(true), of: source.id)
        note(
            "The cluster is on hold, so lifecycle rules wait. Check it with `dstnode fsck`, then "
                + "run `dstnode hold release` and create a new backup.")
    }

    private mutating func note(_ text: String) {
        if !report.notes.contains(text) { report.notes.append(text) }
    }

    // MARK: The system range

    private mutating func reserve(_ name: String) async throws -> [ProtoBucket] {
        guard let bucket = system.state.buckets.first(where: { $0.name == name }) else {
            let names = system.state.buckets.map(\.name).sorted()
            throw RestoreError(
                "backup \(source.id) has no bucket \(name); select an earlier one with --id. Its "
                    + "buckets: "
                    + (names.isEmpty ? "none" : names.prefix(20).joined(separator: ", "))
                    + (names.count > 20 ? ", …" : ""))
        }
        if bucket.hasRestore { try skip(partial: name) }
        _ = try plan.documents(try system.documents(of: bucket.id))
        let new = plan.destination(of: try interrupted(bucket).bucket, random: 0)
        let reply = try await client.change(.reserve(new), of: source.id)
        hasBegun = true
        return reply.buckets.filter { $0.name == new.name }
    }

    private mutating func send(_ records: [ProtoRestoredRecord], from start: Int) async throws {
        let secretEncryptionKeys = try source.reader.secretEncryptionKeys()
        let keys = AccessKeys(root: nil) { secretEncryptionKeys }
        var batch = ProtoRestoredRecords.with { $0.first = UInt64(start) }
        var bytes = 0
        var progress = source.output.init()
        for (index, var record) in records.enumerated() {
            record.replaceSecret { encrypted, context in
                if let secret = keys.decrypt(encrypted, context: context) {
                    return Data(secret.utf8)
                }
                let name = context.split(separator: " ").prefix(2).joined(separator: " ")
                note("The secret of \(name) was already unreadable in the old cluster: replace it.")
                return Data()
            }
            if case .target = record.kind {
                note("All targets are paused. `dstnode target resume NAME` starts delivery.")
            }
            if case .entity(let user) = record.kind, user.minio.isRoot, !user.minio.name.isEmpty {
                note(
                    "The service accounts of MinIO's root user work only while the root key's id "
                        + "is \(user.minio.name.printable).")
            }
            guard index >= start else { continue }
            if case .bucket(let bucket) = record.kind {
                record.bucket = plan.destination(
                    of: try interrupted(bucket).bucket, random: .random(in: 1 ... .max))
            }
            batch.records.append(record)
            bytes += try record.serializedData().count
            guard
                batch.records.count == RestoreLimits.recordsMax || bytes >= RestoreLimits.batchBytes
                    || index + 1 == records.count
            else { continue }
            try await client.change(.append(batch), of: source.id)
            batch = .with { $0.first = UInt64(index + 1) }
            bytes = 0
            progress.show("restoring users, keys and names: \(index + 1) of \(records.count)")
        }
    }

    private func interrupted(_ bucket: ProtoBucket) throws -> RestoredMigration {
        try RestoredMigration(
            bucket, documents: try system.documents(of: bucket.id),
            migration: try system.migration())
    }

    private mutating func skip(partial name: String) throws {
        let text = "\(name) was itself being restored when the backup was created"
        guard plan.isWhole else { throw RestoreError("bucket \(text); select another with --id") }
        report.damaged += 1
        note("Bucket \(text), and was left out.")
    }

    // MARK: The data ranges

    /// Holds one range's snapshot at a time.
    private mutating func fill(_ buckets: [ProtoBucket]) async throws {
        var state = ClusterState()
        guard state.apply(system.state) else {
            throw RestoreError("the backup's cluster map cannot be read; use a newer dstnode")
        }
        var byRange: [RangeID: [(old: ProtoBucket, new: ProtoBucket)]] = [:]
        for new in buckets {
            guard let old = state.bucketsByName[new.restore.source],
                let range = state.range(of: BucketID(rawValue: old.id))
            else { throw RestoreError("backup \(source.id) has no bucket \(new.restore.source)") }
            byRange[range, default: []].append((old, new))
        }
        for (range, pairs) in byRange.sorted(by: { $0.key < $1.key }) {
            let snapshot = try await source.snapshot(of: range) { try RangeExport(path: $0) }
            let chunks = try await source.reader.chunks(of: range)
            let transfer = ChunkTransfer(client: client, pace: pace, chunks: chunks)
            for (old, new) in pairs {
                try await fill(new, from: old, in: snapshot, by: transfer, of: buckets.count)
            }
        }
    }

    private mutating func fill(
        _ new: ProtoBucket, from old: ProtoBucket, in snapshot: RangeExport,
        by transfer: ChunkTransfer, of bucketCount: Int
    ) async throws {
        let content = try snapshot.bucket(old.id)
        if content.isPartial {
            try await client.discard(new, output: source.output)
            hasBegun = plan.isWhole
            return try skip(partial: old.name)
        }
        let documents = try plan.documents(try interrupted(old).documents)
        let state = try await client.step(.open(content.settings), in: new)
        var fill = BucketFill(
            source: source, transfer: transfer, plan: plan, allowsDamage: allowsDamage, bucket: new,
            usage: content.usage,
            title: "restoring \(new.name) (\(report.buckets.count + 1) of \(bucketCount))",
            totals: RestoreReport(backup: source.id), progress: source.output.init())
        let rows = try await fill.run(
            try snapshot.rows(
                of: old.id, for: new.id, withUploads: plan.isWhole,
                withChanges: state.takesChanges),
            skipping: state.rows)
        try await client.step(
            .finish(rows), in: new, documents: documents,
            consumers: plan.isWhole ? content.consumers : [])
        source.output.note("restored bucket \(new.name)")
        report.buckets.append(new.name)
        report.versions += fill.totals.versions
        report.bytes += fill.totals.bytes
        report.resumedBytes += fill.totals.resumedBytes
        report.damaged += fill.totals.damaged
        if fill.usesKMS {
            note("SSE-KMS objects need the transit keys of the old cluster's Vault.")
        }
        try noteDifferences(of: new, from: old, content, documents)
    }

    private mutating func noteDifferences(
        of new: ProtoBucket, from old: ProtoBucket, _ content: RangeExport.Bucket,
        _ documents: [ProtoDocument]
    ) throws {
        if let profile = ErasureProfile(code: old.erasureProfile), !new.hasErasureProfile {
            note("\(new.name) uses the cluster's erasure setting: \(profile) does not fit here.")
        }
        if old.migration == .active {
            let remedy =
                try system.migration().source.url.hasPrefix(MigrationStatus.volumeScheme)
                ? "Restore a later backup, or copy the others from MinIO with an S3 client."
                : "`dstnode migrate start` from the same source continues the migration."
            note(
                "\(new.name) was being migrated, and has only the objects copied until then. "
                    + "Its imported lifecycle rules are disabled. \(remedy)")
        }
        if plan.isWhole, content.undelivered > 0 {
            note(
                "\(new.name) had \(content.undelivered) undelivered changes. Pending versions will "
                    + "be replicated; queued notifications and version deletes will not be sent.")
        }
        if !plan.isWhole, !content.consumers.isEmpty {
            note("The notification and replication rules of \(old.name) were not restored.")
        }
        if !plan.isWhole, old.migration != .active,
            documents.contains(where: { $0.kind == .lifecycle })
        {
            note("The lifecycle rules of \(new.name) apply from now on, by the original dates.")
        }
    }
}
