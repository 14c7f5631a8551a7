import Core
import Foundation
import Logging
import Messages
import Migration
import ObjectStore

/// Counts how often a bucket was unavailable at one cursor while the source itself responded. Pure.
struct BucketAttempts {
    static let failuresMax = 7

    private var failures: [String: (cursor: Data, count: Int)] = [:]

    /// - Returns: Whether the pass should go on without the bucket.
    mutating func fail(_ row: ProtoMigrationBucket) -> Bool {
        failures[row.name] = (row.cursor, count(for: row) + 1)
        return count(for: row) >= Self.failuresMax
    }

    private func count(for row: ProtoMigrationBucket) -> Int {
        failures[row.name].map { $0.cursor == row.cursor ? $0.count : 0 } ?? 0
    }
}

/// One pass over all buckets.
extension MigrationJob {
    /// A pass that ends sooner needs no count of its own.
    private static let countDelay = Duration.milliseconds(500)

    private static let tooManyHiddenNames =
        "clients have read more keys that MinIO hides from its listings than could be recorded. "
        + "Rename the objects that have a folder's name at the source, and run "
        + "`dstnode migrate finish --accept-hidden-keys`"

    private static let lostMeanwhile =
        "more objects are damaged than the last pass knew of: run `dstnode fsck`, and then "
        + "`dstnode migrate finish` again"

    /// Begins or continues it. Throws if some bucket must be tried again.
    func pass(_ source: SourceBuckets, _ attempts: inout BucketAttempts) async throws {
        journal.update { $0.beginPass(request: migration.request, at: context.clocks.wall) }
        try await journal.save()
        try await discover(source)
        async let _: Void = countSource(source.store)
        var postponed: MigrationFault?
        for name in journal.ledger.remaining {
            do {
                try await copy(name, source)
                journal.update { $0.end(name, problem: nil) }
            } catch {
                try Task.checkCancellation()
                let fault = MigrationFault(error)
                // Throws during an outage of the whole source, which is no bucket's failure.
                if fault.kind == .source { try await source.list() }
                if fault.kind == .permanent
                    || fault.kind == .source && attempts.fail(journal.ledger[name])
                {
                    fail(name, fault)
                } else {
                    postponed = postponed ?? fault
                }
            }
        }
        if let postponed { throw postponed }
        journal.update { $0.endPass(at: context.clocks.wall) }
        try await journal.save()
        let pass = journal.ledger.progress.lastPass
        context.logger.info(
            "migration pass complete",
            metadata: [
                "pass": "\(pass.number)", "copied": "\(pass.counts.copied)",
                "removed": "\(pass.counts.removed)", "failures": "\(pass.failures)",
            ])
    }

    private func fail(_ name: String, _ fault: MigrationFault) {
        if journal.ledger[name].problem != fault.text {
            context.logger.warning(
                "cannot migrate a bucket",
                metadata: ["bucket": "\(name.printable)", "reason": "\(fault.text)"])
        }
        journal.update { $0.end(name, problem: fault.text) }
    }

    private func copy(_ name: String, _ source: SourceBuckets) async throws {
        let start = journal.update { $0.begin(name) }
        if let volume, name == TakeoverRecord.systemRow { return reportProblems(of: volume.record) }
        let bucket = try await prepare(name, source)
        if start.stage == .planned { try await waitForGateways() }
        let checked = CheckedSource(base: source.store.bucket(name)) {
            try await checkIdentity(of: name, source)
        }
        let record = try await context.sources.migration()
        let target = BucketImport(
            bucket: bucket, migration: migration.id, source: checked,
            hidden: record.hidden(in: name))
        var options = BucketPass.Options(
            concurrency: migration.effectiveConcurrency, isThorough: migration.phase == .lastPass)
        options.failsSuspects = migration.phase == .lastPass && !migration.acceptsHiddenKeys
        options.takeover = try await takeoverPass(of: name)
        let unreadable: [ProtoDamagedObject] = try await unreadableVersions(in: bucket.id)
        for lost in unreadable {
            options.unreadable[Array(lost.address.key), default: []].insert(lost.address.version)
        }
        let observer = JournalObserver(journal: journal, start: start)
        let pass = BucketPass(
            objects: context.objects, target, options: options, observer: observer)
        do {
            try await pass.run(after: Array(start.cursor))
        } catch ObjectStoreError.neverVersioned {
            try await allowVersions(in: bucket, source)
            // The next attempt also copies a versioning that the source has just enabled.
            throw MigrationFault(.cluster, CatalogueDetail.neverVersioned)
        }
        try await reportSettingConflicts(in: bucket)
        if options.failsSuspects, record.hasMoreHiddenNames_p, checked.hidesKeys {
            throw MigrationFault(.permanent, Self.tooManyHiddenNames)
        }
        guard migration.phase == .lastPass else { return }
        try await checkCompleteness(of: target, in: source.store)
        // A pass that continues may be past the versions that were found damaged since it began.
        let began: Int64 = journal.ledger.progress.pass.startedMs
        let met = Set(unreadable.filter { start.cursor.isEmpty || $0.foundMs <= began })
        let unlisted: UInt64 = try await census(of: bucket.id)?.unrecorded ?? 0
        if try await !met.isSuperset(of: unreadableVersions(in: bucket.id)) || unlisted > 0 {
            throw MigrationFault(.permanent, Self.lostMeanwhile)
        }
    }

    /// MinIO serves the versions in a directory that was moved to it without the bucket's settings.
    /// A bucket with suspended versioning keeps them, and adds none.
    private func allowVersions(in bucket: BucketInfo, _ source: SourceBuckets) async throws {
        let settings = try await SourceSettings.read(
            source.store, bucket: bucket.name, for: context.settingsTarget)
        guard settings.versioning == .unversioned,
            try await context.objects.settings(of: bucket).versioning == .unversioned
        else { return }
        try await context.objects.setVersioning(enabled: false, of: bucket)
        context.logger.notice(
            "versioning suspended: the source's bucket has versions, but no versioning",
            metadata: ["bucket": "\(bucket.name)"])
    }

    /// The last pass waits until that list is complete, because the source is retired after it.
    private func unreadableVersions(in bucket: BucketID) async throws -> [ProtoDamagedObject] {
        if migration.phase == .lastPass {
            let state = context.follower.state
            if let node = state.nodeWithUnreadableData {
                throw MigrationFault(
                    .cluster,
                    "copied data may be unavailable: start storage node "
                        + "\(state.nodes[node]?.name ?? node.description). If its data is lost, "
                        + "run `dstnode node remove \(node) --force`, and it is copied again")
            }
            if let census = try await census(of: bucket),
                census.request < state.censusAlarm || census.unverified > 0
            {
                throw MigrationFault(.cluster, "a census is checking whether copies are missing")
            }
        }
        return try await ImportService(context.objects).unreadableVersions(in: bucket)
    }

    private func census(of bucket: BucketID) async throws -> ProtoCensusRecord? {
        try await ImportService(context.objects).lastCensus(of: bucket)
    }

    /// Adds the buckets that have appeared, and drops those that went before they were opened.
    private func discover(_ source: SourceBuckets) async throws {
        let listed: Set<String>
        do throws(SourceError) {
            listed = Set(try await source.list().keys)
        } catch {
            let fault = MigrationFault(error)
            let remaining = journal.ledger.remaining
            guard fault.kind == .permanent, !remaining.isEmpty else { throw fault }
            for name in remaining { fail(name, fault) }
            return
        }
        guard migration.takesAllBuckets else { return }
        for name in journal.ledger.names(where: { $0.stage == .planned })
        where !listed.contains(name) {
            let id = BucketID(rawValue: journal.ledger[name].id)
            if try await ImportService(context.objects).importingMigration(of: id) != 0 { continue }
            journal.update { $0.drop(name) }
            try await journal.save { $0.dropBuckets = [name] }
        }
        let added = listed.subtracting(journal.ledger.names())
        if added.isEmpty { return }
        try await change(adding: added.sorted()) { _ in }
        try await loadBuckets()
        try await openBuckets(source)
    }

    /// Gives totals to the buckets that no pass has been through.
    private func countSource(_ store: any SourceStore) async throws {
        try await context.clocks.sleep(for: Self.countDelay)
        for name in journal.ledger.names(where: { $0.stage == .open }) {
            let source = store.bucket(name)
            var request = SourceListRequest()
            var total = ProtoMigrationSize()
            // The pass reports a listing that fails, and cancels this task when it ends.
            while !journal.ledger[name].hasTotal, let page = try? await source.list(request) {
                total.versions += UInt64(page.versions.count)
                total.bytes = page.versions.reduce(total.bytes) { $0 &+ $1.size }
                if let next = page.continuation {
                    request.start = .continuing(next)
                } else {
                    journal.update { if !$0[name].hasTotal { $0[name].total = total } }
                }
            }
            try Task.checkCancellation()
        }
    }
}
