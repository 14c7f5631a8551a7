import AdminAPI
import Core
import Foundation
import Logging
import Messages
import Migration
import ObjectStore
import S3

/// Opening a bucket for imports, its settings, and closing it.
extension MigrationJob {
    private var objects: ObjectService { context.objects }
    private var sync: SettingsSync { SettingsSync(objects: objects, access: context.base.access) }

    /// Returns once every gateway reads through. A bucket that fails is tried again by each pass.
    func openBuckets(_ source: SourceBuckets) async throws {
        try await context.each(of: journal.ledger.names { $0.stage == .planned }) { name in
            if migration.isTakeover, name == TakeoverRecord.systemRow { return }
            do {
                _ = try await prepare(name, source)
            } catch {
                try Task.checkCancellation()
                let fault = MigrationFault(error)
                if fault.kind == .cluster { throw fault }
                if fault.kind == .source { try await source.list() }
                journal.update { $0[name].problem = fault.text }
            }
        }
        try await waitForGateways()
    }

    /// Opens the bucket unless it is open, and gives it the source's current settings.
    func prepare(_ name: String, _ source: SourceBuckets) async throws -> BucketInfo {
        try MigrationPreflight.check(name: name)
        try await source.store.check(bucket: name)
        let settings = try await SourceSettings.read(
            source.store, bucket: name, for: context.settingsTarget)
        try await checkIdentity(of: name, source)
        let existing = try await context.bucket(named: name)
        let id = try await claim(name, existing: existing)
        let isPlanned = journal.ledger[name].stage == .planned
        // An open bucket lacks this after the restore of a backup that ran while it was opened.
        let hasBegun = try await beginImport(id, named: name, existing, settings, source)
        if existing == nil || hasBegun && !isPlanned {
            try await ImportService(objects).presetBucket(
                id, versioning: settings.versioning, isLockEnabled: settings.isLockEnabled,
                defaultRetention: settings.defaultRetention)
        }
        var bucket = if let existing { existing } else { try await create(name, settings) }
        if existing != nil { try await adoptIfNeeded(bucket, source) }
        let origin = self.origin(of: name, applied: try await apply(settings, to: bucket))
        let known = context.follower.state.bucketsByName[name]?.migrationOrigin
        if bucket.migration != .active || origin != known {
            try await mark(id, .active, origin)
        }
        bucket.migration = .active
        if isPlanned { journal.update { ($0[name].stage, $0[name].problem) = (.open, "") } }
        return bucket
    }

    /// Records the bucket's id before its range learns of the migration, so that the end finds it.
    private func claim(_ name: String, existing: BucketInfo?) async throws -> BucketID {
        let row = journal.ledger[name]
        let claimed = BucketID(rawValue: row.id)
        if existing?.id == claimed { return claimed }
        if let existing { try MigrationPreflight.check(existing, belongsTo: migration.account) }
        // The earlier id never got the name, or its bucket was deleted before the import began.
        if row.id != 0 {
            try await ImportCleanup(objects).endImport(claimed, migration: migration.id)
        }
        let id = if let existing { existing.id } else { await objects.newBucketID() }
        journal.update { ($0[name].id, $0[name].stage) = (id.rawValue, .planned) }
        try await journal.save { $0.settings.bucket = name }
        return id
    }

    /// - Returns: `false` if it had begun before.
    private func beginImport(
        _ id: BucketID, named name: String, _ existing: BucketInfo?, _ settings: SourceSettings,
        _ source: SourceBuckets
    ) async throws -> Bool {
        let current = try await ImportService(objects).importingMigration(of: id)
        if current == migration.id { return false }
        // The range does not know the lease, so confirm it before and after.
        try await journal.save()
        if current != 0 {
            try await ImportCleanup(objects).endImport(
                id, migration: current, outcome: .interrupted)
        }
        var resumes = false
        if let existing { resumes = try await takeUp(existing, settings, source) }
        do {
            try await ImportService(objects).beginImport(
                id, migration: migration.id, resumes: resumes)
        } catch .bucketNotEmpty {
            throw MigrationPreflight.holdsData(name)
        }
        let now = try await context.catalogue.state().migration
        guard now.id == migration.id, now.isCopying else {
            try await ImportCleanup(objects).endImport(
                id, migration: migration.id, outcome: .interrupted)
            throw MigrationFault(.cluster, "the migration has ended")
        }
        return true
    }

    /// Carries over what an earlier migration has left.
    ///
    /// - Returns: Whether it continues that migration.
    private func takeUp(
        _ bucket: BucketInfo, _ settings: SourceSettings, _ source: SourceBuckets
    ) async throws -> Bool {
        let earlier = try await EarlierMigration(of: bucket, source, context)
        guard bucket.migration != .none else { return false }
        if !earlier.resumes {
            try await ImportCleanup(objects).endImport(bucket.id, migration: migration.id)
        }
        try await context.sources.remember(
            hidden: earlier.hiddenNames, in: bucket, migration: migration.id)
        var record = try await context.catalogue.settings(of: bucket.name)
        record.bucket = bucket.name
        if record.applied.isEmpty { record.applied = earlier.appliedSettings }
        if record.applied.isEmpty, earlier.resumes { record.applied = settings.appliedDocuments }
        journal.update { $0[bucket.name].notice = earlier.notice }
        try await journal.save { [record] in $0.settings = record }
        return earlier.resumes
    }

    private func adoptIfNeeded(_ bucket: BucketInfo, _ source: SourceBuckets) async throws {
        let past = try await ImportService(objects).importSettings(of: bucket.id).pastMigration
        guard past.needsAdoption else { return }
        let target = BucketImport(
            bucket: bucket, migration: migration.id, source: source.store.bucket(bucket.name),
            hidden: try await context.sources.hiddenNames(in: bucket))
        // A take-over also knows that time after accepted failures.
        let copiedMs = volume?.record.copiedUntilMs ?? 0
        // A key that an earlier release has skipped must not pass for one that was deleted here.
        let finishedMs = source.store.hasPlainMarkers ? 0 : past.finishedMs
        var adoption = BucketAdoption(
            objects: objects, target, finishedMs: copiedMs != 0 ? copiedMs : finishedMs)
        adoption.isSourceNewer = volume?.record.seenUntilMs != nil
        try await adoption.run()
    }

    private func origin(of name: String, applied: Data) -> ProtoMigrationOrigin {
        var origin = ProtoMigrationOrigin()
        (origin.url, origin.applied) = (migration.source.url, applied)
        origin.sourceCreatedMs = journal.ledger[name].sourceCreatedMs
        return origin
    }

    private func create(_ name: String, _ settings: SourceSettings) async throws -> BucketInfo {
        let row = journal.ledger[name]
        var command = ProtoMarkMigrationBucket()
        (command.token, command.mark, command.creates) = (journal.token, .active, true)
        command.createdMs = min(row.sourceCreatedMs, context.clocks.wall.milliseconds)
        (command.bucket.id, command.bucket.name) = (row.id, name)
        (command.bucket.owner, command.bucket.documents) = (migration.account, settings.documents)
        let result = try await journal.propose(
            .markMigrationBucket(command), tolerating: [.bucketAlreadyExists, .invalidCommand])
        switch result.failure {
        case .none: return BucketInfo(result.bucket)
        case .invalidCommand: throw MigrationFault(.permanent, result.detail)
        default: throw MigrationFault(.cluster, "a client has just created bucket \(name)")
        }
    }

    /// - Returns: What has been applied.
    private func apply(_ settings: SourceSettings, to bucket: BucketInfo) async throws -> Data {
        let stored = try await context.catalogue.settings(of: bucket.name)
        var record = ProtoMigrationSettings()
        record.bucket = bucket.name
        record.applied = try await sync.apply(settings, to: bucket, applied: stored.applied)
        record.omissions = settings.omissions.map { omission in
            .with { ($0.subject, $0.reason) = (omission.subject, omission.reason) }
        }
        if let volume {
            try await copyNotifications(of: bucket, from: volume, &record, stored: stored)
        }
        // No operator has seen a dry run of a take-over.
        for omission in record.omissions
        where migration.isTakeover && !stored.omissions.contains(omission) {
            context.logger.warning(
                "a bucket setting of MinIO is not carried over",
                metadata: ["bucket": "\(bucket.name)", "reason": "\(omission.reason.printable)"])
        }
        if record != stored { try await journal.save { [record] in $0.settings = record } }
        return record.applied
    }

    private func mark(
        _ id: BucketID, _ mark: ProtoBucketMigration, _ origin: ProtoMigrationOrigin
    ) async throws {
        var command = ProtoMarkMigrationBucket()
        command.origin = origin
        (command.token, command.mark, command.bucket.id) = (journal.token, mark, id.rawValue)
        _ = try await journal.propose(.markMigrationBucket(command), tolerating: [.noSuchBucket])
    }

    /// Refuses a source that has been replaced, and keeps gateways from reading through to it.
    func checkIdentity(of name: String, _ source: SourceBuckets) async throws {
        let row = journal.ledger[name]
        let created = try await source.creationTime(of: name)
        let wasReplaced = try await context.sources.migration().detachedBuckets.contains(row.id)
        var isReplaced = wasReplaced && created == 0
        if created != 0, created != row.sourceCreatedMs {
            if row.stage == .open, row.sourceCreatedMs != 0, volume?.keepsCopies != true {
                isReplaced = try await source.hasAnyCopiedVersion(of: row) == false
            }
            if !isReplaced { journal.update { $0[name].sourceCreatedMs = created } }
        }
        if isReplaced != wasReplaced {
            try await change {
                $0.detachedBuckets.removeAll { $0 == row.id }
                if isReplaced { $0.detachedBuckets.append(row.id) }
            }
            try await waitForGateways()
        }
        if isReplaced { throw SourceError.refused(SourceBuckets.replaced) }
    }

    /// Needs no source.
    func close(_ name: String) async throws {
        let id = BucketID(rawValue: journal.ledger[name].id)
        let bucket = try await context.bucket(named: name).flatMap { $0.id == id ? $0 : nil }
        let current = try await ImportService(objects).importingMigration(of: id)
        let isMarked = bucket?.migration == .active
        var applied = try await context.catalogue.settings(of: name).applied
        if let bucket, migration.phase == .cancelling, isMarked || current == migration.id {
            applied = try await sync.disableLifecycle(of: bucket, applied: applied)
        }
        if current == 0 || current == migration.id {
            let row = journal.ledger[name]
            var outcome = ProtoEndImport.Outcome.interrupted
            if migration.phase != .cancelling, isMarked {
                outcome = row.failures == 0 && row.problem.isEmpty ? .complete : .unknown
            }
            try await ImportCleanup(objects).endImport(
                id, migration: migration.id, outcome: outcome)
        }
        if isMarked { try await mark(id, .ended, origin(of: name, applied: applied)) }
        journal.update { $0[name].stage = .closed }
    }
}
