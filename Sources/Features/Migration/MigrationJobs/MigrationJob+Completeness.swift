import Core
import Messages
import Migration
import ObjectStore

extension MigrationJob {
    /// The source is retired after the last pass, so that pass does not rely on its own listing. It
    /// copies what a plain listing has besides, and compares the source's own count.
    func checkCompleteness(of target: BucketImport, in store: any SourceStore) async throws {
        let name = target.bucket.name
        guard let listing = store.plainListing(of: name) else { return }
        let check = CompletenessCheck(context.objects, target, listing)
        let failed = try await failedKeys(in: name)
        var (position, unlisted) = (Optional(PlainListing.Position()), UInt64(0))
        while let current = position {
            try await journal.charge(bytes: 0)
            let page = try await check.page(at: current)
            for missing in page.missing where !failed.contains(missing.key) {
                unlisted += 1
                let reason = try await check.copy(missing, charge: journal.charge) { counts in
                    journal.count(counts, in: name)
                }
                if let reason { try await fail(key: missing.key, in: name, because: reason) }
            }
            position = page.next
        }
        let row = journal.ledger[name]
        let discrepancy = CompletenessCheck.compare(
            counted: try await store.countedVersions(in: name),
            known: max(row.counts.versions + unlisted, row.distinctCopies))
        if let discrepancy { try await fail(key: [], in: name, because: discrepancy) }
    }

    /// - Parameter key: Empty for a failure that concerns no object.
    func fail(key: [UInt8], in bucket: String, because reason: String) async throws {
        let isFull = journal.update { ledger in
            ledger[bucket].counts.failed += 1
            return ledger.add(ObjectFailure(key: key, version: nil, reason: reason), in: bucket)
        }
        if isFull { try await journal.save() }
    }

    /// Those that this pass has reported.
    private func failedKeys(in bucket: String) async throws -> Set<[UInt8]> {
        guard journal.ledger[bucket].counts.failed > 0 else { return [] }
        try await journal.save()
        let pass = journal.ledger.progress.pass.number
        return Set(
            try await context.catalogue.failures()
                .filter { $0.bucket == bucket && $0.pass == pass }.map { Array($0.key) })
    }
}
