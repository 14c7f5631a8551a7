import AdminAPI
import ClusterView
import Core
import Logging
import Messages
import Migration
import MinIOVolume
import ObjectStore
import S3

/// Starts or continues the migration from this node's MinIO volume, opens the gate, and watches for
/// MinIO and for a restored catalogue. Every step is safe to repeat.
struct TakeoverController: Sendable {
    let runner: MigrationRunner
    let volume: TakeoverVolume
    let importer: any IdentityImporter

    private var context: MigrationContext { runner.context }
    private var url: String { volume.store.url }

    /// - Throws: ``TakeoverRefusal`` once MinIO writes to the volume.
    func run(once hasJoined: @escaping @Sendable () -> Bool) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await watchMinIO() }
            group.addTask {
                try await poll(until: hasJoined)
                try await supervise()
            }
            try await group.next()
            group.cancelAll()
        }
    }

    private func watchMinIO() async throws {
        var wasChanged = false
        while !volume.isRemoved {
            try await context.clocks.tick(every: MigrationLease.interval)
            do {
                try await volume.requireStoppedMinIO()
                wasChanged = false
            } catch {
                // An operator who deletes MinIO's files causes a change that does not last.
                if wasChanged { throw error }
                wasChanged = true
            }
        }
    }

    private func poll(until isDone: () async throws -> Bool) async throws {
        var pauses = TakeoverLimits.startPolls
        while try await !isDone() { try await context.clocks.sleep(for: pauses.next()) }
    }

    private func supervise() async throws {
        var retries = TakeoverLimits.retries
        var served = UInt64?.none
        while true {
            do {
                let timeline = context.follower.state.timeline
                if served != timeline {
                    if served != nil { runner.gate.unreadiness = TakeoverGate.starting }
                    try await prepare(timeline)
                    served = timeline
                    runner.gate.unreadiness = nil
                    if context.holdReason == nil { try await volume.finishRemovals() }
                }
                try await volume.noteEnd(of: runner.lastState.migration, context)
                try await context.clocks.tick(every: MigrationLease.interval)
            } catch {
                try Task.checkCancellation()
                let reason = MigrationFault(error).text
                context.logger.warning("take-over waits", metadata: ["reason": "\(reason)"])
                if runner.gate.unreadiness != nil {
                    runner.gate.unreadiness = "\(TakeoverGate.starting): \(reason)"
                }
                try await context.clocks.sleep(for: retries.next())
            }
        }
    }

    private func prepare(_ timeline: UInt64) async throws {
        try await poll {
            let migration = try await runner.readState().migration
            return migration.isCopying || !migration.isActive
        }
        let state = try await runner.readState()
        try await reconcile(with: state.migration, timeline: timeline)
        if state.migration.isActive, state.migration.source.url != url, volume.record.isUnmerged {
            // That may take days, and the cluster has served without the volume until now.
            runner.gate.unreadiness = nil
            try await poll { !runner.lastState.migration.isActive }
            try await context.clocks.sleep(for: TakeoverLimits.resultTime)
            runner.gate.unreadiness = TakeoverGate.starting
            throw MigrationFault(.cluster, "another migration has just ended")
        }
        let isRunning = state.migration.isActive && state.migration.source.url == url
        // The restart may have fixed the cause, with a drive or a key.
        let retries = !state.progress.hasPass && state.progress.lastPass.failures > 0
        let record = volume.record
        if record.needsStart || !record.isFinished && (!isRunning || retries) {
            try await start(after: state.migration)
        }
        volume.preparedTimeline = timeline
        if volume.record.isFinished { return }
        let request = try await runner.readState().migration.request
        try await poll {
            let now = try await runner.readState()
            return !now.migration.isCopying || now.progress.openedRequest >= request
        }
        let rows = try await context.catalogue.buckets().buckets
        if volume.record.needsDetach { try await detachReclaimed(rows) }
        try await volume.change {
            $0.noteOpened(rows)
            $0.needsDetach = false
        }
    }

    /// Records what has happened to the catalogue and to the volume since the last run.
    private func reconcile(with migration: ProtoMigration, timeline: UInt64) async throws {
        let cluster = context.follower.state
        let catalogue = "\(cluster.cluster?.hex ?? "")/\(timeline)"
        let record = volume.record
        let reclaims = volume.reclaims
        let isOurs = migration.source.url == url
        let hasBegun =
            isOurs || cluster.bucketsByName.values.contains { $0.migrationOrigin.url == url }
        let isNew = record.catalogue.isEmpty
        let isRestored =
            (isNew ? hasBegun : record.catalogue != catalogue) || record.reclaims < reclaims
            || record.isFinished && isOurs && migration.isActive
        if !isRestored { try await volume.noteEnd(of: migration, context) }
        let hasRun = !isNew && !record.accounts(for: volume.activity)
        if isRestored || hasRun { try await volume.onDrives { try $0.dropIntents() } }
        if hasRun {
            context.logger.warning("MinIO has run on this volume again: merging its changes")
        }
        // Without its record, a take-over that has begun counts as having served everything.
        let served = isNew && hasBegun ? try await volume.store.buckets().map(\.name) : []
        let users = isNew && hasBegun ? try await volume.store.identities().archive.digest : nil
        try await volume.change { [activity = volume.activity] in
            $0.buckets.formUnion(served)
            if let users {
                ($0.sourceUsers, $0.localUsers, $0.seenUntilMs) = (
                    users, "unknown", migration.startedMs
                )
            }
            if isRestored, !hasBegun { ($0.buckets, $0.sourceUsers, $0.localUsers) = ([], "", "") }
            if isRestored { $0.noteRestore(to: migration, isReclaimed: reclaims > 0) }
            if hasRun, $0.lastStartMs != 0 { $0.noteRollback() }
            if hasRun || isNew { $0.activity = activity }
            ($0.catalogue, $0.reclaims) = (catalogue, max($0.reclaims, reclaims))
        }
    }

    /// Users come first, so every backup that has the migration has them too.
    private func start(after last: ProtoMigration) async throws {
        guard !last.isActive || last.source.url == url else {
            throw MigrationFault(
                .cluster, "another migration is running: finish or cancel it with `dstnode migrate`"
            )
        }
        try await TakeoverUsers(volume: volume, importer: importer, logger: context.logger).run()
        try await closeDeletedBuckets()
        let buckets = try await selectBuckets(after: last)
        let id = last.isActive ? last.id : max(1, Randomness.system.next())
        let now = context.clocks.wall
        try await volume.change {
            ($0.migration, $0.isFinished, $0.lastStartMs) = (id, false, now.milliseconds)
            if $0.firstStartMs == 0 { $0.firstStartMs = now.milliseconds }
        }
        var request = MigrationStart(url: url, accessKey: "", secretKey: "")
        request.buckets = buckets + [TakeoverRecord.systemRow]
        request.intervalSeconds = TakeoverLimits.passIntervalSeconds
        try await context.catalogue.change(adding: request.buckets ?? []) {
            guard $0.id == last.id, $0.isActive == last.isActive else {
                throw MigrationFault(.cluster, "a request has changed the migration")
            }
            let isPaused = $0.isActive && $0.isPaused
            try $0.start(request, source: .with { $0.url = url }, newID: id, at: now)
            $0.isPaused = isPaused
        }
        try await volume.change { $0.needsStart = false }
        context.logger.notice(
            "taking over MinIO's volume", metadata: ["buckets": "\(buckets.count)"])
    }

    /// A bucket that MinIO has deleted during a rollback keeps its objects, since clients may have
    /// written some here. It grants no anonymous access any more, and is a failure.
    private func closeDeletedBuckets() async throws {
        guard !volume.keepsCopies else { return }
        let present = Set(try await volume.store.buckets().map(\.name))
        for name in volume.record.buckets.subtracting(present).sorted() {
            guard let bucket = try await volume.target(name, context)?.bucket else { continue }
            try await SettingsSync(objects: context.objects, access: context.base.access)
                .revokePolicy(of: bucket)
            try await volume.change {
                $0.buckets.remove(name)
                $0.problems["buckets/\(name)"] =
                    "the bucket was deleted in MinIO after the take-over began. Its objects are "
                    + "kept here, and its policy allows nothing any more. Accept the failure, and "
                    + "then delete the bucket or put its policy again"
            }
        }
    }

    /// Leaves out the buckets that were deleted here, or whose names other buckets have taken.
    private func selectBuckets(after last: ProtoMigration) async throws -> [String] {
        let record = volume.record
        let joined = Set(
            last.isActive ? try await context.catalogue.buckets().buckets.map(\.name) : [])
        var selected: [String] = []
        for name in try await volume.store.buckets().map(\.name) {
            var joins = !record.buckets.contains(name)
            if BucketName.isValid(name), let bucket = try await context.bucket(named: name) {
                if joins { joins = try await ImportService(context.objects).isEmpty(bucket.id) }
                if try await context.origin(of: name).url == url { joins = true }
            }
            if joins || joined.contains(name) {
                selected.append(name)
                continue
            }
            let wasCopied = record.buckets.contains(name) && !record.incomplete.contains(name)
            guard try await hasVersions(name, after: wasCopied ? record.copiedUntilMs : .min)
            else { continue }
            try await volume.change {
                $0.incomplete.insert(name)
                $0.problems["buckets/\(name)"] =
                    "MinIO may have uncopied objects in it, because a bucket of that name "
                    + "was deleted or created here. Download them from MinIO and accept the failure"
            }
        }
        return selected
    }

    /// A bucket that cannot be listed may have some. It must not keep others from being served.
    private func hasVersions(_ bucket: String, after time: Int64) async throws -> Bool {
        var request = SourceListRequest()
        while true {
            guard let page = try? await volume.store.bucket(bucket).list(request) else {
                try Task.checkCancellation()
                return true
            }
            if page.versions.contains(where: { $0.modifiedMs > time }) { return true }
            guard let next = page.continuation else { return false }
            request.start = .continuing(next)
        }
    }

    private func detachReclaimed(_ rows: [ProtoMigrationBucket]) async throws {
        let present = Set(try await volume.store.buckets().map(\.name))
        for row in rows where row.stage == .open && present.contains(row.name) {
            guard let target = try await volume.target(row.name, context), target.migration != 0
            else { continue }
            try await ImportService(context.objects).detachOrphans(in: target)
        }
    }
}

extension TakeoverVolume {
    func noteEnd(of migration: ProtoMigration, _ context: MigrationContext) async throws {
        guard migration.id == record.migration, migration.phase == .finished, !record.isFinished,
            !record.needsStart
        else { return }
        let rows = try await context.catalogue.buckets().buckets
        guard try await context.catalogue.state().migration.id == migration.id else { return }
        try await change { $0.noteFinish(rows) }
        context.logger.notice(
            "take-over finished: `dstnode migrate reclaim` frees the space of MinIO's files")
    }

    /// - Returns: `nil` unless the bucket of that name here was copied from this volume.
    func target(_ name: String, _ context: MigrationContext) async throws -> BucketImport? {
        guard BucketName.isValid(name), let bucket = try await context.bucket(named: name),
            try await context.origin(of: name).url == store.url
        else { return nil }
        return BucketImport(
            bucket: bucket,
            migration: try await ImportService(context.objects).importingMigration(of: bucket.id),
            source: store.bucket(name))
    }
}
